import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { deviceNumbers, geometryOf, isMapperSuspended } from '../../../src/daemon/disk/disk-geometry';
import { FileDisks } from '../../../src/daemon/disk/file-disks';
import { InputQueue } from '../../../src/daemon/network/input-queue';
import { Errno } from '../../../src/engine/ports';
import { asRoot, Storage } from '../../storage';
import { until } from '../../until';
import { diskDone, mustOpen, openDisk, throwing } from '../port-waiters';

let folder: string;
let disks: FileDisks;
beforeEach(() => {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-disk-'));
  disks = new FileDisks(new InputQueue(throwing));
});
afterEach(() => fs.rmSync(folder, { recursive: true }));

function image(size: number, name = 'disk'): string {
  const file = path.join(folder, name);
  fs.closeSync(fs.openSync(file, 'w'));
  fs.truncateSync(file, size);
  return file;
}

describe('opening', () => {
  test('a file has its size in whole sectors', async () => {
    expect(await mustOpen(disks, image(1024 * 1024 + 100))).toMatchObject({
      size: 1024 * 1024,
      blockSize: 512,
    });
  });
  test('a file that every user can read is closed to them', async () => {
    const file = image(8192);
    fs.chmodSync(file, 0o664);
    await mustOpen(disks, file);
    expect(fs.statSync(file).mode & 0o777).toBe(0o660);
  });
  test('tells why it failed', async () => {
    expect(await openDisk(disks, path.join(folder, 'none'))).toEqual({
      kind: 'cannot-open',
      errno: Errno.ENOENT,
    });
    expect(await openDisk(disks, folder)).toEqual({ kind: 'not-a-disk' });
    expect(await openDisk(disks, '/dev/null')).toEqual({ kind: 'not-a-disk' });
  });
  test('the same claim may open twice, another may not, until all are closed', async () => {
    const file = image(8192);
    const [data, meta] = await Promise.all([mustOpen(disks, file), mustOpen(disks, file)]);
    expect(await openDisk(disks, file, 'minor 1')).toEqual({ kind: 'claimed' });
    await diskDone((w) => data.close(w));
    expect(await openDisk(disks, file, 'minor 1')).toEqual({ kind: 'claimed' });
    await diskDone((w) => meta.close(w));
    expect(await openDisk(disks, file, 'minor 1')).toMatchObject({ size: 8192 });
  });
  test('a symbolic link or hard link is the same disk', async () => {
    const file = image(8192);
    fs.symlinkSync(file, path.join(folder, 'soft'));
    fs.linkSync(file, path.join(folder, 'hard'));
    await mustOpen(disks, file);
    expect(await openDisk(disks, path.join(folder, 'soft'), 'minor 1')).toEqual({ kind: 'claimed' });
    expect(await openDisk(disks, path.join(folder, 'hard'), 'minor 1')).toEqual({ kind: 'claimed' });
  });
  test('another daemon cannot have it in another network, either', async () => {
    const file = image(8192);
    const disk = await mustOpen(disks, file);
    const elsewhere = spawnSync('unshare', ['-n', 'true']).status === 0 ? ['unshare', '-n'] : [];
    const lock = (): number | null => spawnSync('env', [...elsewhere, 'flock', '-n', file, 'true']).status;
    expect(lock()).toBe(1);
    await diskDone((w) => disk.close(w));
    expect(lock()).toBe(0);
  });
  test('another daemon cannot have it', async () => {
    const file = image(8192);
    const other = new FileDisks(new InputQueue(throwing));
    const disk = await mustOpen(disks, file);
    expect(await openDisk(other, file)).toEqual({ kind: 'claimed' });
    await diskDone((w) => disk.close(w));
    // The kernel frees the lock when the socket is closed, a moment later.
    await until('the lock is free', async () => !('kind' in (await openDisk(other, file))));
  });
});

describe('geometry', () => {
  test('takes device numbers apart as Linux packs them', () => {
    expect(deviceNumbers(0x0801)).toEqual({ major: 8, minor: 1 });
    expect(deviceNumbers(0x12300745)).toEqual({ major: 7, minor: 0x12345 });
  });
  const storage = new Storage();
  afterEach(() => storage.clear());
  function loopDevice(): [number, fs.Stats] {
    const fd = fs.openSync(storage.loop(storage.image(3 * 1024 * 1024), 4096), 'r');
    storage.afterwards(() => fs.closeSync(fd));
    return [fd, fs.fstatSync(fd)];
  }
  asRoot('of a loop device is what the kernel says, also without sysfs', async () => {
    const known = { kind: 'block-device', size: 3 * 1024 * 1024, blockSize: 4096, thinPool: undefined };
    expect(await geometryOf(...loopDevice())).toMatchObject({ ...known, canDiscard: true });
    expect(await geometryOf(...loopDevice(), '/nowhere')).toMatchObject({ ...known, canDiscard: false });
  });
  asRoot(
    'knows a thin volume of LVM by the pool below it, and does not trust a pool that it cannot ask',
    async () => {
      const [fd, stat] = loopDevice();
      const { major, minor } = deviceNumbers(stat.rdev);
      const poolWith = async (name: string, uuid: string): Promise<string | undefined> => {
        const below = `${folder}/dev/block/${major}:${minor}/slaves/${name}/dm`;
        fs.mkdirSync(below, { recursive: true });
        fs.writeFileSync(`${below}/uuid`, `${uuid}\n`);
        return (await geometryOf(fd, stat, folder)).thinPool;
      };
      expect(await poolWith('dm-2', 'LVM-abc')).toBeUndefined();
      expect(await poolWith('dm-2', 'LVM-abc-tpool')).toBe('not-zeroing');
      expect(await poolWith('dm-3', 'LVM-def-real')).toBe('not-zeroing');
    },
  );
});

test('a disk counts as suspended if any device below it is', async () => {
  const file = image(4096);
  const { major, minor } = deviceNumbers(fs.statSync(file).dev);
  const withState = (layer: string, suspended: number): Promise<boolean> => {
    const dm = `${folder}/dev/block/${major}:${minor}/${layer}/dm`;
    fs.mkdirSync(dm, { recursive: true });
    fs.writeFileSync(`${dm}/suspended`, `${suspended}\n`);
    return isMapperSuspended(file, folder);
  };
  expect(await isMapperSuspended(file, folder)).toBe(false);
  expect(await withState('.', 1)).toBe(true);
  expect(await withState('.', 0)).toBe(false);
  expect(await withState('slaves/dm-1/slaves/dm-0', 1)).toBe(true);
  expect(await isMapperSuspended(`${file}.deleted`, folder)).toBe(false);
});
