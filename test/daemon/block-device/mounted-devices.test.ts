/** Mount tables as the kernel writes them. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { whatIsMissing } from '../../../src/daemon/block-device/block-device-settings';
import { mountedDevices, mountedDevicesOfAll } from '../../../src/daemon/block-device/mounted-devices';

const missing = whatIsMissing();
if (missing !== undefined) process.stderr.write(`SKIPPED: no test of mounted devices: ${missing}\n`);
const onMachine = missing === undefined ? test : test.skip;

let proc: string;
beforeEach(() => (proc = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-mounts-'))));
afterEach(() => fs.rmSync(proc, { recursive: true }));
const mountTable = (...lines: readonly string[]): void =>
  fs.writeFileSync(path.join(proc, 'mountinfo'), lines.map((line) => `${line}\n`).join(''));

test('a loop device is known by its number, with the place where it is mounted', () => {
  mountTable(
    '30 20 7:3 / /srv/my\\040data rw,relatime shared:7 - ext4 /dev/drbd0 rw,stripe=4',
    '31 20 7:4 / /mnt ro,relatime - xfs /dev/drbd1 ro',
    '32 20 8:1 / / rw - ext4 /dev/sda1 rw',
    '33 20 0:50 / /run rw - tmpfs tmpfs rw',
  );
  expect(mountedDevices(proc)).toEqual([
    { device: 3, write: true, point: '/srv/my data' },
    { device: 4, write: false, point: '/mnt' },
  ]);
  expect(mountedDevices(path.join(proc, 'gone'))).toEqual([]);
});

function processIn(name: string, namespace: number, root: string, table: string): string {
  const directory = path.join(proc, name);
  fs.mkdirSync(path.join(directory, 'ns'), { recursive: true });
  fs.symlinkSync(`mnt:[${namespace}]`, path.join(directory, 'ns/mnt'));
  fs.symlinkSync(root, path.join(directory, 'root'));
  fs.writeFileSync(path.join(directory, 'mountinfo'), table);
  return directory;
}

test('a process that sees only a part of its namespace does not hide the rest', () => {
  const whole = '30 20 7:3 / /srv rw - ext4 /dev/drbd0 rw\n';
  const found = mountedDevicesOfAll(
    [
      path.join(proc, 'gone'),
      processIn('kernel-thread', 1, '/', ''),
      processIn('in-a-chroot', 1, '/jail', '33 20 0:50 / /run rw - tmpfs tmpfs rw\n'),
      processIn('shell', 1, '/', whole),
      processIn('second-shell', 1, '/', whole),
      processIn('container', 2, '/', '40 39 7:3 / /data rw - ext4 /dev/drbd0 rw\n'),
    ],
    [3],
  );
  const places = [...found].flatMap(([by, loops]) => loops.map(({ point }) => [path.basename(by), point]));
  expect(places).toEqual([
    ['shell', '/srv'],
    ['container', '/data'],
  ]);
});

onMachine('Btrfs, which shows a number of its own, is known by the device that was mounted', () => {
  fs.mkdirSync(path.join(proc, 'root/dev'), { recursive: true });
  execFileSync('mknod', [path.join(proc, 'root/dev/drbd5'), 'b', '7', '5']);
  execFileSync('mknod', [path.join(proc, 'root/dev/sdb'), 'b', '8', '16']);
  mountTable(
    '30 20 0:44 /@ /srv rw,relatime - btrfs /dev/drbd5 rw,space_cache=v2',
    '31 20 0:45 / /other rw,relatime - btrfs /dev/sdb rw,space_cache=v2',
    '32 20 0:46 / /none rw,relatime - btrfs /dev/drbd6 rw,space_cache=v2',
  );
  expect(mountedDevices(proc)).toEqual([{ device: 5, write: true, point: '/srv' }]);
});
