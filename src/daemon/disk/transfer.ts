/**
 * One read or write of a real disk, through an aligned buffer of its own: the caller's needs no alignment, and is free
 * again when the disk is abandoned. A write that covers a block of the disk only in part reads that block first.
 */
import { type DiskWaiter, Errno, type ErrnoCode } from '../../engine/ports';
import { type AlignedMemory } from '../../system/memory';
import { giveBackAligned, takeAligned } from './aligned-pool';
import { type CallWaiter, type DiskCalls } from './disk-calls';

const PAGE = 4096;
/** What btrfs, a drive and dm-integrity say of a bad block. */
const UNREADABLE: readonly ErrnoCode[] = [Errno.EIO, Errno.ENODATA, Errno.EILSEQ];

export interface TransferOwner {
  readonly isDirect: boolean;
  readonly calls: DiskCalls;
  readonly isAbandoned: boolean;
  waitsForRoom(error: ErrnoCode, retry: (isGivenUp: boolean) => void): boolean;
  transferred(transfer: Transfer, error: ErrnoCode): void;
}

export class Transfer implements CallWaiter {
  /** The range, widened to the disk's alignment. */
  readonly start: number;
  readonly end: number;
  /** In the disk's queue. */
  next: Transfer | undefined;
  private memory: AlignedMemory | undefined;
  private reading = false;
  private done = 0;

  constructor(
    private readonly owner: TransferOwner,
    readonly kind: 'read' | 'write',
    readonly offset: number,
    private readonly bytes: Uint8Array,
    readonly fua: boolean,
    alignment: number,
    readonly waiter: DiskWaiter,
  ) {
    this.start = offset - (offset % alignment);
    this.end = Math.ceil((offset + bytes.length) / alignment) * alignment;
  }

  get length(): number {
    return this.end - this.start;
  }
  get isPartialWrite(): boolean {
    return this.kind === 'write' && this.length > this.bytes.length;
  }

  begin(): void {
    const memory = takeAligned(this.length);
    this.memory = memory;
    this.reading = this.kind === 'read' || this.isPartialWrite;
    if (!this.reading) memory.bytes.set(this.bytes);
    this.goOn(memory);
  }
  private goOn(memory: AlignedMemory): void {
    const { done, length, start } = this;
    if (this.reading) this.owner.calls.read(memory, done, length, start + done, this);
    else this.owner.calls.write(memory, done, length, start + done, this.fua, this);
  }
  onResult(result: number): void {
    const { memory } = this;
    if (memory === undefined) throw new Error('a transfer has completed twice');
    if (result < 0 && !this.reading && this.waitsForRoom(memory, -result)) return;
    // Nothing read: the file is shorter than it was when it was opened.
    if (result <= 0 || this.owner.isAbandoned)
      return this.finish(memory, result < 0 ? this.errorOf(-result) : Errno.EIO);
    this.done += result;
    if (this.done < this.length) return this.goOn(memory);
    const skipped = this.offset - this.start;
    if (this.kind === 'write' && this.reading) {
      memory.bytes.set(this.bytes, skipped);
      this.reading = false;
      this.done = 0;
      return this.goOn(memory);
    }
    if (this.reading) {
      const { length } = this.bytes;
      this.bytes.set(
        length === memory.bytes.length ? memory.bytes : memory.bytes.subarray(skipped, skipped + length),
      );
    }
    this.finish(memory, 0);
  }
  private waitsForRoom(memory: AlignedMemory, error: ErrnoCode): boolean {
    return this.owner.waitsForRoom(error, (isGivenUp) =>
      isGivenUp ? this.finish(memory, Errno.EIO) : this.goOn(memory),
    );
  }
  /** ENODATA of a write has the meaning of `Disk.write`. The page cache reads the rest of a page by itself. */
  private errorOf(error: ErrnoCode): ErrnoCode {
    if (this.kind === 'read' || !UNREADABLE.includes(error)) return error;
    const isPartOfPage = this.start % PAGE !== 0 || this.end % PAGE !== 0;
    if (this.reading || (isPartOfPage && !this.fua && !this.owner.isDirect)) return Errno.ENODATA;
    return error === Errno.ENODATA ? Errno.EIO : error;
  }
  private finish(memory: AlignedMemory, error: ErrnoCode): void {
    this.memory = undefined;
    giveBackAligned(memory);
    this.owner.transferred(this, error);
  }
}
