/**
 * Keeps one disk as it was at the moment of `cut`: with every change that had been submitted by then, and none that came
 * later. That is a state which a power cut could have left, because the engine submits a write only when those that it
 * depends on have completed. A later change waits until the chunks that it touches are saved.
 */
import { type DiskWaiter, type ErrnoCode } from '../../engine/ports';
import { type InputQueue } from '../network/input-queue';
import { type BackupDisk, type Detour } from './backup-disk';
import { DISK_GONE } from './obstacles';
import { CHUNK, chunkStart, OldChunks } from './old-chunks';
import { type Scratch } from './scratch';

/** Bytes that are copied at once. */
const LONGEST_COPY = 1 << 20;

interface Change {
  /** Of whole chunks within the image; `at` moves on as they are saved. */
  at: number;
  readonly end: number;
  /** Leaves zeros, so holes need no copy. */
  readonly clears: boolean;
  readonly since: number;
  readonly submit: (waiter: DiskWaiter) => void;
  readonly waiter: DiskWaiter;
}

export class CopyBeforeWrite implements Detour {
  readonly old: OldChunks;
  /** So far. */
  changes = 0;
  private phase: 'before' | 'after' | 'ended' = 'before';
  /** From before the cut, and not completed. */
  private readonly earlier = new Set<Change>();
  /** Oldest first. */
  private readonly held = new Set<Change>();
  /** The chunks that are being read, each with those who wait for it. */
  private readonly copying = new Map<number, Change[]>();
  private readonly awaitEarlier: Change[] = [];
  private readonly awaitRoom: Change[] = [];

  /** `fail` has to lead to `end`. */
  constructor(
    readonly disk: BackupDisk,
    size: number,
    scratch: Scratch,
    private readonly queue: InputQueue,
    readonly fail: (reason: string) => void,
  ) {
    const onRoom = (): void => {
      if (this.awaitRoom.length > 0) queue.input(() => this.useRoom());
    };
    this.old = new OldChunks(size, scratch, { onRoom, fail });
    disk.divert(this);
  }

  /** No request from before this object may be in flight any more. */
  cut(): void {
    if (this.phase === 'before') this.phase = 'after';
  }
  /** The image can be read. */
  get isReady(): boolean {
    return this.phase === 'after' && this.earlier.size === 0;
  }
  /** Milliseconds for which the oldest change has been held back. */
  get longestWait(): number {
    for (const { since } of this.held) return this.queue.now() - since;
    return 0;
  }
  /** Within an input. All that was held back goes to the disk. */
  end(): void {
    if (this.phase === 'ended') return;
    this.phase = 'ended';
    this.disk.divert(undefined);
    for (const change of [...this.held]) this.letGo(change);
  }
  onDiskGone(): void {
    this.held.clear();
    this.end();
    this.fail(DISK_GONE);
  }

  write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void {
    this.take(offset, from.length, false, waiter, (done) => this.disk.below.write(offset, from, fua, done));
  }
  discard(offset: number, length: number, waiter: DiskWaiter): void {
    this.take(offset, length, true, waiter, (done) => this.disk.below.discard(offset, length, done));
  }
  zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void {
    this.take(offset, length, true, waiter, (done) =>
      this.disk.below.zeroOut(offset, length, mayUnmap, done),
    );
  }

  private take(
    offset: number,
    length: number,
    clears: boolean,
    waiter: DiskWaiter,
    submit: Change['submit'],
  ): void {
    // Internal meta-data, or what the device has grown by.
    if (offset >= this.old.size) return submit(waiter);
    const end = Math.min(this.old.size, chunkStart(offset + length + CHUNK - 1));
    const change = { at: chunkStart(offset), end, clears, since: this.queue.now(), submit, waiter };
    this.changes++;
    if (this.phase === 'before') {
      this.earlier.add(change);
      submit({ onDiskDone: (error) => this.earlierDone(change, error) });
    } else {
      this.held.add(change);
      this.advance(change);
    }
  }
  private earlierDone(change: Change, error: ErrnoCode): void {
    this.earlier.delete(change);
    if (error !== 0) this.fail(`a write to the disk failed (errno ${error})`);
    for (const waiting of this.awaitEarlier.splice(0)) this.advance(waiting);
    change.waiter.onDiskDone(error);
  }
  private useRoom(): void {
    while (this.old.hasRoom) {
      const change = this.awaitRoom.shift();
      if (change === undefined) return;
      this.advance(change);
    }
  }
  private letGo(change: Change): void {
    this.held.delete(change);
    change.submit(change.waiter);
  }

  /** `isData`: it is known that no hole begins at `change.at`. */
  private advance(change: Change, isData = !change.clears): void {
    const { old } = this;
    if (!this.held.has(change)) return;
    change.at = old.find(false, Math.max(change.at, old.passed), change.end);
    if (change.at >= change.end) return this.letGo(change);
    const waiting = this.waitingListFor(change);
    if (waiting !== undefined) waiting.push(change);
    else if (isData) this.copy(change);
    else
      this.disk.seekForBackup(change.at, 'data', (found) => {
        change.at = found >= change.end ? change.end : Math.max(change.at, chunkStart(found));
        this.advance(change, true);
      });
  }
  private waitingListFor(change: Change): Change[] | undefined {
    for (const { at, end } of this.earlier) if (at < change.end && change.at < end) return this.awaitEarlier;
    return this.copying.get(change.at) ?? (this.old.hasRoom ? undefined : this.awaitRoom);
  }
  private copy(change: Change): void {
    const { old, copying } = this;
    const { at } = change;
    const limit = old.find(true, at, Math.min(change.end, at + LONGEST_COPY));
    const waiting = [change];
    let end = at;
    for (; end < limit && !copying.has(end); end += CHUNK) copying.set(end, waiting);
    const bytes = old.reserve(Math.min(end, limit) - at);
    this.disk.readForBackup(at, bytes, (error) => {
      for (let start = at; start < end; start += CHUNK) copying.delete(start);
      if (this.phase === 'ended') return old.release(bytes);
      if (error !== 0) {
        this.fail(`the disk cannot be read at byte ${at} (errno ${error})`);
        return old.release(bytes);
      }
      old.save(at, bytes);
      for (const each of waiting) this.advance(each);
    });
  }
}
