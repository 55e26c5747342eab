/** The tar archive and the package on minimal Debian hosts that have no Node. The tests of a release build on each other. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { buildRelease, LAST_RELEASE } from '../earlier-release';
import { DebianHosts, whatIsMissingForHosts } from './debian-hosts';

const missing = whatIsMissingForHosts();
if (missing !== undefined) process.stderr.write(`SKIPPED: stock hosts: ${missing}\n`);
const onMachine = missing === undefined ? describe : describe.skip;
jest.setTimeout(15 * 60_000);

const packages = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-packages-'));
const made = { earlier: '', archive: '' };
beforeAll(async () => {
  if (missing !== undefined) return;
  await buildRelease(LAST_RELEASE, packages);
  const env = { ...process.env, DPKG_DEB_COMPRESSOR_TYPE: 'gzip' };
  const make = (script: string) =>
    execFileSync(process.execPath, [script, packages], { encoding: 'utf8', env }).trim();
  made.earlier = make(path.join(packages, 'scripts/make-deb.cjs'));
  made.archive = make(path.resolve(__dirname, '../../scripts/make-tar.cjs'));
});
afterAll(() => fs.rmSync(packages, { recursive: true }));

const MOUNT = `mkdir -p /etc/drbd.d; truncate -s 32M /var/disk
  echo 'resource r0 { on n1 { device minor 0; disk /var/disk; meta-disk internal; address 10.0.0.1:7788; node-id 0; } }' >/etc/drbd.conf
  drbdadm create-md --force r0; systemctl enable --now drbd@r0.target drbd-scrub@r0.timer; drbdadm primary --force r0
  mkfs.ext4 -q /dev/drbd0; mount /dev/drbd0 /srv`;
const WRITE = 'echo more | dd of=/srv/file oflag=append conv=notrunc,fsync status=none';
const DAEMON = '/proc/$(cat /run/udrbd/drbdd.pid)';

onMachine.each([
  ['12', 'bookworm'],
  ['13', 'trixie'],
])('Debian %s', (_, release) => {
  let hosts: DebianHosts;
  const type = (script: string) => hosts.run('n1', `exec 2>&1; ${script}`);
  beforeAll(async () => {
    hosts = new DebianHosts();
    await hosts.installOnly(release, 'apt systemd kmod e2fsprogs iproute2 procps curl libatomic1');
    fs.copyFileSync(made.earlier, path.join(hosts.root, 'earlier.deb'));
    fs.copyFileSync(made.archive, path.join(hosts.root, 'udrbd.tar.gz'));
    await hosts.boot('n1', '10.0.0.1');
    await hosts.ask('n1', 'systemctl is-system-running --wait');
  });
  afterAll(() => hosts.destroy());

  test('the tar archive runs where a user unpacks it, also without libatomic', async () => {
    const asUser = `cd $(mktemp -d); tar -xzf /udrbd.tar.gz; udrbd-*/bin/udrbd lab run -- udrbd lab exec beta -- drbdadm dstate r0; rm -r $PWD`;
    const said =
      await type(`! command -v node; library=$(realpath /usr/lib/*/libatomic.so.1); mv $library /root/library
      trap 'mv /root/library $library' EXIT; setpriv --reuid 65534 --regid 65534 --clear-groups sh -ec '${asUser}'`);
    expect(said).toBe('UpToDate/UpToDate\n');
  });

  test('the package is installed and purged', async () => {
    const said = await type(
      'apt-get install -y /udrbd.deb >/dev/null; systemctl is-active drbdd; with-proc-drbd head -1 /proc/drbd',
    );
    expect(said).toMatch(/^active\nversion: 9/m);
    await type('apt-get purge -y udrbd');
  });

  test('0.3 is upgraded under a mounted file system', async () => {
    await type(`dpkg -i /earlier.deb; ${MOUNT}; ${WRITE}`);
    await type(`dpkg -i /udrbd.deb; ${WRITE}`);
    expect(await type(`readlink ${DAEMON}/exe`)).toBe('/usr/lib/udrbd/runtime/node\n');
    await type(`dpkg -i /udrbd.deb; ${WRITE}`);
    expect(await type(`readlink ${DAEMON}/exe`)).toBe('/usr/lib/udrbd/runtime/node\n');
  });

  test('a reload and a restart apply settings, and keep the mount', async () => {
    const set = (setting: string) => `mkdir -p /etc/systemd/system/drbdd.service.d
      printf '[Service]\\nEnvironment=${setting}\\n' >/etc/systemd/system/drbdd.service.d/own.conf; systemctl daemon-reload`;
    for (const [port, command] of ['reload', 'restart', 'restart', 'reload'].entries())
      expect(
        await type(`${set(`UDRBD_METRICS=127.0.0.1:${9940 + port}`)}; systemctl ${command} drbdd; ${WRITE}
          systemctl is-active drbdd; curl -sS 127.0.0.1:${9940 + port}/metrics`),
      ).toMatch(/^active\n[^]*drbd_/);
    for (const wrong of ['UDRBD_METRICS=9940', 'UDRBD_STOP_WAIT=soon', 'UDRBD_BLOCK_DEVICES=no']) {
      const said = await type(
        `${set(wrong)}; systemctl reload drbdd && exit 1; ${WRITE}; journalctl --sync; journalctl -u drbdd -n 8 -o cat`,
      );
      expect(said).toMatch(new RegExp(`${wrong.split('=')[0]}[ .]`));
    }
    await type(
      `rm -r /etc/systemd/system/drbdd.service.d; systemctl daemon-reload; /etc/needrestart/restart.d/drbdd.service; ${WRITE}`,
    );
  });

  test('removal is refused under the mount, and a purge leaves nothing', async () => {
    expect(await type(`apt-get remove -y udrbd && exit 1; ${WRITE}`)).toContain('in use: r0 (/dev/drbd0)');
    await type('umount /srv; until drbdadm secondary r0; do sleep 0.2; done; apt-get purge -y udrbd');
    // /run/drbd is DRBD's own place for locks, which drbd-utils shares.
    const left = `find /etc/systemd /etc/needrestart /usr/lib /run /dev -maxdepth 3 -name '*drbd*' ! -path /run/drbd 2>/dev/null
      systemctl list-units --all --no-legend 'drbd*'; pgrep -a '^u?drbd' || :`;
    expect(await type(`set +e; ${left}`)).toBe('');
  });
});
