/** A machine is shut down while file systems on its devices are mounted: what was written is there after the next boot. */
import { until } from '../until';
import { hasUdev, SystemdHost, whatIsMissingToBoot } from './systemd-host';

const missing = whatIsMissingToBoot();
if (missing !== undefined) process.stderr.write(`SKIPPED: no shutdown of a booted systemd: ${missing}\n`);
const onMachine = missing === undefined ? test : test.skip;

if (!hasUdev) process.stderr.write('SKIPPED: no units of devices: udev is not installed\n');
const withUdev = missing === undefined && hasUdev ? test : test.skip;

/** Seconds: far less than any time limit of systemd's or ours, far more than a busy machine takes. */
const LIMIT = 40;
const NEVER = /ordering cycle|timed out|takes devices from their users|I\/O error/;

/** Resources r0, r1, ... of one host, up and UpToDate, each with an empty ext4. */
async function makeReady(host: SystemdHost, resources: number): Promise<void> {
  const minors = Array.from({ length: resources }, (_, minor) => minor);
  const configuration = minors.map(
    (minor) => `resource r${minor} {
  volume 0 { device minor ${minor}; disk /var/disk${minor}; meta-disk internal; }
  on booted { address 127.0.0.1:${7788 + minor}; node-id 0; }
}
`,
  );
  host.write('/etc/drbd.conf', configuration.join(''));
  await host.boot();
  await host.sh(`
    for i in ${minors.join(' ')}; do truncate -s 64M /var/disk$i; drbdadm create-md --force r$i; done
    systemctl enable remote-fs.target
    systemctl enable --now drbd.service
    for i in ${minors.join(' ')}; do
      drbdadm primary --force r$i; drbdadm secondary r$i
      mkfs.ext4 -q /dev/drbd$i; mkdir /srv/$i
    done`);
}
/** A unit that mounts minor `minor` on /srv/MINOR. */
const mountUnit = (minor: number, dependencies = ''): string =>
  `[Unit]\n${dependencies}\n[Mount]\nWhat=/dev/drbd${minor}\nWhere=/srv/${minor}\nOptions=_netdev\n` +
  '[Install]\nWantedBy=remote-fs.target\n';

let host: SystemdHost;
beforeEach(() => (host = new SystemdHost()));
afterEach(() => host.destroy());

onMachine('20 MiB that nobody synchronised are there after systemctl poweroff', async () => {
  host.writeUnit('srv-1.mount', mountUnit(1));
  await makeReady(host, 3);
  await host.sh(`
    echo '/dev/drbd0 /srv/0 ext4 _netdev 0 0' >>/etc/fstab
    systemctl enable --now srv-1.mount
    mount /srv/0
    mount /dev/drbd2 /srv/2
    for i in 0 1 2; do head -c 20M /dev/urandom >/srv/$i/data; done
    sha256sum /srv/?/data >/root/sums`);
  await host.powerOff(LIMIT);

  await host.boot();
  // systemd leaves out devices in fstab when it runs in a container.
  expect(await host.sh('mount /srv/0; mount /dev/drbd2 /srv/2; sha256sum -c /root/sums')).toBe(
    '/srv/0/data: OK\n/srv/1/data: OK\n/srv/2/data: OK\n',
  );
  await host.powerOff(LIMIT);
  const journal = host.journal();
  expect(journal).toContain('drbdd ended');
  expect(journal).not.toMatch(NEVER);
});

onMachine('a file system that requires its resource is unmounted while the daemon is restarted', async () => {
  host.writeUnit('srv-0.mount', mountUnit(0, 'Requires=drbd@r0.target\nAfter=drbd@r0.target'));
  await makeReady(host, 1);
  await host.sh(`
    systemctl start srv-0.mount
    head -c 20M /dev/urandom >/srv/0/data
    sha256sum /srv/0/data >/root/sums
    systemctl restart drbdd`);
  await until(
    () => `it is mounted again:\n${host.journal()}`,
    async () => (await host.ask('findmnt', '/srv/0')).status === 0,
    20_000,
  );
  expect(await host.sh('sha256sum -c /root/sums')).toBe('/srv/0/data: OK\n');
  expect(host.journal()).not.toMatch(NEVER);
  await host.powerOff(LIMIT);
});

onMachine(
  'a file system that was mounted by hand outlives a restart, and the shutdown after it',
  async () => {
    await makeReady(host, 1);
    await host.sh(`
    mount /dev/drbd0 /srv/0; systemctl restart drbdd
    head -c 20M /dev/urandom >/srv/0/data
    sha256sum /srv/0/data >/root/sums`);
    await host.powerOff(LIMIT);
    await host.boot();
    expect(await host.sh('mount /dev/drbd0 /srv/0; sha256sum -c /root/sums')).toBe('/srv/0/data: OK\n');
    expect(host.journal()).toContain('reloaded in place of a restart');
    expect(host.journal()).not.toMatch(NEVER);
  },
);

onMachine('a Primary whose peer is not to be reached any more does not hold up the shutdown', async () => {
  // The first command has systemd start the daemon. The peer is a second one on the same machine, with addresses that are
  // gone before the end.
  host.write(
    '/etc/drbd.conf',
    `resource r0 {
  volume 0 { device minor 0; meta-disk internal; }
  on booted { address 10.9.0.1:7788; node-id 0; volume 0 { disk /var/disk0; } }
  on peer { address 10.9.0.2:7788; node-id 1; volume 0 { disk /var/disk1; } }
}
`,
  );
  await host.boot();
  await host.sh(`
    ip addr add 10.9.0.1/24 dev lo; ip addr add 10.9.0.2/24 dev lo
    peer='env UDRBD_RUN_DIR=/run/peer UDRBD_BLOCK_DEVICES=no __DRBD_NODE__=peer'
    truncate -s 64M /var/disk0 /var/disk1
    drbdadm create-md --force r0; $peer drbdadm create-md --force r0
    drbdadm up r0; $peer drbdadm up r0
    systemctl is-active drbdd.service
    drbdadm wait-connect r0
    drbdadm new-current-uuid --clear-bitmap r0/0
    mkfs.ext4 -q /dev/drbd0; mkdir /srv/0; mount -o _netdev /dev/drbd0 /srv/0
    head -c 20M /dev/urandom >/srv/0/data
    sha256sum /srv/0/data >/root/sums
    ip link set lo down`);
  await host.powerOff(LIMIT);
  await host.boot();
  await host.sh(`
    ip addr add 10.9.0.1/24 dev lo
    drbdadm up r0; drbdadm primary --force r0; mount /dev/drbd0 /srv/0`);
  expect(await host.sh('sha256sum -c /root/sums')).toBe('/srv/0/data: OK\n');
  expect(host.journal()).not.toMatch(NEVER);
  await host.powerOff(LIMIT);
});

withUdev('systemd finds devices by their names, and mounts them at boot', async () => {
  host.addUdev();
  host.writeUnit('srv-0.mount', mountUnit(0));
  await makeReady(host, 1);
  await host.sh(`
    systemctl enable --now srv-0.mount
    head -c 20M /dev/urandom >/srv/0/data
    sha256sum /srv/?/data >/root/sums`);
  await host.powerOff(LIMIT);
  await host.boot();
  expect(await host.sh('sha256sum -c /root/sums')).toBe('/srv/0/data: OK\n');
  await host.powerOff(LIMIT);
  expect(host.journal()).not.toMatch(NEVER);
});

onMachine('the service stands for a daemon that was started by hand, and ends it in order', async () => {
  host.write(
    '/etc/drbd.conf',
    'resource r0 { on booted { device minor 0; disk /var/disk0; meta-disk internal; address 127.0.0.1:7788; node-id 0; } }\n',
  );
  await host.boot();
  await host.sh(`
    truncate -s 64M /var/disk0; drbdadm create-md --force r0
    UDRBD_STOP_WAIT=60 drbdadm up r0`);
  expect((await host.ask('systemctl', 'is-active', 'drbdd')).output).toBe('inactive\n');
  const pid = await host.sh('cat /run/udrbd/drbdd.pid');
  expect(await host.sh('systemctl start drbd; systemctl is-active drbdd; cat /run/udrbd/drbdd.pid')).toBe(
    `active\n${pid}`,
  );
  expect(await host.sh('systemctl stop drbdd; systemctl is-failed drbdd || :; ls /run/udrbd')).toMatch(
    /^inactive\n(?!.*control\.sock)/s,
  );
  expect(host.journal()).toContain('the service stands for it');
  await host.powerOff(LIMIT);
});
