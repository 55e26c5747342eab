/**
 * The memory that FUSE requests are read into, shared by all channels. Requests lie one behind the other and none is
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
/** The data of a write begin at a page boundary, as direct I/O wants them. */
const FIRST = PAGE - WRITE_DATA;

class RequestSlab implements Slab {
  users = 1;
  readonly memory: AlignedMemory = alignedMemory(SLAB_BYTES, pageSize());
  readonly bytes = Buffer.from(this.memory.bytes.buffer, this.memory.bytes.byteOffset, SLAB_BYTES);

  constructor(private readonly spare: RequestSlab[]) {
    pin(this.memory);
    slabPool.lend(this);
  }
  onUnused(): void {
    if (this.spare.length < MOST_SPARE) {
      this.spare.push(this);
      return;
    }
    slabPool.forget(this);
    unpin(this.memory);
  }
}

export class RequestMemory {
  private readonly spare: RequestSlab[] = [];
  slab = new RequestSlab(this.spare);
  /** Where the next request goes. */
  at = FIRST;

  get address(): number {
    return this.slab.memory.address + this.at;
  }
  /** Afterwards there is room for the largest request. */
  makeRoom(): void {
    const { slab } = this;
    if (slab.users > 1) {
      const isTurn = this.at >= SLAB_TURN && this.at < REQUEST_BUFFER && this.spare.length > 0;
      if (this.at + REQUEST_BUFFER <= SLAB_BYTES && !isTurn) return;
      slab.users--;
      this.slab = this.spare.pop() ?? new RequestSlab(this.spare);
      this.slab.users = 1;
    }
    this.at = FIRST;
  }
  /** A request of `length` bytes was read. */
  filled(length: number): void {
    this.at += Math.ceil(length / PAGE) * PAGE;
  }
}
