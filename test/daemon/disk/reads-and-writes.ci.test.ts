/** The Disk port on each kind of disk, and by each way of reaching it. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import * as fc from 'fast-check';
import { type DiskIo } from '../../../src/daemon/disk/disk-settings';
import { FileDisks } from '../../../src/daemon/disk/file-disks';
import { InputQueue } from '../../../src/daemon/network/input-queue';
import { type FileDisk } from '../../../src/daemon/disk/file-disk';
import { type Disk, Errno } from '../../../src/engine/ports';
import { asRoot, Storage } from '../../storage';
import { until } from '../../until';
import { diskDone, mustOpen, throwing } from '../port-waiters';
import { mountsFileSystems } from '../../mount-turns';

mountsFileSystems();

const MiB = 1024 * 1024;
const storage = new Storage();
const queue = new InputQueue(throwing);
const disksBy = Object.fromEntries(
  (['auto', 'threads', 'cached'] as const).map((io) => [io, new FileDisks(queue, undefined, io)]),
) as Record<DiskIo, FileDisks>;
const opened: Disk[] = [];
afterEach(async () => {
  for (const disk of opened.splice(0)) await diskDone((w) => disk.close(w));
  await storage.clear();
});

interface Kind {
  readonly name: string;
  readonly io: DiskIo;
  readonly inMemory?: true;
  readonly sectorSize?: number;
}
const KINDS: readonly Kind[] = [
  { name: 'a file, by io_uring', io: 'auto' },
  { name: 'a file, by threads', io: 'threads' },
  { name: 'a file behind the page cache', io: 'cached' },
  { name: 'a file in memory', io: 'auto', inMemory: true },
  { name: 'a block device, by io_uring', io: 'auto', sectorSize: 512 },
  { name: 'a block device of 4 KiB sectors, by io_uring', io: 'auto', sectorSize: 4096 },
  { name: 'a block device of 4 KiB sectors, by threads', io: 'threads', sectorSize: 4096 },
];

describe.each(KINDS)('$name', ({ io, inMemory, sectorSize }) => {
  const it = sectorSize === undefined ? test : asRoot;
  async function open(size: number, fill = 0): Promise<{ disk: Disk; file: string }> {
    const file = storage.image(size, inMemory ? storage.folder('/dev/shm') : undefined);
    if (fill !== 0) fs.writeFileSync(file, Buffer.alloc(size, fill), { flush: true });
    const disk = await mustOpen(
      disksBy[io],
      sectorSize === undefined ? file : storage.loop(file, sectorSize),
    );
    opened.push(disk);
    return { disk, file };
  }
  const contents = async (disk: Disk): Promise<Buffer> => {
    const bytes = Buffer.alloc(disk.size, 0xee);
    expect(await diskDone((w) => disk.read(0, bytes, w))).toBe(0);
    return bytes;
  };

  it('shows other readers at once what was written from a buffer of any alignment', async () => {
    const { disk } = await open(64 * 1024);
    fs.readFileSync(disk.path);
    const bytes = Buffer.alloc(4099, 7).subarray(3);
    expect(await diskDone((w) => disk.write(8192, bytes, false, w))).toBe(0);
    const fd = fs.openSync(disk.path, 'r');
    const seen = Buffer.alloc(4096);
    fs.readSync(fd, seen, 0, 4096, 8192);
    fs.closeSync(fd);
    expect(seen.equals(bytes)).toBe(true);
  });

  it('behaves as an array of sectors when neighbouring sectors are changed at the same time', async () => {
    const { disk } = await open(64 * 512, 1);
    const model = Buffer.alloc(disk.size, 1);
    const step = fc.record({
      kind: fc.constantFrom('write', 'fua', 'zero', 'unmap', 'flush'),
      sectors: fc.integer({ min: 1, max: 20 }),
      fill: fc.integer({ min: 1, max: 255 }),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 1, maxLength: 12 }), async (steps) => {
        let end = 0;
        const results = steps.map(({ kind, sectors, fill }) => {
          const from = end;
          end = Math.min(model.length, from + sectors * 512);
          const length = end - from;
          if (kind !== 'flush') model.fill(kind === 'zero' || kind === 'unmap' ? 0 : fill, from, end);
          return diskDone((w) => {
            if (kind === 'flush') disk.flush(w);
            else if (kind === 'zero' || kind === 'unmap') disk.zeroOut(from, length, kind === 'unmap', w);
            else disk.write(from, Buffer.alloc(length, fill), kind === 'fua', w);
          });
        });
        expect(new Set(await Promise.all(results))).toEqual(new Set([0]));
        expect((await contents(disk)).equals(model)).toBe(true);
      }),
      { numRuns: 30 },
    );
  });

  it('takes far more requests at once than it has under way', async () => {
    const { disk } = await open(4 * MiB);
    const blocks = Array.from({ length: 1024 }, (_, index) => Buffer.alloc(4096, index));
    const results = blocks.map((block, index) => diskDone((w) => disk.write(index * 4096, block, false, w)));
    expect(new Set(await Promise.all(results))).toEqual(new Set([0]));
    expect((await contents(disk)).equals(Buffer.concat(blocks))).toBe(true);
  });

  it('gives back the space of discards of any size', async () => {
    const { disk, file } = await open(8 * MiB, 1);
    const before = fs.statSync(file).blocks;
    const results = await Promise.all([
      diskDone((w) => disk.discard(0, 2 * MiB, w)),
      diskDone((w) => disk.zeroOut(3 * MiB, MiB, true, w)),
      diskDone((w) => disk.discard(6 * MiB, 32768, w)),
    ]);
    expect([disk.canDiscard, ...results]).toEqual([true, 0, 0, 0]);
    // The file system may need a block for the longer list of extents.
    expect((before - fs.statSync(file).blocks) * 512).toBeGreaterThanOrEqual(3 * MiB + 32768 - 4096);
    const expected = Buffer.alloc(8 * MiB, 1).fill(0, 0, 2 * MiB);
    expected.fill(0, 3 * MiB, 4 * MiB).fill(0, 6 * MiB, 6 * MiB + 32768);
    expect((await contents(disk)).equals(expected)).toBe(true);
  });

  it('keeps the space of a range that is only to be zeroed', async () => {
    const { disk, file } = await open(5 * MiB, 1);
    const before = fs.statSync(file).blocks;
    expect(await diskDone((w) => disk.zeroOut(512, 4 * MiB, false, w))).toBe(0);
    expect(fs.statSync(file).blocks).toBeGreaterThanOrEqual(before);
    expect((await contents(disk)).equals(Buffer.alloc(5 * MiB, 1).fill(0, 512, 512 + 4 * MiB))).toBe(true);
  });

  it('finds the holes of a file, and none in a block device', async () => {
    const { disk } = await open(8 * MiB);
    await diskDone((w) => disk.write(2 * MiB, Buffer.alloc(2 * MiB, 1), true, w));
    const seek = (offset: number, what: 'data' | 'hole'): Promise<number> =>
      new Promise((onFound) => disk.seek(offset, what, { onFound }));
    const found = [await seek(0, 'data'), await seek(2 * MiB, 'hole'), await seek(4 * MiB, 'data')];
    expect(found).toEqual((sectorSize === undefined ? [2, 4, 8] : [0, 8, 4]).map((at) => at * MiB));
  });

  it('fails beyond its end, and sees growth when asked to', async () => {
    const { disk, file } = await open(8192);
    expect(await diskDone((w) => disk.write(8192, new Uint8Array(512), false, w))).toBe(Errno.EIO);
    fs.truncateSync(file, 16384);
    if (sectorSize !== undefined) execFileSync('losetup', ['-c', disk.path]);
    expect(disk.size).toBe(8192);
    expect(await diskDone((w) => disk.refreshSize(w))).toBe(0);
    expect(disk.size).toBe(16384);
    expect(await diskDone((w) => disk.write(8192, new Uint8Array(512), false, w))).toBe(0);
  });
});

describe.each(['auto', 'threads'] as const)('direct I/O by %s', (io) => {
  asRoot(
    'waits on a full file system until there is room, and leaves nothing in the page cache',
    async () => {
      const folder = storage.ext4(storage.loop(storage.image(16 * MiB)));
      const file = storage.image(64 * MiB, folder);
      fs.writeFileSync(`${folder}/filler`, Buffer.alloc(6 * MiB), { flush: true });
      const disk = await mustOpen(disksBy[io], file);
      opened.push(disk);
      const written = diskDone((w) => disk.write(0, Buffer.alloc(8 * MiB, 1), false, w));
      await until('the write waits', () => disk.isOutOfRoom === true);
      fs.rmSync(`${folder}/filler`);
      expect(await written).toBe(0);
      expect(execFileSync('fincore', ['-nb', '-o', 'RES', file], { encoding: 'utf8' }).trim()).toBe('0');
    },
  );
});

describe('where direct I/O is not possible', () => {
  asRoot('a file that ends within a block of its disk is reached through the page cache', async () => {
    const folder = storage.ext4(storage.loop(storage.image(16 * MiB), 4096));
    const file = storage.image(MiB + 512, folder);
    const lines: string[] = [];
    const disk = await mustOpen(new FileDisks(queue, { write: (_, line) => void lines.push(line) }), file);
    opened.push(disk);
    expect(await diskDone((w) => disk.write(MiB, Buffer.alloc(512, 1), true, w))).toBe(0);
    expect(fs.statSync(file).size).toBe(MiB + 512);
    expect(lines).toEqual([
      `disk ${file}: using the page cache, because its size is not a multiple of 4096 bytes`,
    ]);
  });

  asRoot(
    'on NFS, no room for a write fails all that follows, since it may be the error of earlier ones',
    async () => {
      const folder = storage.ext4(storage.loop(storage.image(16 * MiB)));
      const disk = await mustOpen(disksBy.cached, storage.image(64 * MiB, folder));
      opened.push(disk);
      Object.assign((disk as FileDisk).file.geometry, { isOnNfs: true });
      expect(await diskDone((w) => disk.write(0, Buffer.alloc(20 * MiB, 1), false, w))).toBe(Errno.EIO);
      expect(await diskDone((w) => disk.flush(w))).not.toBe(0);
    },
  );

  asRoot('a failed write-back is found without a flush, and fails all that follows', async () => {
    const pool = storage.tmpfs(MiB);
    const lines: string[] = [];
    const disks = new FileDisks(queue, { write: (_, line) => void lines.push(line) }, 'cached');
    const disk = await mustOpen(disks, storage.loop(storage.image(8 * MiB, pool)));
    opened.push(disk);
    fs.writeFileSync(path.join(pool, 'others'), Buffer.alloc(MiB));
    expect(await diskDone((w) => disk.write(0, Buffer.alloc(4096, 1), false, w))).toBe(0);
    await until('the error is logged', () => lines.some((line) => line.includes('flush failed')));
    fs.rmSync(path.join(pool, 'others'));
    expect(await diskDone((w) => disk.read(0, Buffer.alloc(4096), w))).not.toBe(0);
    expect(await diskDone((w) => disk.flush(w))).not.toBe(0);
  });
});
