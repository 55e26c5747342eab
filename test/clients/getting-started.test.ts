/** docs/getting-started.md and the short form in the README, typed as they stand on hosts that boot systemd. */
import { isRelease } from '../depth';
import { whatIsMissingForHosts } from './debian-hosts';
import { pageText, type Step, stepsOf } from './page-steps';
import { Site } from './site';

const missing = whatIsMissingForHosts();
if (missing !== undefined) process.stderr.write(`SKIPPED: getting started: ${missing}\n`);
const onMachine = missing === undefined ? describe : describe.skip;

jest.setTimeout(30 * 60_000);

onMachine('getting started', () => {
  let site: Site;

  async function follow(step: Step): Promise<void> {
    if (step.kind !== 'type')
      return step.kind === 'power on' ? site.powerOn(step.node) : site.powerOff(step.node);
    for (const node of step.nodes) {
      const output = await site.type(node, step.script);
      for (const line of step.prints) expect(`\n${output}`).toContain(`\n${line}`);
    }
  }

  const [installation, ...steps] = stepsOf(pageText('docs/getting-started.md'));
  const newNode = steps.findIndex((step) => step.kind === 'power on' && step.node === 'n4');
  const three = ['n1', 'n2', 'n3'];

  beforeAll(async () => {
    site = new Site();
    await site.prepare();
    await Promise.all(three.map((node) => site.powerOn(node)));
    if (installation !== undefined) await follow(installation);
  });
  afterAll(() => site.hosts.destroy());

  test("the README's two commands give a mounted file system, which another node has after a power cut", async () => {
    const [, script = ''] = /```sh\n(udrbd init [^]*?)```/.exec(pageText('README.md')) ?? [];
    expect(await site.type('n1', script)).toContain('r0 is mounted on /srv here.');
    await site.type('n1', 'echo flushed >/srv/file; sync /srv/file /srv');
    await site.powerOff('n1');
    await site.becomes('n2', 'mount -o _netdev /dev/drbd0 /srv');
    expect(await site.type('n2', 'cat /srv/file; umount /srv')).toBe('flushed\n');
    await site.powerOn('n1');
    await site.becomes('n1', 'drbdadm dstate r0 | grep ^UpToDate');
    await site.type('n1', 'udrbd remove --delete-data r0; rm r0.res');
    for (const node of three)
      expect(
        await site.type(node, 'find /etc /var/lib -name "*r0.*" ! -path "*/dpkg/*"; drbdsetup events2 --now'),
      ).toBe('exists -\n');
  });

  test('the page leads to a database that survives a power cut', async () => {
    for (const step of steps.slice(0, newNode)) await follow(step);
    expect(await site.type('n1', 'su - postgres -c "psql -Atc \'table notes\'"')).toBe(
      'written on n1\nwritten without n1\n',
    );
  });

  (isRelease ? test : test.skip)('and a new node, a removed one and a larger disk', async () => {
    await site.startLoad('n1');
    for (const step of steps.slice(newNode, -1)) await follow(step);
    await site.type('n1', 'udrbd init --from db --disk n1=/var/lib/other.img; udrbd apply db.res');
    await site.type('n3', 'ip address add 10.0.0.13/24 dev eth0');
    await site.type('n1', 'udrbd init --from db --node n3=10.0.0.13; udrbd apply db.res');
    expect(await site.type('n3', 'udrbd apply db')).toContain('There is nothing to change.');
    // No transaction has failed while nodes and disks came and went.
    await site.type('n1', 'systemctl is-active load; systemctl stop load');
    const fenced = await Promise.all(
      [...site.running].map((node) => site.type(node, 'cat /var/log/fenced 2>/dev/null || :')),
    );
    expect(new Set(fenced.join().match(/10\.0\.1\.\d/g))).toEqual(new Set(['10.0.1.1']));
    for (const node of ['n1', 'n3', 'n4']) {
      expect(await site.type(node, 'drbdadm check')).toBe('0 errors, 0 warnings\n');
      expect(await site.type(node, 'crm_node --list | cut -d" " -f2 | sort | xargs')).toBe('n1 n3 n4\n');
      expect(await site.type(node, 'corosync-quorumtool -s')).toMatch(/^Expected votes: +3$/m);
    }
    // Two of the three are enough: n2 has no vote any more, and n4 has the data.
    await site.type('n1', 'crm resource ban services-db n3');
    await site.powerOff('n1');
    await site.becomes('n4', 'pg_isready');
    expect(await site.type('n4', 'su - postgres -c "psql -Atc \'table notes\'"')).toBe(
      'written on n1\nwritten without n1\n',
    );
    await site.powerOn('n1');
    await site.becomes('n1', 'drbdadm dstate db | grep ^UpToDate');
    for (const step of steps.slice(-1)) await follow(step);
    for (const node of site.running)
      expect(await site.type(node, 'ls /etc/drbd.d; drbdsetup show; ls /var/lib/db.img')).not.toMatch(
        /db\.res|resource/,
      );
    console.log(`${steps.length + 1} steps of the page were followed`);
  });
});
