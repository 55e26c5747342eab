/** Our Debian package in place of drbd-utils' tools: what drove these drives ours, as it is. */
import { Cluster, names, other } from './cluster';
import { DebianHosts, whatIsMissingForHosts } from './debian-hosts';
import { areInstalled } from '../programs';

const missing = whatIsMissingForHosts();
if (missing !== undefined)
  process.stderr.write(`SKIPPED: Debian package, Pacemaker, monitoring: ${missing}\n`);
const onMachine = areInstalled('mmdebstrap', 'ip') && missing === undefined ? describe : describe.skip;

const MINUTE = 60_000;
jest.setTimeout(15 * MINUTE);

onMachine('Debian 13', () => {
  let hosts: DebianHosts;
  beforeAll(async () => {
    hosts = new DebianHosts();
    await hosts.install('prometheus-node-exporter monitoring-plugins-contrib');
  });
  afterAll(() => hosts.destroy());

  test('the package takes the place of the tools, and gives it back', async () => {
    const before = await hosts.inRoot('drbdadm --version; ls -l /usr/sbin/drbd*');
    expect(before).toContain('DRBDADM_VERSION=9.22');
    const states = 'for unit in drbdd drbd; do systemctl is-enabled $unit || :; done';
    const during = await hosts.inRoot(
      `dpkg -i /udrbd.deb >&2; drbdadm --version; ${states}; udrbd --version`,
    );
    expect(during).toMatch(/DRBD_KERNEL_VERSION=9\.3\.3\n[^]*\nenabled\ndisabled\n[\d.]+\n$/);
    expect(await hosts.inRoot('dpkg --purge udrbd >&2; drbdadm --version; ls -l /usr/sbin/drbd*')).toBe(
      before,
    );
    expect(await hosts.inRoot('dpkg-divert --list "*drbd*"; ls -d /usr/lib/udrbd 2>&1 || :')).toMatch(
      /^ls: .*No such file or directory\n$/,
    );
  });

  test('Pacemaker survives the loss of a daemon and of a host, fences it and takes it back; monitoring reads the hosts', async () => {
    await hosts.inRoot('dpkg -i /udrbd.deb >&2');
    const cluster = new Cluster(hosts);
    await cluster.configure();
    await Promise.all(names.map((name) => cluster.boot(name)));
    await cluster.both(
      'truncate -s 64M /var/lib/r0.img; drbdadm create-md --force r0; drbdadm up r0; drbdadm wait-connect r0',
    );
    await hosts.run(
      'n1',
      `drbdadm new-current-uuid --clear-bitmap r0/0
      drbdadm primary r0; mkfs.ext4 -q /dev/drbd0; drbdadm secondary r0`,
    );
    expect(await hosts.run('n1', 'with-proc-drbd /usr/lib/nagios/plugins/check_drbd -d All')).toBe(
      'DRBD OK: Device 0 Connected UpToDate\n',
    );
    // The daemon that modprobe starts is not the one that the cluster begins with.
    const loaded = await cluster.both(
      `drbdadm down r0; systemctl stop drbdd
      modprobe drbd; with-proc-drbd sh -c 'cat /sys/module/drbd/version; lsmod | grep "^drbd "'
      kill $(cat /run/udrbd/drbdd.pid); while [ -e /run/udrbd/drbdd.pid ]; do sleep 0.1; done
      systemctl start drbdd corosync pacemaker`,
    );
    for (const output of loaded) expect(output).toMatch(/^9\.3\.3\ndrbd +0 +0 *\n$/);
    const first = await cluster.serving('the file system is mounted');
    await cluster.writeData(first);

    await hosts.run(
      first,
      'pid=$(cat /run/udrbd/drbdd.pid); kill -9 $pid; while kill -0 $pid 2>/dev/null; do sleep 0.1; done',
    );
    const active = await cluster.serving('the file system is served again');
    await cluster.checkData(active);
    const left = other(active);
    await cluster.became('the hosts are in sync', left, 'drbdadm dstate r0 | grep -x UpToDate/UpToDate');

    await hosts.kill(active);
    await cluster.serving('the other host has the file system', [left]);
    await cluster.checkData(left);
    expect(await hosts.run(left, 'crm configure show')).toContain('drbd-fence-by-handler-r0');
    const metrics = await hosts.run(
      left,
      `with-proc-drbd prometheus-node-exporter --collector.disable-defaults --collector.drbd --web.listen-address=127.0.0.1:9101 2>/dev/null &
      curl -s --retry 30 --retry-connrefused --retry-delay 1 http://127.0.0.1:9101/metrics; kill $!`,
    );
    expect(metrics).toMatch(/^node_drbd_connected\{device="drbd0"\} 0$/m);
    expect(metrics).toMatch(/^node_drbd_node_role_is_primary\{device="drbd0",node="local"\} 1$/m);

    await cluster.boot(active);
    await hosts.run(active, 'systemctl start corosync pacemaker');
    await cluster.became(
      'the host is back and in sync',
      left,
      'drbdadm dstate r0 | grep -x UpToDate/UpToDate',
    );
    await cluster.became('the fence is gone', left, '! crm configure show | grep drbd-fence-by-handler');
  });
});
