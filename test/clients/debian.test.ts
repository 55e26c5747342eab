/** Our Debian package in place of drbd-utils' tools: what drove these drives ours, as it is. */
import { Cluster, names, other } from './cluster';
import { DebianHosts, whatIsMissingForHosts } from './debian-hosts';

const missing = whatIsMissingForHosts();
if (missing !== undefined)
  process.stderr.write(`SKIPPED: Debian package, Pacemaker, monitoring: ${missing}\n`);
const onMachine = missing === undefined ? describe : describe.skip;

const MINUTE = 60_000;
jest.setTimeout(15 * MINUTE);

const IN_SYNC = 'drbdadm dstate r0 | grep -x UpToDate/UpToDate';
const UNFENCED = '! crm configure show | grep drbd-fence-by-handler';

/** A file that is open on n1 outlives `systemctl reload` and an upgrade of the package, and n2 has all of it. */
async function reloadAndUpgrade(hosts: DebianHosts): Promise<void> {
  const reloads = await hosts.run(
    'n1',
    `drbdadm primary r0; mount /dev/drbd0 /mnt; exec 3>/mnt/log; pid=$(systemctl show -P MainPID drbdd)
    echo before >&3; systemctl reload drbdd; echo reloaded >&3; sync /mnt/log
    drbdadm wait-sync r0; dpkg -i /udrbd.deb >&2 3>&-; echo upgraded >&3; sync /mnt/log
    test "$(systemctl show -P MainPID drbdd)" = "$pid"
    exec 3>&-; umount /mnt; drbdadm wait-sync r0; drbdadm secondary r0
    journalctl --sync; journalctl -u drbdd -o cat | grep -Eo 'hands over|is not reloaded.*'`,
  );
  expect(reloads).toBe('hands over\nhands over\n');
  const read = 'drbdadm primary r0; mount /dev/drbd0 /mnt; cat /mnt/log; umount /mnt; drbdadm secondary r0';
  expect(await hosts.run('n2', read)).toBe('before\nreloaded\nupgraded\n');
}

onMachine('Debian 13', () => {
  let hosts: DebianHosts;
  beforeAll(async () => {
    hosts = new DebianHosts();
    await hosts.install();
  });
  afterAll(() => hosts.destroy());

  test('the package takes the place of the tools, and gives it back', async () => {
    const before = await hosts.inRoot('drbdadm --version; ls -l /usr/sbin/drbd*');
    expect(before).toContain('DRBDADM_VERSION=9.22');
    const states = 'for unit in drbdd drbd; do systemctl is-enabled $unit || :; done';
    const during = await hosts.inRoot(
      `dpkg -i /udrbd.deb >&2; drbdadm --version; ${states}; udrbd --version`,
    );
    expect(during).toMatch(/DRBD_KERNEL_VERSION=9\.3\.5\n[^]*\nenabled\ndisabled\n[\d.]+\n$/);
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
    await reloadAndUpgrade(hosts);
    // The daemon that modprobe starts is not the one that the cluster begins with.
    const loaded = await cluster.both(
      `drbdadm down r0; systemctl stop drbdd
      modprobe drbd; with-proc-drbd sh -c 'cat /sys/module/drbd/version; lsmod | grep "^drbd "'
      kill $(cat /run/udrbd/drbdd.pid); while [ -e /run/udrbd/drbdd.pid ]; do sleep 0.1; done
      systemctl start drbdd corosync pacemaker`,
    );
    for (const output of loaded) expect(output).toMatch(/^9\.3\.5\ndrbd +0 +0 *\n$/);
    const first = await cluster.serving('the file system is mounted');
    await cluster.writeData(first);

    await hosts.run(
      first,
      'pid=$(cat /run/udrbd/drbdd.pid); kill -9 $pid; while kill -0 $pid 2>/dev/null; do sleep 0.1; done',
    );
    // The next daemon takes over the mounted file system. If a monitor has met the gap, Pacemaker restarts it all the same.
    await cluster.serving('the file system is served again');
    await cluster.became('the hosts are in sync', other(first), IN_SYNC);
    await cluster.became('no host is fenced', other(first), UNFENCED);
    await hosts.run(first, 'crm_resource --wait');
    const active = await cluster.serving('Pacemaker has settled');
    await cluster.checkData(active);
    const left = other(active);
    await cluster.became('the hosts are still in sync', left, IN_SYNC);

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
    await cluster.became('the host is back and in sync', left, IN_SYNC);
    await cluster.became('the fence is gone', left, UNFENCED);
  });
});
