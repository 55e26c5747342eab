/** A backing file that was shortened fails all I/O, and never grows again: the part between would read as zeros. */
import fs from 'node:fs';
import { FileDisks } from '../../../src/daemon/disk/file-disks';
import { InputQueue } from '../../../src/daemon/network/input-queue';
import { type Disk, Errno } from '../../../src/engine/ports';
import { Storage } from '../../storage';
import { diskDone, mustOpen, throwing } from '../port-waiters';

const MIB = 1024 ** 2;
const storage = new Storage();
afterEach(() => storage.clear());

describe.each([
  ['/var/tmp', 'auto'],
  ['/var/tmp', 'cached'],
  ['/dev/shm', 'auto'],
] as const)('a file in %s, by %s', (parent, io) => {
  async function cutDisk(bytesInUse?: number): Promise<Disk> {
    const disks = new FileDisks(new InputQueue(throwing), undefined, io);
    disks.bytesInUse = () => bytesInUse;
    const disk = await mustOpen(disks, storage.image(4 * MIB, storage.folder(parent)));
    storage.afterwards(() => diskDone((w) => disk.close(w)));
    fs.truncateSync(disk.path, MIB);
    return disk;
  }
  const write = (disk: Disk, at: number): Promise<number> =>
    diskDone((w) => disk.write(at, Buffer.alloc(4096, 1), false, w));

  test.each([2 * MIB, 4 * MIB - 4096])('is not made longer by a write at %i', async (offset) => {
    const disk = await cutDisk();
    expect([await write(disk, offset), await write(disk, 0)]).toEqual([Errno.EIO, Errno.EIO]);
    expect(fs.statSync(disk.path).size).toBe(MIB);
  });

  test.each([4096, MIB])(
    'gives no zeros to a read of %i bytes after it has partly grown again',
    async (bytes) => {
      const disk = await cutDisk();
      fs.truncateSync(disk.path, 3 * MIB);
      expect(await diskDone((w) => disk.read(MIB, Buffer.alloc(bytes), w))).toBe(Errno.EIO);
    },
  );

  test('has no hole behind the cut, and does not take its new size', async () => {
    const disk = await cutDisk();
    expect(await new Promise((onFound) => disk.seek(2 * MIB, 'data', { onFound }))).toBe(2 * MIB);
    expect([await diskDone((w) => disk.refreshSize(w)), disk.size]).toEqual([Errno.EIO, 4 * MIB]);
  });

  test('may lose what the volume does not use', async () => {
    const disk = await cutDisk(MIB);
    expect([await write(disk, 0), disk.size, await write(disk, MIB)]).toEqual([0, MIB, Errno.EIO]);
  });
});
