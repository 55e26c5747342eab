/** Every task of `apply`, with block devices as disks and TLS, while PostgreSQL commits. The tests build on each other. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { whatIsMissingForHosts } from './debian-hosts';
import { Site } from './site';

const missing = whatIsMissingForHosts();
if (missing !== undefined) process.stderr.write(`SKIPPED: changes under load: ${missing}\n`);
const onMachine = missing === undefined ? describe : describe.skip;

jest.setTimeout(30 * 60_000);

const MIB = 1 << 20;
const losetup = (...words: string[]): string => execFileSync('losetup', words, { encoding: 'utf8' }).trim();

onMachine('under load', () => {
  let site: Site;
  /** Loop devices by name. */
  const disks: Record<string, string> = {};
  const fileOf = (name: string): string => path.join(site.hosts.folder, `${name}.disk`);

  function newDisk(name: string, mib: number): string {
    fs.writeFileSync(fileOf(name), '');
    fs.truncateSync(fileOf(name), mib * MIB);
    return (disks[name] = losetup('--find', '--show', fileOf(name)));
  }
  async function change(words: string): Promise<string> {
    return site.type('n1', `udrbd init --from db ${words}; udrbd apply db.res`);
  }
  const commits = async (): Promise<number> =>
    Number(await site.type('n1', 'su - postgres -c "psql -Atc \'select count(*) from load\'"'));
  const peersOf = async (node: string): Promise<string[] | null> =>
    (await site.type(node, 'drbdadm status db')).match(/n\d(?= role:.*\n +peer-disk:UpToDate)/g);

  beforeAll(async () => {
    site = new Site();
    await site.prepare();
    for (const node of ['n1', 'n2', 'n3', 'n4']) await site.install(node);
    const nodes = ['n1', 'n2', 'n3'].map((n) => `--node ${n}=10.0.0.${n[1]} --disk ${n}=${newDisk(n, 320)}`);
    await site.type(
      'n1',
      `mkfs.xfs -q -d size=310m ${disks.n1}; mount ${disks.n1} /mnt; cp -a /var/lib/postgresql/. /mnt; umount /mnt
      udrbd init db ${nodes.join(' ')} --tls --mount /var/lib/postgresql --service postgresql@17-main --manager pacemaker
      udrbd apply --data-on n1 db.res
      crm resource move services-db n1 || :`,
    );
    await site.becomes('n1', 'pg_isready');
    await site.startLoad('n1');
  });
  afterEach(async () => {
    const before = await commits();
    await site.type('n1', 'systemctl is-active load || { journalctl -u load -n 5; exit 1; }');
    await site.becomes('n1', `su - postgres -c "psql -Atc 'select count(*) > ${before} from load'" | grep t`);
  });
  afterAll(async () => {
    await site.hosts.destroy();
    for (const disk of Object.values(disks)) losetup('--detach', disk);
  });

  test('another node', async () => {
    await change(`--node n4=10.0.0.4 --disk n4=${newDisk('n4', 320)}`);
    expect(await peersOf('n1')).toEqual(['n2', 'n3', 'n4']);
  });

  test('one node less', async () => {
    await change('--remove n2');
    expect(await site.type('n2', 'drbdsetup events2 --now')).toBe('exists -\n');
    expect(await peersOf('n1')).toEqual(['n3', 'n4']);
  });

  test('a corrected address', async () => {
    await site.type('n3', 'ip address add 10.0.0.13/24 dev eth0');
    await change('--node n3=10.0.0.13');
    expect(await site.type('n1', 'ss -Htn state established')).toContain('10.0.0.13:');
    expect(await peersOf('n1')).toEqual(['n3', 'n4']);
  });

  test('a replaced disk', async () => {
    await change(`--disk n3=${newDisk('spare', 320)}`);
    expect(await site.type('n3', 'drbdsetup show db')).toContain(`"${disks.spare}"`);
    expect(await peersOf('n1')).toEqual(['n3', 'n4']);
  });

  test('disks that grow into different leftovers, up to the file system; a verify finds nothing', async () => {
    for (const name of ['n1', 'spare', 'n4']) {
      fs.appendFileSync(fileOf(name), Buffer.alloc(80 * MIB, name));
      losetup('--set-capacity', disks[name] ?? '');
    }
    expect(await site.type('n1', 'udrbd apply db')).toContain('+ xfs_growfs');
    const mib = await site.type('n1', 'df -BM --output=size /var/lib/postgresql | tr -dc 0-9');
    // The log of XFS takes 64 MiB.
    expect(Number(mib)).toBeGreaterThan(330);
    for (const peer of ['n3', 'n4']) await site.type('n1', `drbdadm verify db:${peer}; drbdadm wait-sync db`);
    await site.becomes('n1', 'test "$(grep -c "Online verify done" /run/udrbd/drbdd.log)" = 2');
    expect(await site.type('n1', 'cat /run/udrbd/drbdd.log')).not.toContain('Online verify found');
  });

  test('new certificates', async () => {
    const trusted = (): Promise<string> =>
      site.type('n3', 'cat $(drbdadm dump db | grep -o "/.*ca.pem" | head -n 1)');
    const before = await trusted();
    await change('--new-certificates');
    expect(await trusted()).not.toContain(before.trim());
    await site.type('n3', 'drbdadm disconnect db; drbdadm connect db; drbdadm wait-connect db');
    await site.becomes('n1', 'test "$(drbdadm status db | grep -c peer-disk:UpToDate)" = 2');
  });

  test('another resource, and its removal', async () => {
    await site.type(
      'n1',
      'udrbd init web --from db --disk /var/lib/web.img --size 64M --mount /srv/web; udrbd apply web.res',
    );
    await site.becomes('n1', 'for n in n1 n3 n4; do ssh $n mountpoint /srv/web && exit; done; false');
    await site.type('n1', 'udrbd remove --delete-data web');
    for (const node of ['n1', 'n3', 'n4'])
      expect(await site.type(node, 'ls /etc/drbd.d /var/lib; drbdsetup show; mount')).not.toMatch(/web\b/);
    process.stderr.write(`${await commits()} transactions were committed, and none has failed\n`);
  });
});
