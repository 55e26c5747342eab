/** Memory whose address the kernel is told. */
import { cFunction, checked, ffi } from './libc';

/** What direct I/O asks of a buffer at most. */
const PAGE = 4096;
const [PROT_READ_WRITE, MAP_SHARED_POPULATE] = [0x3, 0x8001];

const mmap = cFunction<[null, number, number, number, number, number]>(
  'intptr_t mmap(void *, size_t, int, int, int, long)',
);

export interface AlignedMemory {
  readonly bytes: Uint8Array;
  /** Of `bytes[0]`; valid as long as `bytes` is referenced. */
  readonly address: number;
}

/** The address of the first byte. The garbage collector does not move what lies in an ArrayBuffer of its own. */
export const addressOf = (bytes: ArrayBufferView): number => Number(ffi().address(bytes));

/** `length` zero bytes that begin at a page boundary. */
export function alignedMemory(length: number): AlignedMemory {
  const whole = new Uint8Array(new ArrayBuffer(length + PAGE));
  const start = addressOf(whole);
  const skipped = (PAGE - (start % PAGE)) % PAGE;
  return { bytes: whole.subarray(skipped, skipped + length), address: start + skipped };
}

/** Maps a part of `fd`, shared with the kernel, for the life of the process. */
export function mapShared(fd: number, offset: number, length: number): ArrayBuffer {
  const address = mmap(null, length, PROT_READ_WRITE, MAP_SHARED_POPULATE, fd, offset);
  // On 32-bit machines a high address is a negative number, too.
  if (address > -PAGE) checked(address, 'mmap');
  return ffi().view(BigInt(address < 0 ? address >>> 0 : address), length);
}
