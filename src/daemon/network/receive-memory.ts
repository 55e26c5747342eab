/**
 * Memory that sockets are read into. Large slabs come from a pool: consecutive reads lie next to each other there, so
 * that a large payload is one view, and using a slab again saves the page faults of fresh memory.
 */

import { type ReceiveWindow } from '../../engine/ports';

/** First memory of a stream: most streams never need more. */
const SMALL = 64 * 1024;
/** Two packets or requests of 1 MiB with their headers, so that hardly anything is to be moved. */
const LARGE = 2 * 1024 * 1024 + 8192;
/** While packets are small, a slab is left after so many bytes: two that take turns stay in the processor's cache. */
export const SLAB_TURN = 256 * 1024;
/** Free slabs that are kept: eight requests of 1 MiB need that many, and others would be garbage by the megabyte. */
const MOST_SPARE = 10;
/** Bytes of large slabs in use at which a pool is crowded: hundreds of streams cannot each keep 2 MiB. */
const CROWDED = 32 * 1024 * 1024;
/** The slabs of a crowded pool: each fits a payload of a power of two, and the next header. */
const SIZES = [128, 256, 512, 1024].map((kib) => kib * 1024 + 8192).concat(LARGE);

export interface Slab {
  readonly bytes: Buffer;
  /** Its stream, and everybody who holds a view of it. */
  users: number;
  /** Of a slab that is only lent to the pool: it goes back to its owner. */
  onUnused?(): void;
}

const newSlab = (size: number): Slab => ({ bytes: Buffer.allocUnsafeSlow(size), users: 1 });

const slabSize = (wanted: number): number => (wanted <= SMALL ? SMALL : Math.max(wanted, LARGE));

/** Slabs whose users are counted. */
export class SlabPool {
  /** By size. */
  private readonly spare = new Map<number, Slab[]>(SIZES.map((size) => [size, []]));
  private largeBytes = 0;
  private readonly used = new Map<ArrayBufferLike, Slab>();
  /** That was looked for last. */
  private last: Slab | undefined;

  get isCrowded(): boolean {
    return this.largeBytes >= CROWDED;
  }
  /** A slab of `wanted` bytes or more, with one user. */
  take(wanted: number): Slab {
    const fitting = this.isCrowded && wanted > SMALL ? SIZES.find((one) => one >= wanted) : undefined;
    const size = fitting ?? slabSize(wanted);
    const slab = this.spare.get(size)?.pop() ?? newSlab(size);
    if (size > SMALL) this.largeBytes += size;
    slab.users = 1;
    this.used.set(slab.bytes.buffer, slab);
    return slab;
  }
  /** Users of another's slab are counted here, too, until `forget`. */
  lend(slab: Slab): void {
    this.used.set(slab.bytes.buffer, slab);
  }
  /** The slab that `bytes` is a view of has one user more; undefined if it is none of ours. */
  hold({ buffer }: { readonly buffer: ArrayBufferLike }): Slab | undefined {
    if (this.last?.bytes.buffer !== buffer) this.last = this.used.get(buffer);
    const slab = this.last;
    if (slab !== undefined) slab.users++;
    return slab;
  }
  /** Others may keep views of it for ever. False: it was not counted any more. */
  forget(slab: Slab): boolean {
    const wasUsed = this.used.delete(slab.bytes.buffer);
    if (wasUsed && slab.onUnused === undefined && slab.bytes.length > SMALL)
      this.largeBytes -= slab.bytes.length;
    this.last = undefined;
    return wasUsed;
  }
  release(slab: Slab): void {
    if (--slab.users > 0) return;
    if (slab.onUnused !== undefined) return slab.onUnused();
    const spare = this.forget(slab) ? this.spare.get(slab.bytes.length) : undefined;
    if (spare !== undefined && spare.length < MOST_SPARE) spare.push(slab);
  }
}

/** Of the daemon. */
export const slabPool = new SlabPool();

/** Where one stream reads into. */
export class ReceiveMemory {
  private slab: Slab;
  private at = 0;
  /** The last read filled all there was. */
  private full = false;

  /** Without a pool nobody but the receiver's window may keep views of what was received. */
  constructor(private readonly pool: SlabPool | undefined) {
    this.slab = this.newSlab(SMALL);
  }
  private newSlab(size: number): Slab {
    return this.pool?.take(size) ?? newSlab(slabSize(size));
  }

  /** Where the next bytes go. */
  space(): Uint8Array {
    const { bytes } = this.slab;
    return this.at === 0
      ? bytes
      : new Uint8Array(bytes.buffer, bytes.byteOffset + this.at, bytes.length - this.at);
  }
  /** So many bytes were put there. */
  filled(length: number): Uint8Array {
    const from = this.at;
    this.at += length;
    this.full = this.at === this.slab.bytes.length;
    const { buffer, byteOffset } = this.slab.bytes;
    return new Uint8Array(buffer, byteOffset + from, length);
  }
  /** The receiver has seen them: makes room for the next ones. */
  makeRoom(window: ReceiveWindow | undefined): void {
    const kept = window?.kept ?? Infinity;
    if (window === undefined || kept > this.at) {
      // Who has no window may keep anything.
      if (!this.full) return;
      this.pool?.forget(this.slab);
      this.change(this.newSlab(SMALL), 0);
      return;
    }
    const { missing } = window;
    // The stream may fall idle now, and its memory can be changed only after a read.
    if (this.pool?.isCrowded === true && this.slab.bytes.length > SMALL && kept + missing <= SMALL / 2)
      return this.moveToNew(window, kept, SMALL);
    if (kept === 0 && this.slab.users === 1 && !this.full) {
      this.at = 0;
      return;
    }
    const least = Math.max(missing, SMALL / 2);
    if (this.slab.bytes.length - this.at < least) this.move(window, kept, kept + least);
    else if (this.at >= SLAB_TURN && kept + missing <= SMALL / 2 && this.slab.users > 1)
      this.move(window, kept, kept + least);
  }
  private move(window: ReceiveWindow, kept: number, size: number): void {
    const { slab, at } = this;
    const small = slab.bytes.length <= SMALL;
    const mayGrow = this.pool?.isCrowded !== true;
    if (slab.users > 1 || slab.bytes.length < size || (small && this.full && mayGrow))
      return this.moveToNew(
        window,
        kept,
        mayGrow && (this.full || slab.users > 1) ? Math.max(size, LARGE) : size,
      );
    slab.bytes.copyWithin(0, at - kept, at);
    this.at = kept;
    this.full = false;
    window.moveTo(slab.bytes.subarray(0, kept));
  }
  private moveToNew(window: ReceiveWindow, kept: number, size: number): void {
    const next = this.newSlab(size);
    this.slab.bytes.copy(next.bytes, 0, this.at - kept, this.at);
    this.change(next, kept);
    window.moveTo(next.bytes.subarray(0, kept));
  }
  private change(slab: Slab, at: number): void {
    this.pool?.release(this.slab);
    this.slab = slab;
    this.at = at;
    this.full = false;
  }
  /** The stream is over. */
  close(): void {
    this.change(NOTHING, 0);
  }
}
const NOTHING: Slab = { bytes: Buffer.alloc(0), users: 1 };
