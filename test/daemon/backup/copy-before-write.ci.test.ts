/** The image against a model, on a disk and a scratch file whose requests take effect and complete in any order. */
import { BackupDisk } from '../../../src/daemon/backup/backup-disk';
import { CopyBeforeWrite } from '../../../src/daemon/backup/copy-before-write';
import { Image } from '../../../src/daemon/backup/image';
import { CHUNK } from '../../../src/daemon/backup/old-chunks';
import { type Scratch } from '../../../src/daemon/backup/scratch';
import { type InputQueue } from '../../../src/daemon/network/input-queue';
import { type Extent } from '../../../src/engine/application-io';
import { type Disk, type DiskWaiter, Errno, type TimerWaiter } from '../../../src/engine/ports';
import { RandomStream } from '../../../src/simulation/world/random-stream';

const [SECTOR, BLOCK, MiB] = [512, 4096, 1 << 20];
const ZEROS = Buffer.alloc(MiB);
const isZero = (bytes: Buffer): boolean => bytes.equals(ZEROS.subarray(0, bytes.length));

class Rig {
  readonly random: RandomStream;
  /** With room for meta-data behind the image. */
  readonly medium: Buffer;
  readonly disk: BackupDisk;
  readonly copier: CopyBeforeWrite;
  readonly image: Image;
  readonly failures: string[] = [];
  readonly calls: string[] = [];
  scratchMode: 'works' | 'hangs' | 'full' = 'works';
  scratchBytes = 0;
  readError = 0;
  private readonly due: (() => void)[] = [];
  private clock = 0;

  constructor(
    seed: number,
    readonly size: number,
  ) {
    this.random = RandomStream.fromSeed(seed);
    this.medium = Buffer.alloc(size + 2 * CHUNK);
    const later = (action: () => void): void => void this.due.push(action);
    const after = (delay: number, waiter: TimerWaiter): void =>
      later(() => ((this.clock += delay), waiter.onTimer()));
    const queue = { input: later, later, after, now: () => this.clock } as unknown as InputQueue;
    this.disk = new BackupDisk(this.port());
    this.copier = new CopyBeforeWrite(this.disk, size, this.scratch(), queue, (reason) => {
      this.failures.push(reason);
      later(() => this.copier.end());
    });
    this.image = new Image({ minor: 0, resourceName: 'r0', volume: 0 }, this.copier, queue);
  }

  private inTwoSteps(effect: () => unknown, completion: () => void): void {
    this.due.push(() => (effect(), this.due.push(completion)));
  }
  /** Every block of zeros is a hole. */
  private port(): Disk {
    const { medium } = this;
    const request = (name: string, waiter: DiskWaiter, effect: () => unknown, error = 0): void => {
      this.calls.push(name);
      this.inTwoSteps(effect, () => waiter.onDiskDone(error));
    };
    const isHole = (at: number): boolean => isZero(medium.subarray(at, at + BLOCK));
    const port: Partial<Disk> = {
      size: medium.length,
      blockSize: SECTOR,
      read: (offset, into, waiter) =>
        request(
          'read',
          waiter,
          () => into.set(medium.subarray(offset, offset + into.length)),
          this.readError,
        ),
      write: (offset, from, _fua, waiter) => request('write', waiter, () => medium.set(from, offset)),
      discard: (offset, length, waiter) =>
        request('clear', waiter, () => medium.fill(0, offset, offset + length)),
      zeroOut: (offset, length, _mayUnmap, waiter) => port.discard?.(offset, length, waiter),
      seek: (offset, what, waiter) => {
        let at = offset - (offset % BLOCK);
        const search = (): void => {
          while (at < medium.length && isHole(at) !== (what === 'hole')) at += BLOCK;
        };
        this.inTwoSteps(search, () => waiter.onFound(Math.min(medium.length, Math.max(at, offset))));
      },
      abandon: (waiter) => request('abandon', waiter, () => undefined),
      close: (waiter) => request('close', waiter, () => undefined),
    };
    return port as Disk;
  }
  private scratch(): Scratch {
    const file = Buffer.alloc(this.size);
    const request = (effect: () => unknown): Promise<void> =>
      new Promise((resolve, reject) => {
        if (this.scratchMode === 'full') reject(Object.assign(new Error(), { code: 'ENOSPC' }));
        else if (this.scratchMode === 'works') this.inTwoSteps(effect, resolve);
      });
    return {
      write: (offset, bytes) => ((this.scratchBytes += bytes.length), request(() => file.set(bytes, offset))),
      read: (offset, into) => request(() => into.set(file.subarray(offset, offset + into.length))),
      forget: (offset, length) => void file.fill(0, offset, offset + length),
      confirm: () => request(() => undefined),
    };
  }

  async run(steps = Infinity): Promise<void> {
    for (let step = 0; step < steps; step++) {
      for (let turn = 0; turn < 4; turn++) await Promise.resolve();
      if (this.due.length === 0) return;
      this.due.splice(this.random.below(this.due.length), 1)[0]?.();
    }
  }
  /** The list has its outcome once it has one. */
  write(offset: number, bytes: Uint8Array): readonly number[] {
    const outcome: number[] = [];
    this.disk.write(offset, bytes, false, { onDiskDone: (error) => void outcome.push(error) });
    return outcome;
  }
  async read(offset: number, length: number): Promise<Buffer | number> {
    const bytes = Buffer.alloc(length, 0xee);
    let error = -1;
    this.image.read(offset, bytes, { onIoDone: (result) => void (error = result) });
    await this.run();
    return error === 0 ? bytes : error;
  }
}

/** Returns how many answers of the image it has compared. */
async function playHistory(seed: number): Promise<number> {
  const rig = new Rig(seed, 160 * CHUNK + 3 * SECTOR);
  const { random, medium, size, disk, copier, image } = rig;
  for (let at = 0; at < size; at += 3 * BLOCK)
    if (random.chance(0.4)) medium.fill(1 + random.below(255), at, at + 3 * BLOCK);
  const model = Buffer.from(medium);
  const inFlight = new Set<readonly [number, number]>();
  const rangeIn = (from: number, end: number): readonly [number, number] => {
    const offset = from + SECTOR * random.below((end - from) / SECTOR);
    return [offset, Math.min(end, offset + SECTOR * (1 + random.below(random.chance(0.8) ? 24 : 400)))];
  };
  const change = (): void => {
    const range = rangeIn(0, medium.length);
    const [offset, end] = range;
    // The engine submits no overlapping writes.
    if ([...inFlight].some(([from, to]) => from < end && offset < to)) return;
    inFlight.add(range);
    const waiter = {
      onDiskDone: (error: number) => expect([error, inFlight.delete(range)]).toEqual([0, true]),
    };
    const fill = random.chance(0.3) ? 0 : 1 + random.below(255);
    model.fill(fill, offset, end);
    if (fill !== 0) disk.write(offset, Buffer.alloc(end - offset, fill), false, waiter);
    else if (random.chance(0.5)) disk.discard(offset, end - offset, waiter);
    else disk.zeroOut(offset, end - offset, true, waiter);
  };
  for (let count = 0; count < 8; count++) {
    change();
    await rig.run(random.below(2));
  }
  copier.cut();
  const moment = Buffer.from(model.subarray(0, size));
  let [asked, compared] = [0, 0];
  const look = (): void => {
    const [offset, end] = rangeIn(copier.old.passed, size);
    const bytes = Buffer.alloc(end - offset, 0xee);
    asked += 2;
    image.read(offset, bytes, {
      onIoDone: (error) => {
        compared++;
        if (error === 0 ? !bytes.equals(moment.subarray(offset, end)) : offset >= copier.old.passed)
          throw new Error(`seed ${seed}: the image is wrong from ${offset} to ${end} (error ${error})`);
      },
    });
    image.findExtents(offset, size - offset, 1 + random.below(8), (extents) => {
      let at = offset;
      for (const { length, isHole } of extents) {
        if (length <= 0 || at + length > size || (isHole && !isZero(moment.subarray(at, at + length))))
          throw new Error(`seed ${seed}: a wrong extent of ${length} bytes at ${at}`);
        at += length;
      }
      compared += Math.sign(extents.length);
    });
  };
  for (let count = 0; count < 50; count++) {
    change();
    if (copier.isReady) look();
    if (copier.isReady && random.chance(0.05))
      copier.old.pass(copier.old.passed + 2 * CHUNK * random.below(2));
    await rig.run(random.below(16));
  }
  await rig.run();
  const { passed } = copier.old;
  const rest = await rig.read(passed, size - passed);
  expect([seed, rig.failures, inFlight.size, compared]).toEqual([seed, [], 0, asked]);
  expect([seed, medium.equals(model), Buffer.isBuffer(rest) && rest.equals(moment.subarray(passed))]).toEqual(
    [seed, true, true],
  );
  return compared;
}

test('the image has every change from before the cut and none from after it, and the disk has all', async () => {
  const SEEDS = 100;
  let compared = 0;
  for (let seed = 1; seed <= SEEDS; seed++) compared += await playHistory(seed);
  process.stderr.write(`${compared} answers of the image were compared in ${SEEDS} histories\n`);
  expect(compared).toBeGreaterThan(50 * SEEDS);
});

function afterCut(size = 8 * CHUNK, fill = 1): Rig {
  const rig = new Rig(1, size);
  rig.medium.fill(fill);
  rig.copier.cut();
  return rig;
}

test('holes stay holes, and clearing them copies nothing', async () => {
  const rig = afterCut(8 * CHUNK, 0);
  rig.medium.fill(1, CHUNK, 2 * CHUNK);
  rig.disk.discard(2 * CHUNK, 6 * CHUNK, { onDiskDone: () => undefined });
  await rig.run();
  let found: readonly Extent[] = [];
  rig.image.findExtents(0, rig.size, 9, (extents) => (found = extents));
  await rig.run();
  expect(rig.calls).toEqual(['clear']);
  expect(found.map(({ length, isHole }) => [length / CHUNK, isHole])).toEqual([
    [1, true],
    [1, false],
    [6, true],
  ]);
});

test('what the backup has passed is not copied, and cannot be read again', async () => {
  const rig = afterCut();
  rig.copier.old.pass(2 * CHUNK);
  rig.write(CHUNK, Buffer.alloc(BLOCK, 2));
  expect(await rig.read(CHUNK, BLOCK)).toBe(Errno.EIO);
  expect(rig.calls).toEqual(['write']);
});

test('a scratch file that hangs takes a bounded amount of memory, and the end of the backup lets the writes go', async () => {
  const rig = afterCut(24 * MiB);
  rig.scratchMode = 'hangs';
  const outcomes = Array.from({ length: 24 }, (_, index) => rig.write(index * MiB, Buffer.alloc(MiB, 2)));
  await rig.run();
  expect([outcomes.flat().length, rig.scratchBytes]).toEqual([16, 16 * MiB]);
  rig.copier.end();
  expect(await rig.read(0, BLOCK)).toBe(Errno.EIO);
  expect(outcomes).toEqual(outcomes.map(() => [0]));
});

test.each([
  ['the scratch file is full', { scratchMode: 'full' }, /scratch file.*No space left/],
  ['the old block cannot be read', { readError: Errno.EIO }, /cannot be read at byte 0/],
])('when %s the backup fails, and the write succeeds', async (_, fault, reason) => {
  const rig = Object.assign(afterCut(), fault);
  const outcome = rig.write(0, Buffer.alloc(BLOCK, 2));
  await rig.run();
  expect([outcome, rig.medium[0], rig.failures]).toEqual([[0], 2, [expect.stringMatching(reason)]]);
  expect(await rig.read(0, BLOCK)).toBe(Errno.EIO);
});

test('few reads of the backup queue at the disk, however many are asked for', async () => {
  const rig = afterCut(16 * MiB);
  const errors: number[] = [];
  for (let at = 0; at < rig.size; at += MiB)
    rig.image.read(at, Buffer.alloc(MiB), { onIoDone: (error) => void errors.push(error) });
  expect(rig.calls).toHaveLength(4);
  await rig.run();
  expect(errors).toEqual(Array(16).fill(0));
});

test('a disk is closed only after the reads of the backup', async () => {
  const rig = afterCut();
  const reading = rig.read(0, BLOCK);
  rig.disk.close({ onDiskDone: () => undefined });
  expect(rig.calls).toEqual(['read']);
  expect(await reading).toBe(Errno.EIO);
  expect([rig.calls, rig.failures.length]).toEqual([['read', 'close'], 1]);
});

test('a write that was held back never reaches a disk that was abandoned', async () => {
  const rig = afterCut();
  rig.write(0, Buffer.alloc(BLOCK, 2));
  rig.disk.abandon({ onDiskDone: () => undefined });
  await rig.run();
  expect([rig.calls, rig.failures.length]).toEqual([['read', 'abandon'], 1]);
});
