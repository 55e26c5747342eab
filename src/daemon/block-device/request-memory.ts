/**
 * The memory that FUSE requests are read into, shared by all channels. Requests lie one behind the other and are not
 * copied. The memory is pinned: if a page fault meets a SIGKILL, the kernel fails the request with EIO, and the next
 * daemon could not have it sent again.
 */
import { type AlignedMemory, alignedMemory, pageSize } from '../../system/memory';
import { pin, unpin } from '../../system/pinned-memory';
import { type Slab, SLAB_TURN, slabPool } from '../network/receive-memory';
import { REQUEST_BUFFER, WRITE_DATA } from './fuse-codec';

const PAGE = 4096;
/** Two of the largest requests. */
const SLAB_BYTES = 2 * REQUEST_BUFFER + 2 * PAGE;
/** As many as the requests of one device need (taken-bytes.ts): others would be garbage by the megabyte. */
const MOST_SPARE = 12;
const MOST_IN_USE = 16;
/** The data of a write begin at a page boundary, as direct I/O wants them. */
const FIRST = PAGE - WRITE_DATA;

interface Stock {
  readonly spare: RequestSlab[];
  /** Of all slabs, spare or not. */
  count: number;
}

class RequestSlab implements Slab {
  users = 1;
  readonly memory: AlignedMemory = alignedMemory(SLAB_BYTES, pageSize());
  readonly bytes = Buffer.from(this.memory.bytes.buffer, this.memory.bytes.byteOffset, SLAB_BYTES);

  constructor(private readonly stock: Stock) {
    stock.count++;
    pin(this.memory);
    slabPool.lend(this);
  }
  onUnused(): void {
    const { stock } = this;
    if (stock.spare.length < MOST_SPARE) {
      stock.spare.push(this);
      return;
    }
    stock.count--;
    slabPool.forget(this);
    unpin(this.memory);
  }
}

export class RequestMemory {
  private readonly stock: Stock = { spare: [], count: 0 };
  slab = new RequestSlab(this.stock);
  /** Where the next request goes. */
  at = FIRST;

  /** Requests are to be copied: each one that hangs could keep a whole slab. */
  get isCrowded(): boolean {
    return this.stock.count - this.stock.spare.length > MOST_IN_USE;
  }
  get address(): number {
    return this.slab.memory.address + this.at;
  }
  /** Afterwards there is room for the largest request. */
  makeRoom(): void {
    const { slab } = this;
    if (slab.users > 1) {
      const isTurn = this.at >= SLAB_TURN && this.at < REQUEST_BUFFER && this.stock.spare.length > 0;
      if (this.at + REQUEST_BUFFER <= SLAB_BYTES && !isTurn) return;
      slab.users--;
      this.slab = this.stock.spare.pop() ?? new RequestSlab(this.stock);
      this.slab.users = 1;
    }
    this.at = FIRST;
  }
  /** A request of `length` bytes was read. */
  filled(length: number): void {
    this.at += Math.ceil(length / PAGE) * PAGE;
  }
}
