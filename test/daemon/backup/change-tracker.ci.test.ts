/** The tracker against a model, with a superblock and files whose writes complete late, fail, or are cut off by a crash. */
import * as fc from 'fast-check';
import { TRACKED_BLOCK } from '../../../src/channel/backup-line';
import { addPage, BlockSet, PAGE_SPAN } from '../../../src/daemon/backup/block-set';
import {
  type ChangeFiles,
  type Checkpoint,
  type Progress,
} from '../../../src/daemon/backup/tracking/change-files';
import { ChangeTracker, type MarkerPlace } from '../../../src/daemon/backup/tracking/change-tracker';
import { type InputQueue } from '../../../src/daemon/network/input-queue';
import { type TimerWaiter } from '../../../src/engine/ports';
import { type ChangeMarker } from '../../../src/metadata/change-marker';
import { seeds } from '../../depth';

const MiB = 1 << 20;
type Place = Pick<Checkpoint, 'file'>;
interface StoredFile extends Progress {
  readonly checkpoints: readonly Checkpoint[];
  readonly blocks: BlockSet;
}

function merge(into: BlockSet, from: BlockSet): void {
  for (const [number, page] of from.pages) addPage(into.page(number), page);
}
async function settle(): Promise<void> {
  for (let turn = 0; turn < 30; turn++) await Promise.resolve();
}

class Rig {
  size = 8 * MiB;
  known = 0;
  unknown = 0;
  readonly missed: string[] = [];
  private marker: ChangeMarker | undefined;
  private readonly stored = new Map<string, StoredFile>();
  private stores: ((works: boolean) => void)[] = [];
  private fileCalls: ((works: boolean) => void)[] = [];
  private timers = new Set<TimerWaiter>();
  private tracker = this.attach();
  /** Offsets that have gone to the disk, and for each checkpoint that a backup has, how many came before it. */
  private readonly written: number[] = [];
  private readonly checkpoints: { readonly name: string; readonly at: number }[] = [];
  private names = 0;
  private isClosing = false;
  held = 0;

  private attach(): ChangeTracker {
    [this.stores, this.fileCalls, this.timers] = [[], [], new Set()];
    const { stores, timers } = this;
    const place: MarkerPlace = {
      name: 'r0/0',
      found: this.marker,
      size: () => this.size,
      store: (marker, done) => {
        stores.push(
          (works) => void (works && (this.marker = marker)),
          (works) => done(works && this.marker === marker),
        );
      },
    };
    const after = (_: number, waiter: TimerWaiter) => (
      timers.add(waiter),
      { cancel: () => timers.delete(waiter) }
    );
    const queue = { after, input: (action: () => void) => action() } as unknown as InputQueue;
    return new ChangeTracker(place, this.files(), queue, { write: () => undefined });
  }
  private files(): ChangeFiles {
    const { stored, fileCalls } = this;
    const call = <Result>(effect: () => Result): Promise<Result> =>
      new Promise<void>((resolve, reject) =>
        fileCalls.push((works) => (works ? resolve() : reject(new Error('EIO')))),
      ).then(effect);
    const at = ({ file }: Place): StoredFile => {
      const found = stored.get(file);
      if (found === undefined) throw new Error('ENOENT');
      return found;
    };
    return {
      read: (place: Place) => call(() => at(place)),
      addTo: (blocks: BlockSet, place: Place) => call(() => merge(blocks, at(place).blocks)),
      save: async (place: Place, blocks: BlockSet, progress: Progress) => {
        await call(() => merge(at(place).blocks, blocks));
        await call(() => stored.set(place.file, { ...at(place), ...progress }));
      },
      create: (next: Checkpoint, earlier: readonly Checkpoint[]) =>
        call(() =>
          stored.set(next.file, { saves: 0, checkpoints: [next, ...earlier], blocks: new BlockSet() }),
        ),
      remove: ({ file }: Place) => call(() => stored.delete(file)),
    } as unknown as ChangeFiles;
  }

  write(number: number): void {
    const offset = (number * 37 * TRACKED_BLOCK) % this.size;
    const submit = (): void => void this.written.push(offset);
    if (this.isClosing) return;
    if (this.tracker.admits(offset, 512)) return submit();
    this.held++;
    this.tracker.hold(offset, 512, { onDiskDone: () => this.held-- }, () => (this.held--, submit()));
  }
  backup(number: number): void {
    if (this.isClosing) return;
    const [since, own] = [
      this.checkpoints.at(-1 - (number % 2)),
      { name: String(++this.names), at: this.written.length },
    ];
    const { tracker, size } = this;
    void tracker
      .cut({ size, since: since?.name, checkpoint: own.name, settled: Promise.resolve() })
      .then(({ changes, untracked }) => {
        if (tracker !== this.tracker) return;
        if (untracked === undefined) this.checkpoints.push(own);
        if (since === undefined) return;
        if ('unknown' in changes) return void (this.unknown += changes.unknown.includes('busy') ? 0 : 1);
        this.known++;
        for (const offset of this.written.slice(since.at, own.at))
          if (changes.blocks.find(true, offset, offset + 1) !== offset)
            this.missed.push(`${offset} since ${since.name}`);
      });
  }
  step(number: number, works = true): void {
    const [first, second] = number % 2 === 0 ? [this.stores, this.fileCalls] : [this.fileCalls, this.stores];
    (first.shift() ?? second.shift())?.(works);
  }
  async drain(): Promise<void> {
    for (await settle(); this.stores.length + this.fileCalls.length > 0; await settle()) this.step(0);
  }
  /** `isAll`: also the patience with the superblock ends. */
  passTime(isAll: boolean): void {
    for (const timer of [...this.timers])
      if ((isAll || timer === this.tracker) && this.timers.delete(timer)) timer.onTimer();
  }
  crash(): void {
    [this.held, this.isClosing] = [0, false];
    this.tracker = this.attach();
  }
  /** The engine lets its requests and the superblock's write end first. */
  async close(): Promise<void> {
    for (; this.stores.length > 0 || this.held > 0; await settle()) this.step(0);
    if (!this.isClosing) this.tracker.close(() => undefined);
    this.isClosing = true;
  }
}

const OPERATIONS = {
  write: [12, (rig, number) => rig.write(number)],
  step: [16, (rig, number) => rig.step(number)],
  drain: [4, (rig) => rig.drain()],
  backup: [3, (rig, number) => rig.backup(number)],
  time: [5, (rig) => rig.passTime(false)],
  crash: [2, (rig) => rig.crash()],
  close: [1, (rig) => rig.close()],
  reload: [
    1,
    (rig) =>
      rig
        .close()
        .then(() => rig.drain())
        .then(() => rig.crash()),
  ],
  grow: [1, (rig) => void (rig.size += MiB)],
  fail: [1, (rig, number) => rig.step(number, false)],
  hang: [1, (rig) => rig.passTime(true)],
} satisfies Record<string, [weight: number, (rig: Rig, number: number) => unknown]>;

test.each([
  ['with crashes, all changes stay known', ['fail', 'hang']],
  ['with failures too, no write is missed or waits for good', []],
])('%s', async (_, without: readonly string[]) => {
  const names = Object.entries(OPERATIONS).flatMap(([name, [weight]]) =>
    without.includes(name)
      ? []
      : Array<keyof typeof OPERATIONS>(weight).fill(name as keyof typeof OPERATIONS),
  );
  const history = fc.array(fc.tuple(fc.noBias(fc.constantFrom(...names)), fc.nat(999)), {
    minLength: 120,
    maxLength: 120,
  });
  let compared = 0;
  await fc.assert(
    fc.property(history, async (operations) => {
      const rig = new Rig();
      for (const [name, number] of operations) {
        await OPERATIONS[name][1](rig, number);
        await settle();
      }
      await rig.drain();
      rig.backup(0);
      await rig.drain();
      expect([rig.missed, rig.held, without.length > 0 ? rig.unknown : 0]).toEqual([[], 0, 0]);
      compared += rig.known;
    }),
    { numRuns: seeds(300) },
  );
  process.stderr.write(`${compared} sets of changes compared\n`);
  expect(compared).toBeGreaterThan(50);
});

test('a set of blocks finds what was added, across its pages', async () => {
  const near = fc.integer({ min: -200, max: 200 }).map((sectors) => PAGE_SPAN + sectors * 2048);
  await fc.assert(
    fc.property(fc.array(fc.tuple(near, fc.nat(200_000))), near, fc.boolean(), (ranges, from, isIn) => {
      const [blocks, end] = [new BlockSet(), PAGE_SPAN + MiB];
      for (const range of ranges) blocks.add(...range);
      const has = (start: number): boolean =>
        ranges.some(
          ([offset, length]) => length > 0 && offset < start + TRACKED_BLOCK && start < offset + length,
        );
      let expected = from - (from % TRACKED_BLOCK);
      while (expected < end && has(expected) !== isIn) expected += TRACKED_BLOCK;
      expect(blocks.find(isIn, from, end)).toBe(Math.max(from, expected));
    }),
  );
});
