/**
 * Which blocks of one attached disk have changed since a checkpoint. It stands below the engine, so it sees resyncs, repairs
 * and discards as it sees the application. Every change is in the checkpoint's file, or in a region that the superblock names
 * (write-intent.ts). Where that cannot be kept up, tracking ends, and the next backup is a full one.
 */
import { randomBytes } from 'node:crypto';
import { errorText } from '../../../program/system-error';
import { type DiskWaiter, Errno, type Log, type TimerHandle } from '../../../engine/ports';
import { type ChangeMarker } from '../../../metadata/change-marker';
import { type InputQueue } from '../../network/input-queue';
import { BlockSet } from '../block-set';
import { type ChangeFiles, type Checkpoint, latestOfEachFile } from './change-files';
import { blocksInRegions, WriteIntent } from './write-intent';

/** Milliseconds: between two saves; that writes wait for the superblock; that a detach waits for the last save. */
const [SAVE_EVERY, STORE_PATIENCE, CLOSE_PATIENCE] = [300_000, 10_000, 2000];
const BUSY = 'the record of changes is still busy with an earlier backup';
const NO_MARKER =
  'this disk does not track changes since then: a kernel, udrbd 0.1 or another tool has had it, or it is another disk';

/** The attached disk. */
export interface MarkerPlace {
  readonly name: string;
  /** As it was attached. */
  readonly found: ChangeMarker | undefined;
  /** Bytes of the device now. */
  size(): number;
  /** Flushes what has completed, then writes the superblock. */
  store(marker: ChangeMarker | undefined, done: (isStored: boolean) => void): void;
}

type Changes = { readonly since: string; readonly blocks: BlockSet } | { readonly unknown: string };

export interface Tracking {
  readonly changes: Changes;
  /** Why the new checkpoint is not on stable storage. */
  readonly untracked?: string | undefined;
}

export interface CutOrder {
  /** Bytes of the image. */
  readonly size: number;
  /** The checkpoint that the changes are wanted since. */
  readonly since: string | undefined;
  /** The name of a new checkpoint. */
  readonly checkpoint: string | undefined;
  /** The writes from before the cut have completed. */
  readonly settled: Promise<unknown>;
}

/** From a checkpoint to the next. */
interface Interval {
  readonly file: string;
  readonly size: number;
  readonly intent: WriteIntent;
  saves: number;
}

interface Held {
  readonly offset: number;
  readonly length: number;
  readonly waiter: DiskWaiter;
  readonly submit: () => void;
}

const randomName = (): string => randomBytes(8).toString('hex');
const nameOf = (value: bigint): string => value.toString(16).padStart(16, '0');

export class ChangeTracker {
  private interval: Interval | undefined;
  /** Why there is none. */
  private problem = NO_MARKER;
  /** Changes below this byte are recorded. Beyond it are internal meta-data, and what the device has grown by. */
  private limit = 0;
  private unsaved = new BlockSet();
  private readonly session = randomName();
  /** That of the superblock. */
  private storedSession: string | undefined;
  private held: Held[] = [];
  private isStoring = false;
  private readonly afterNextStore: (() => void)[] = [];
  /** Tracking has ended, and neither the file nor the superblock says so yet. */
  private ending: Promise<void> | undefined;
  /** Bits may have been lost on their way to the file. */
  private isBroken = false;
  private cuts = 0;
  private timer: TimerHandle | undefined;
  private isClosed = false;

  /** `fileWork`: that of the minor's former tracker, which may still be saving. */
  constructor(
    private readonly place: MarkerPlace,
    private readonly files: ChangeFiles,
    private readonly queue: InputQueue,
    private readonly log: Log,
    public fileWork: Promise<unknown> = Promise.resolve(),
  ) {
    const { found } = place;
    if (found === undefined) return;
    const { size, saves } = found;
    const intent = new WriteIntent(size, blocksInRegions(found));
    const interval = (this.interval = { file: nameOf(found.file), size, saves, intent });
    this.limit = size;
    this.storedSession = nameOf(found.session);
    void this.withFiles(async () => {
      const progress = await files.read(interval);
      if (!(progress.saves >= saves)) throw new Error('a file is an old copy');
      interval.saves = progress.saves;
      if (progress.completeFor !== nameOf(found.session)) await this.save(interval, blocksInRegions(found));
    });
  }

  // --- writes, within inputs

  /** True if the change is recorded, and may go to the disk. Otherwise it is to be given to `hold`. */
  admits(offset: number, length: number): boolean {
    if (offset >= this.limit) return true;
    // Meta-data are moving to where data were. They must not wait for the superblock.
    if (this.interval !== undefined && offset >= this.place.size()) this.giveUp('the volume has shrunk');
    if (this.ending !== undefined || this.interval?.intent.announce(offset, length) === false) return false;
    this.unsaved.add(offset, Math.min(length, this.limit - offset));
    this.timer ??= this.queue.after(SAVE_EVERY, this);
    return true;
  }
  /** Before the device grows. What it has shrunk by may have been taken from the disk, and comes back with other data. */
  checkSize(): void {
    const size = this.place.size();
    if (size > 0 && size < (this.interval?.size ?? 0)) this.giveUp('the volume has shrunk');
  }
  hold(offset: number, length: number, waiter: DiskWaiter, submit: () => void): void {
    this.held.push({ offset, length, waiter, submit });
    this.store();
  }
  private release(): void {
    const { held } = this;
    this.held = [];
    for (const change of held)
      if (this.admits(change.offset, change.length)) change.submit();
      else this.held.push(change);
    if (this.held.length > 0 || this.afterNextStore.length > 0) this.store();
  }
  private store(): void {
    const { interval, place, session } = this;
    if (this.isStoring || this.isClosed || interval === undefined) return;
    this.isStoring = true;
    const { file, size, saves, intent } = interval;
    const [regions, waiting] = [intent.toStore(), this.afterNextStore.splice(0)];
    const late = this.queue.after(STORE_PATIENCE, {
      onTimer: () => this.giveUp(`the meta-data were not written within ${STORE_PATIENCE / 1000} s`),
    });
    this.storedSession = session;
    place.store(
      { file: BigInt(`0x${file}`), session: BigInt(`0x${session}`), size, saves, regions },
      (isStored) => {
        late.cancel();
        this.isStoring = false;
        if (isStored) intent.wasStored(regions);
        else this.giveUp('the meta-data could not be written');
        for (const done of waiting) done();
        this.release();
      },
    );
  }
  /** Writes go on as soon as the file or the marker is gone for good. */
  private giveUp(problem: string): void {
    const { interval, place, queue } = this;
    if (this.ending !== undefined || this.isClosed) return;
    this.problem = problem;
    this.interval = undefined;
    for (const done of this.afterNextStore.splice(0)) done();
    if (interval === undefined) return this.stopRecording();
    this.log.write('warning', `drbd ${place.name}: the next backup will be a full one: ${problem}`);
    const unmarked = new Promise<void>((resolve, reject) =>
      place.store(undefined, (isStored) => (isStored ? resolve() : reject(new Error(problem)))),
    );
    const goOn = (): void => {
      this.ending = undefined;
      this.stopRecording();
      this.release();
    };
    const refuse = (): void => {
      this.ending = undefined;
      this.unsaved = everything(interval.size);
      this.interval = { ...interval, intent: new WriteIntent(interval.size, this.unsaved) };
      for (const { waiter } of this.held.splice(0)) waiter.onDiskDone(Errno.EIO);
    };
    this.ending = Promise.any([unmarked, this.files.remove(interval)]).then(
      () => queue.input(goOn),
      () => queue.input(refuse),
    );
  }
  /** A checkpoint that is being made needs the changes since its cut. */
  private stopRecording(): void {
    if (this.cuts === 0) [this.limit, this.unsaved] = [0, new BlockSet()];
  }

  // --- the files

  /** One at a time. Resolves with undefined if it has failed, which ends the tracking. */
  private withFiles<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    const result = this.fileWork.then(work).catch(async (error: unknown) => {
      const problem = `the record of changes in ${this.files.folder} failed: ${errorText(error)}`;
      this.isBroken = true;
      await this.inInput(() => this.giveUp(problem));
      return undefined;
    });
    this.fileWork = result;
    return result;
  }
  private inInput(action: () => void): Promise<void> {
    return new Promise((resolve) => this.queue.input(() => resolve(action())));
  }
  private takeUnsaved(): BlockSet {
    const { unsaved } = this;
    this.unsaved = new BlockSet();
    return unsaved;
  }
  private async save(interval: Interval, blocks: BlockSet, completeFor?: string): Promise<void> {
    if (this.isBroken) throw new Error('it has failed before');
    await this.files.save(interval, blocks, { saves: interval.saves + 1, completeFor });
    interval.saves++;
  }
  onTimer(): void {
    const { interval } = this;
    this.timer = undefined;
    if (interval === undefined || interval.intent.isEmpty) return;
    this.timer = this.queue.after(SAVE_EVERY, this);
    if (this.cuts > 0) return;
    const [blocks, saved] = [this.takeUnsaved(), interval.intent.endPeriod()];
    void this.withFiles(async () => {
      if (this.interval !== interval) return;
      await this.save(interval, blocks);
      await this.inInput(() => {
        saved();
        this.store();
      });
    });
  }
  /** No change comes any more. Without the last save, the regions count as changed. */
  close(done: () => void): void {
    const wasClosed = this.isClosed;
    this.isClosed = true;
    this.held = [];
    this.timer?.cancel();
    for (const waiting of this.afterNextStore.splice(0)) waiting();
    if (wasClosed || this.interval === undefined) return done();
    const saved = this.withFiles(async () => {
      if (this.interval !== undefined) await this.save(this.interval, this.takeUnsaved(), this.storedSession);
    });
    const late = new Promise((resolve) => setTimeout(resolve, CLOSE_PATIENCE).unref());
    void Promise.race([saved, late]).then(() => this.queue.input(done));
  }

  // --- backups

  /** In the input that fixes the moment of a backup. */
  async cut(order: CutOrder): Promise<Tracking> {
    if (this.cuts > 0) return { changes: { unknown: BUSY }, untracked: BUSY };
    const before = this.takeUnsaved();
    if (order.checkpoint !== undefined) this.limit = Math.max(this.limit, order.size);
    this.cuts++;
    const found = await this.withFiles(() => this.changesUpTo(before, order));
    const changes = found?.changes ?? { unknown: this.problem };
    const earlier = found?.checkpoints ?? [];
    const { checkpoint: name, size, settled } = order;
    if (name !== undefined) await Promise.all([settled, this.ending]);
    const next = name === undefined ? undefined : { name, size, file: randomName() };
    const isTracked = next !== undefined && (await this.withFiles(() => this.begin(next, earlier))) === true;
    this.cuts--;
    if (this.interval === undefined && this.ending === undefined) this.stopRecording();
    return { changes, untracked: next === undefined || isTracked ? undefined : this.problem };
  }
  private async changesUpTo(before: BlockSet, { since, size }: CutOrder) {
    const { interval, files } = this;
    if (interval === undefined) return undefined;
    await this.save(interval, before);
    const { checkpoints } = await files.read(interval);
    const count = 1 + checkpoints.findIndex(({ name }) => name === since);
    const passed = checkpoints.slice(0, count);
    const first = passed.at(-1);
    if (first === undefined)
      return { checkpoints, changes: { unknown: 'this disk has no record that reaches back to it' } };
    if (size < first.size) return { checkpoints, changes: { unknown: 'the volume has shrunk' } };
    const blocks = new BlockSet();
    for (const checkpoint of latestOfEachFile(passed)) await files.addTo(blocks, checkpoint);
    const least = Math.min(...passed.map((checkpoint) => checkpoint.size));
    blocks.add(least, size - least);
    return { checkpoints, changes: { since: first.name, blocks } };
  }
  /** The store also flushes the image: what a power cut took back would change without a write. */
  private async begin(next: Checkpoint, earlier: readonly Checkpoint[]): Promise<boolean> {
    const { file, size } = next;
    if (this.isClosed) return false;
    await this.files.create(next, earlier);
    await new Promise<void>((resolve) =>
      this.queue.input(() => {
        if (this.isClosed || this.ending !== undefined) return resolve();
        this.interval = { file, size, saves: 0, intent: new WriteIntent(size, this.unsaved) };
        [this.limit, this.isBroken] = [size, false];
        this.afterNextStore.push(resolve);
        this.store();
      }),
    );
    return this.interval?.file === file && !this.isClosed;
  }
}

function everything(size: number): BlockSet {
  const blocks = new BlockSet();
  blocks.add(0, size);
  return blocks;
}
