/**
 * Many writes to different places of a file with one visit to a thread, by io_submit(2): handing a write of 4 KiB to a thread
 * costs several times as much as the write. io_uring would let a file that hangs in the page cache hold up other files. The
 * layouts are those of linux/aio_abi.h.
 */
import { cFunction, checked } from './libc';
import { addressOf } from './memory';
import { processor } from './processor';

export const MOST_SCATTERED = 128;
const IOCB_CMD_PWRITE = 1;
/** Words of struct iocb and of struct io_event. */
const [REQUEST, EVENT] = [16, 8];
const TWO_32 = 2 ** 32;
const EINTR = 4;

const call = cFunction<[number, number, number, number, number, number]>(
  'long syscall(long, uintptr_t, uintptr_t, uintptr_t, uintptr_t, uintptr_t)',
);
/** In an ArrayBuffer of their own, which does not move. */
const words = (count: number): Uint32Array => new Uint32Array(new ArrayBuffer(4 * count));

function put64(into: Uint32Array, at: number, value: number): void {
  into[at] = value % TWO_32;
  into[at + 1] = value / TWO_32;
}

export interface PlacedBytes {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** One `write` at a time. */
export class ScatteredWrites {
  private readonly requests = words(REQUEST * MOST_SCATTERED);
  private readonly pointers = words(2 * MOST_SCATTERED);
  private readonly events = words(EVENT * MOST_SCATTERED);

  /** Undefined where the kernel refuses. */
  static async open(fd: number): Promise<ScatteredWrites | undefined> {
    const context = words(2);
    const result = await call.onThread(processor().aio.io_setup, MOST_SCATTERED, addressOf(context), 0, 0, 0);
    const [low = 0, high = 0] = context;
    return result < 0 ? undefined : new ScatteredWrites(fd, high * TWO_32 + low);
  }
  private constructor(
    private readonly fd: number,
    private readonly context: number,
  ) {
    const [first, stride] = [addressOf(this.requests), processor().pointerBytes / 4];
    for (let index = 0; index < MOST_SCATTERED; index++)
      put64(this.pointers, stride * index, first + 4 * REQUEST * index);
  }

  /** Up to MOST_SCATTERED. Resolves with those that were not written whole, for whatever reason. */
  async write(writes: readonly PlacedBytes[]): Promise<readonly PlacedBytes[]> {
    const { context, requests, pointers, events } = this;
    const { io_submit, io_getevents } = processor().aio;
    writes.forEach(({ offset, bytes }, index) => {
      const at = REQUEST * index;
      requests[at] = index;
      requests[at + 4] = IOCB_CMD_PWRITE;
      requests[at + 5] = this.fd;
      put64(requests, at + 6, addressOf(bytes));
      put64(requests, at + 8, bytes.length);
      put64(requests, at + 10, offset);
    });
    const results = new Uint32Array(writes.length);
    let left = await call.onThread(io_submit, context, writes.length, addressOf(pointers), 0, 0);
    while (left > 0) {
      const count = await call.onThread(io_getevents, context, left, left, addressOf(events), 0);
      if (count === -EINTR) continue;
      left -= checked(count, 'io_getevents');
      for (let at = 0; at < EVENT * count; at += EVENT) results[events[at] ?? 0] = events[at + 4] ?? 0;
    }
    return writes.filter(({ bytes }, index) => results[index] !== bytes.length);
  }
  async close(): Promise<void> {
    await call.onThread(processor().aio.io_destroy, this.context, 0, 0, 0, 0);
  }
}
