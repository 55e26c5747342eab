/** A Pacemaker cluster that an earlier release has set up is upgraded node by node, and then changed and removed. */
import fs from 'node:fs';
import path from 'node:path';
import { buildRelease } from '../earlier-release';
import { whatIsMissingForHosts } from './debian-hosts';
import { Site } from './site';

const missing = whatIsMissingForHosts();
if (missing !== undefined) process.stderr.write(`SKIPPED: earlier releases: ${missing}\n`);

const NODES = ['n1', 'n2', 'n3'];
const INIT = `udrbd init db --node n1=10.0.0.1 --node n2=10.0.0.2 --node n3=10.0.0.3 --disk /var/lib/db.img --size 200M --tls \\
  --mount /var/lib/postgresql --service postgresql@17-main --manager pacemaker`;
const JOIN = 'for n in n2 n3; do scp db.* $n:; ssh $n udrbd join db.res; done; udrbd join db.res';
const STATE =
  'cibadmin --query --scope=configuration; drbdsetup show; cat /etc/drbd.d/db.res /etc/corosync/corosync.conf';

async function setUp(site: Site, release: string, command: string): Promise<void> {
  const folder = path.join(site.hosts.folder, release);
  fs.mkdirSync(folder);
  await Promise.all([site.prepare(), buildRelease(release, folder, 'node scripts/make-deb.cjs .')]);
  for (const node of NODES) {
    await site.powerOn(node);
    const [made = ''] = fs.readdirSync(folder).filter((name) => name.endsWith('.deb'));
    site.hosts.copyTo(node, path.join(folder, made), '/root/earlier.deb');
    await site.type(node, 'apt install -y ./earlier.deb; systemctl disable --now postgresql');
  }
  await site.type('n1', `${INIT}\n${command}`);
  await site.becomes('n1', 'crm_resource --resource services-db --locate | grep "is running"');
  await site.type('n1', 'crm --wait resource move services-db n1 || :');
  await site.becomes('n1', 'pg_isready');
  await site.type('n1', 'crm --wait resource clear services-db');
}

(missing === undefined ? test : test.skip).each([
  ['b190ca9c', 'udrbd apply db.res'],
  ['80f28fd7', JOIN],
])(
  'a cluster of %s',
  async (release, command) => {
    const site = new Site();
    const upgrade = (node: string): Promise<string> =>
      site.type(node, 'apt install -y ./udrbd_*.deb; udrbd --version');
    try {
      await setUp(site, release, command);
      await site.startLoad('n1');
      const before = await site.type('n1', STATE);

      expect(await upgrade('n2')).toMatch(/\((0\.\d+\.\d{14})\) over \(0\.1\.0\)[^]*\n\1\n$/);
      await site.type('n2', 'udrbd init --from db --option max-buffers=8000 --output next/db.res');
      if (command === JOIN) {
        // That release has no apply, so none of its nodes can take a step.
        for (const line of ['udrbd apply next/db.res', 'udrbd remove db'])
          expect(await site.refusal('n2', line)).toMatch(
            /nothing was changed[^]*n1: it has an earlier release.*apt install/,
          );
        expect(await site.type('n1', STATE)).toBe(before);
        await site.type(
          'n2',
          'for n in n1 n3; do scp -r next $n:; done; for n in n2 n3 n1; do ssh $n udrbd join next/db.res; done',
        );
      } else {
        for (const node of ['n2', 'n1'])
          expect(await site.type(node, 'udrbd apply db')).toContain('There is nothing to change.');
        expect(await site.type('n2', 'udrbd apply next/db.res')).toContain('n1: it has an earlier release');
      }
      expect(await site.type('n1', 'drbdsetup show')).toMatch(/max-buffers\s+8000/);

      for (const node of ['n3', 'n1']) await upgrade(node);
      await site.type('n1', 'crm resource meta services-db set resource-stickiness 30000');
      expect(await site.type('n3', 'udrbd apply db')).toContain('There is nothing to change.');
      expect(await site.refusal('n1', 'udrbd apply db.res')).toContain('udrbd init --from db');
      await site.type('n1', 'udrbd init --from db --disk n3=/var/lib/other.img; udrbd apply db.res');
      expect(await site.type('n1', 'crm configure show services-db')).toContain('resource-stickiness=30000');
      // The timeouts are still those of the earlier release.
      expect(await site.type('n1', 'drbdsetup show; cat /etc/corosync/corosync.conf')).not.toMatch(
        /ping-|token/,
      );
      await site.type('n1', 'systemctl is-active load; systemctl stop load; udrbd remove --delete-data db');
      for (const node of NODES)
        expect(await site.type(node, 'ls /etc/drbd.d; drbdsetup show; ls /var/lib')).not.toMatch(
          node === 'n3' ? /db\.(?!img)|resource|other\.img/ : /db\.|resource/,
        );
    } finally {
      await site.hosts.destroy();
    }
  },
  30 * 60_000,
);
