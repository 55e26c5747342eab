// Differences from the kernel module that are tested here:
// - An activity log transaction fails while other writes wait for its extents. udrbd: the writes fail: a write outside
//   the activity log must not reach the disk. Kernel module: the writes go to the disk while it detaches.
import { crc32c } from 'node:zlib';
import { AL_EXTENT_SECTORS } from '../../../../src/engine/disk/extents';
import { replayActivityLog } from '../../../../src/metadata/activity-log-replay';
import { seeds } from '../../../depth';
import { attach, createMetaData } from '../fake-backing';
import { FakeClock, FakeDisk } from '../fake-machine';

const MIB = 1 << 20;
const EXTENT_BYTES = AL_EXTENT_SECTORS * 512;

function machine(seed: number, alExtents = 67, extents = 100) {
  const clock = new FakeClock(seed);
  const disk = new FakeDisk(clock, 4 * extents * MIB);
  createMetaData(disk, 2);
  const backing = attach(clock, disk, { alExtents });
  return { clock, disk, backing };
}
/** The extents that apply-al would find after a crash. */
function hotAfterCrash(image: Uint8Array, backing: ReturnType<typeof attach>): Set<number> {
  const { alByte, alBytes } = backing.layout;
  return new Set(
    replayActivityLog(image.subarray(alByte, alByte + alBytes), backing.superblock, crc32c).hotExtents,
  );
}

test('requests of one turn share one transaction, known extents need none', () => {
  const { clock, backing } = machine(1);
  const log = backing.activityLog;
  let active = 0;
  const waiter = { onExtentsActive: () => void active++ };
  expect(log.begin(0, 8, waiter)).toBe(false);
  expect(log.begin(AL_EXTENT_SECTORS - 4, 8, waiter)).toBe(false);
  clock.settle();
  expect(active).toBe(2);
  expect(log.writes).toBe(1);
  expect(log.begin(16, 8, waiter)).toBe(true);
  log.end(16, 8);
  log.end(0, 8);
  log.end(AL_EXTENT_SECTORS - 4, 8);
  expect(log.begin(AL_EXTENT_SECTORS, 8, waiter)).toBe(true);
  expect(log.writes).toBe(1);
});

test('the first extent takes the highest slot', () => {
  const { clock, disk, backing } = machine(1);
  backing.activityLog.begin(13 * AL_EXTENT_SECTORS, 8, { onExtentsActive: () => undefined });
  clock.settle();
  const at = backing.layout.alByte;
  const view = new DataView(disk.stable.buffer, at, 4096);
  expect(view.getUint16(36)).toBe(66);
  expect(view.getUint32(164)).toBe(13);
});

test('when all slots are referenced, requests wait for a release and say so', () => {
  const { clock, backing } = machine(1);
  const log = backing.activityLog;
  let starving = 0;
  log.onStarving = () => void starving++;
  const order: number[] = [];
  for (let extent = 0; extent < 68; extent++)
    log.begin(extent * AL_EXTENT_SECTORS, 8, { onExtentsActive: () => void order.push(extent) });
  clock.settle();
  expect(order.length).toBe(67);
  expect(starving).toBeGreaterThan(0);
  log.end(5 * AL_EXTENT_SECTORS, 8);
  clock.settle();
  expect(order[67]).toBe(67);
});

test('when the log cannot be written, no write of the extent goes to the disk, neither then nor later', () => {
  const { clock, disk, backing } = machine(1);
  const log = backing.activityLog;
  const ask = (): (number | true)[] => {
    const answers: (number | true)[] = [];
    if (log.begin(0, 8, { onExtentsActive: (error) => void answers.push(error) })) answers.push(true);
    return answers;
  };
  const first = ask();
  clock.settle();
  log.end(0, 8);
  disk.failWrites = 5;
  const other = AL_EXTENT_SECTORS;
  const errors: number[] = [];
  log.begin(other, 8, { onExtentsActive: (error) => void errors.push(error) });
  clock.settle();
  log.begin(other, 8, { onExtentsActive: (error) => void errors.push(error) });
  const known = ask();
  clock.settle();
  expect([first, errors, known]).toEqual([[0], [5, 5], [5]]);
});

test('after a crash at any moment every write on the disk is in the log or in the bitmap', () => {
  for (let seed = 1; seed <= seeds(40); seed++) {
    const { clock, disk, backing } = machine(seed, 4, 10);
    const log = backing.activityLog;
    let outstanding = 0;
    const finished: number[] = [];
    for (let i = 0; i < 40 + clock.below(120); i++) {
      if (seed % 2 === 0 && i % 10 === 9) log.resize(2 + clock.below(7));
      const extent = clock.below(9);
      const sector = extent * AL_EXTENT_SECTORS + 8 * clock.below(100);
      const write = () => {
        outstanding++;
        disk.write(sector * 512, new Uint8Array(4096).fill(0xaa), false, {
          onDiskDone: () => {
            // No peer has it: the bit is set before the reference goes.
            backing.bitmap.setRange(0, sector, 8);
            log.end(sector, 8);
            outstanding--;
            finished.push(sector);
          },
        });
      };
      if (log.begin(sector, 8, { onExtentsActive: write })) write();
      for (let steps = clock.below(6); steps > 0; steps--) clock.step();
    }
    if (seed % 4 === 0) clock.settle();
    const image = disk.crash();
    const hot = hotAfterCrash(image, backing);
    const { bitmapByte } = backing.layout;
    for (let block = 0; block < (9 * EXTENT_BYTES) / 4096; block++) {
      if (image[block * 4096] !== 0xaa) continue;
      const byte = (Math.floor(block / 32) * 2 * 32) / 8 + ((block % 32) >> 3);
      const inBitmap = ((image[bitmapByte + byte] ?? 0) >> (block & 7)) & 1;
      const covered = hot.has(Math.floor(block / 1024)) || inBitmap === 1;
      if (!covered) throw new Error(`seed ${seed}: block ${block} is forgotten`);
    }
    expect(outstanding).toBeGreaterThanOrEqual(0);
  }
});

describe('al-extents changes on an attached disk', () => {
  /** Begins a write in each extent and lets it settle; `end` lets go of them. */
  function touch({ clock, backing }: ReturnType<typeof machine>, from: number, to: number, end = true): void {
    const log = backing.activityLog;
    for (let extent = from; extent < to; extent++) {
      log.begin(extent * AL_EXTENT_SECTORS, 8, { onExtentsActive: () => undefined });
      clock.settle();
      if (end) log.end(extent * AL_EXTENT_SECTORS, 8);
    }
  }

  test('a larger log keeps more extents', () => {
    const host = machine(1, 4, 10);
    const log = host.backing.activityLog;
    touch(host, 0, 8);
    log.resize(8);
    touch(host, 0, 8);
    const { writes } = log;
    touch(host, 0, 8);
    expect(log.writes).toBe(writes);
    expect(hotAfterCrash(host.disk.stable, host.backing).size).toBe(8);
  });

  test('a smaller one evicts at once what is idle, and the rest when its writes end', () => {
    const host = machine(1, 8, 10);
    const log = host.backing.activityLog;
    const hot = (): number[] => [...hotAfterCrash(host.disk.stable, host.backing)];
    touch(host, 0, 4, false);
    touch(host, 4, 8);
    log.resize(2);
    expect(log.idle).toBe(false);
    host.clock.settle();
    expect(hot()).toEqual([0, 1, 2, 3]);
    for (let extent = 0; extent < 4; extent++) log.end(extent * AL_EXTENT_SECTORS, 8);
    host.clock.settle();
    expect([hot(), log.idle]).toEqual([[2, 3], true]);
  });

  test('the ring tells every active extent, whatever the sizes and however often it wraps', () => {
    const host = machine(7, 900, 10);
    const log = host.backing.activityLog;
    let next = 0;
    for (const slots of [900, 6433, 1000, 67, 2000, 65534]) {
      log.resize(slots);
      for (let round = 0; round < 40; round++) {
        const first = next;
        for (const last = next + 1 + host.clock.below(64); next < last; next++)
          log.begin(next * AL_EXTENT_SECTORS, 8, { onExtentsActive: () => undefined });
        host.clock.settle();
        log.end(first * AL_EXTENT_SECTORS, (next - first) * AL_EXTENT_SECTORS);
        const hot = hotAfterCrash(host.disk.stable, host.backing);
        expect([hot.size, Math.min(...hot)]).toEqual([log.usedExtents, next - log.usedExtents]);
        expect(log.usedExtents).toBeLessThanOrEqual(slots);
      }
    }
  });

  test('a smaller log fits a smaller ring', () => {
    const host = machine(1, 6433, 10);
    const log = host.backing.activityLog;
    touch(host, 0, 8);
    log.resize(5);
    host.clock.settle();
    const geometry = { alStripes: 1, alStripeSize4k: 2 };
    expect(log.slotCount).toBe(5);
    expect([...replayActivityLog(log.copyRing(geometry), geometry, crc32c).hotExtents]).toEqual([
      3, 4, 5, 6, 7,
    ]);
  });
});

test('evicting an extent flushes the disk only if its writes have not been flushed since', () => {
  const { clock, disk, backing } = machine(1);
  const log = backing.activityLog;
  const flushesForWriteTo = (extent: number): number => {
    disk.trace.length = 0;
    log.begin(extent * AL_EXTENT_SECTORS, 8, { onExtentsActive: () => undefined });
    clock.settle();
    log.end(extent * AL_EXTENT_SECTORS, 8);
    return disk.trace.filter(({ kind }) => kind === 'flush').length;
  };
  for (let extent = 0; extent < 67; extent++) flushesForWriteTo(extent);
  // The first flush covers the 67 extents before it, and not the one that it made room for.
  const flushes = Array.from({ length: 68 }, (_, index) => flushesForWriteTo((67 + index) % 100));
  expect(flushes).toEqual([1, ...new Array<number>(66).fill(0), 1]);
});

test('a write to an active extent does not wait for the transactions of others', () => {
  const { clock, backing } = machine(1, 1237);
  const waiter = { onExtentsActive: () => undefined };
  backing.activityLog.begin(0, 8, waiter);
  clock.settle();
  expect(backing.activityLog.begin(AL_EXTENT_SECTORS, 8, waiter)).toBe(false);
  expect(backing.activityLog.begin(8, 8, waiter)).toBe(true);
});

test('a sequential writer waits for the log only at first, and nothing beyond the end is activated', () => {
  const { clock, disk, backing } = machine(1, 1237, 60);
  const log = backing.activityLog;
  const waited: number[] = [];
  for (let sector = 0; sector + 2048 <= backing.bitmap.sectors; sector += 2048) {
    if (!log.begin(sector, 2048, { onExtentsActive: () => undefined }))
      waited.push(sector / AL_EXTENT_SECTORS);
    clock.settle();
    expect(hotAfterCrash(disk.stable, backing)).toContain(Math.floor(sector / AL_EXTENT_SECTORS));
    log.end(sector, 2048);
  }
  expect(waited).toEqual([0, 1, 2]);
  expect(log.writes).toBeLessThan(20);
  expect([log.referenced, Math.max(...hotAfterCrash(disk.stable, backing))]).toEqual([0, 59]);
});

/** Writes once to each of `extents`, so many milliseconds apart; how many had to wait, and what a crash would resync. */
function writeScattered(alExtents: number, extents: readonly number[], pause = 0): [number, number] {
  const { clock, disk, backing } = machine(1, alExtents, 400);
  const log = backing.activityLog;
  const waited = extents.filter((extent) => {
    const isActive = log.begin(extent * AL_EXTENT_SECTORS, 8, { onExtentsActive: () => undefined });
    clock.settle();
    log.end(extent * AL_EXTENT_SECTORS, 8);
    clock.advance(pause);
    return !isActive;
  });
  expect(log.referenced).toBe(0);
  expect(log.writes).toBe(waited.length);
  return [waited.length, hotAfterCrash(disk.stable, backing).size];
}

test('writes all over the disk fill an empty log with few transactions, unless they are slow or it is small', () => {
  const everywhere = Array.from({ length: 400 }, (_, index) => (index * 171) % 400);
  expect(writeScattered(1237, everywhere)).toEqual([79, 400]);
  expect(writeScattered(1237, everywhere.slice(0, 63))).toEqual([63, 63]);
  expect(writeScattered(1237, everywhere.slice(0, 100), 200)).toEqual([100, 100]);
  expect(writeScattered(67, everywhere)).toEqual([400, 67]);
});

test('extents that have been idle for ten minutes leave a large log, and their bits are stored first', () => {
  const { clock, disk, backing } = machine(1, 1237, 300);
  const log = backing.activityLog;
  const write = (extent: number): void => {
    log.begin(extent * AL_EXTENT_SECTORS, 8, { onExtentsActive: () => undefined });
    clock.settle();
    log.end(extent * AL_EXTENT_SECTORS, 8);
    clock.advance(200);
  };
  for (let extent = 0; extent < 290; extent++) write(extent);
  backing.bitmap.setRange(0, AL_EXTENT_SECTORS, 8);
  const { bitmapByte } = backing.layout;
  const hasBits = (): boolean =>
    disk.stable.subarray(bitmapByte, bitmapByte + 4096).some((byte) => byte !== 0);
  clock.advance(8 * 60_000);
  write(0);
  expect([hotAfterCrash(disk.stable, backing).size, hasBits()]).toEqual([290, false]);
  clock.advance(4 * 60_000);
  clock.settle();
  const hot = hotAfterCrash(disk.stable, backing);
  expect([hot.size, hot.has(0), hot.has(1), hasBits()]).toEqual([256, true, false, true]);
});
