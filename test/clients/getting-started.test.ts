/** docs/getting-started.md and the short form in the README, typed as they stand on hosts that boot systemd. */
import { until } from '../until';
import { DebianHosts, whatIsMissingForHosts } from './debian-hosts';
import { pageText, type Step, stepsOf } from './page-steps';

const missing = whatIsMissingForHosts();
if (missing !== undefined) process.stderr.write(`SKIPPED: getting started: ${missing}\n`);
const onMachine = missing === undefined ? describe : describe.skip;

jest.setTimeout(30 * 60_000);

/**
 * What the reader brings: machines that know each other's names and keys. They have no way out, so Debian's packages are
 * there already, and their services start at boot as they would on installation.
 */
const MACHINES = `
  printf '127.0.0.1 localhost\\n' >/etc/hosts
  for n in 1 2 3 4; do echo "10.0.0.$n n$n" >>/etc/hosts; done
  rm -rf /root/.ssh; mkdir -m 700 /root/.ssh
  ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
  cp /root/.ssh/id_ed25519.pub /root/.ssh/authorized_keys
  echo "n1,n2,n3,n4 $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >/root/.ssh/known_hosts
  cp /udrbd.deb /root/udrbd_0.deb
  # The management boards: they do as they are told, and note it.
  cat >/usr/bin/ipmitool <<'END'
#!/bin/sh
case "$*" in
*'power on' | *'power off') echo "$*" >>/var/log/fenced ;;
*) if tail -n 1 /var/log/fenced 2>/dev/null | grep -q 'off$'; then echo 'Chassis Power is off'; else echo 'Chassis Power is on'; fi ;;
esac
END
  chmod +x /usr/bin/ipmitool`;

/** Commits one transaction after the other in one session, which ends at the first error. */
const LOAD = `while :; do echo 'insert into load values (1);'; sleep 0.1; done | psql -q -v ON_ERROR_STOP=1`;

const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

onMachine('getting started', () => {
  let hosts: DebianHosts;
  const running = new Set<string>();

  async function powerOn(node: string): Promise<void> {
    await hosts.boot(node, `10.0.0.${node.slice(1)}`);
    await hosts.ask(node, 'systemctl is-system-running --wait');
    running.add(node);
  }
  async function powerOff(node: string): Promise<void> {
    running.delete(node);
    await hosts.kill(node);
  }
  async function whatTheNodesSay(): Promise<string> {
    const script =
      'set +e; drbdadm status; timeout 20 crm_mon -1r; tail -n 20 /run/udrbd/*.log; journalctl -p warning -n 12';
    const each = async (node: string): Promise<string> =>
      `--- ${node}\n${(await hosts.ask(node, script)).output}`;
    return (await Promise.all([...running].map(each))).join('\n');
  }
  async function type(node: string, script: string): Promise<string> {
    const { status, output } = await hosts.ask(
      node,
      `cd; timeout 240 bash -ec ${quoted(script)} 2>&1 ${/udrbd (apply|remove)/.test(script) ? '<<END\nyes\nEND' : '</dev/null'}`,
    );
    if (status !== 0)
      throw new Error(`${node}: exit code ${status}\n${script}\n${output}\n${await whatTheNodesSay()}`);
    return output;
  }
  async function follow(step: Step): Promise<void> {
    if (step.kind !== 'type') return step.kind === 'power on' ? powerOn(step.node) : powerOff(step.node);
    for (const node of step.nodes) {
      const output = await type(node, step.script);
      for (const line of step.prints) expect(`\n${output}`).toContain(`\n${line}`);
    }
  }
  const becomes = (node: string, script: string): Promise<void> =>
    until(`${node}: ${script}`, async () => (await hosts.ask(node, script)).status === 0, 120_000);

  const [installation, ...steps] = stepsOf(pageText('docs/getting-started.md'));
  const three = ['n1', 'n2', 'n3'];

  beforeAll(async () => {
    hosts = new DebianHosts();
    await hosts.install('postgresql fence-agents-ipmilan openssh-server openssh-client');
    await hosts.inRoot(MACHINES);
    await Promise.all(three.map(powerOn));
    if (installation !== undefined) await follow(installation);
  });
  afterAll(() => hosts.destroy());

  test("the README's two commands give a mounted file system, which another node has after a power cut", async () => {
    const [, script = ''] = /```sh\n(udrbd init [^]*?)```/.exec(pageText('README.md')) ?? [];
    expect(await type('n1', script)).toContain('r0 is mounted on /srv here.');
    await type('n1', 'echo flushed >/srv/file; sync /srv/file /srv');
    await powerOff('n1');
    await becomes('n2', 'mount -o _netdev /dev/drbd0 /srv');
    expect(await type('n2', 'cat /srv/file; umount /srv')).toBe('flushed\n');
    await powerOn('n1');
    await becomes('n1', 'drbdadm dstate r0 | grep ^UpToDate');
    await type('n1', 'udrbd remove --delete-data r0; rm r0.res');
    for (const node of three)
      expect(
        await type(node, 'find /etc /var/lib -name "*r0.*" ! -path "*/dpkg/*"; drbdsetup events2 --now'),
      ).toBe('exists -\n');
  });

  test('the page leads to a database that survives a power cut, and a new node, a removed one and a larger disk', async () => {
    for (const step of steps.slice(0, -1)) {
      if (step.kind === 'power on' && step.node === 'n4')
        await type(
          'n1',
          `su - postgres -c "psql -c 'create table load (n int)'"; systemd-run -u load --uid postgres sh -c "${LOAD}"`,
        );
      await follow(step);
    }
    await type('n1', 'udrbd init --from db --disk n1=/var/lib/other.img; udrbd apply db.res');
    await type('n3', 'ip address add 10.0.0.13/24 dev eth0');
    await type('n1', 'udrbd init --from db --node n3=10.0.0.13; udrbd apply db.res');
    expect(await type('n3', 'udrbd apply db')).toContain('There is nothing to change.');
    // No transaction has failed while nodes and disks came and went.
    await type('n1', 'systemctl is-active load; systemctl stop load');
    const fenced = await Promise.all(
      [...running].map((node) => type(node, 'cat /var/log/fenced 2>/dev/null || :')),
    );
    expect(new Set(fenced.join().match(/10\.0\.1\.\d/g))).toEqual(new Set(['10.0.1.1']));
    for (const node of ['n1', 'n3', 'n4']) {
      expect(await type(node, 'drbdadm check')).toBe('0 errors, 0 warnings\n');
      expect(await type(node, 'crm_node --list | cut -d" " -f2 | sort | xargs')).toBe('n1 n3 n4\n');
      expect(await type(node, 'corosync-quorumtool -s')).toMatch(/^Expected votes: +3$/m);
    }
    // Two of the three are enough: n2 has no vote any more, and n4 has the data.
    await type('n1', 'crm resource ban services-db n3');
    await powerOff('n1');
    await becomes('n4', 'pg_isready');
    expect(await type('n4', 'su - postgres -c "psql -Atc \'table notes\'"')).toBe(
      'written on n1\nwritten without n1\n',
    );
    await powerOn('n1');
    await becomes('n1', 'drbdadm dstate db | grep ^UpToDate');
    for (const step of steps.slice(-1)) await follow(step);
    for (const node of running)
      expect(await type(node, 'ls /etc/drbd.d; drbdsetup show; ls /var/lib/db.img')).not.toMatch(
        /db\.res|resource/,
      );
    console.log(`${steps.length + 1} steps of the page were followed`);
  });
});
