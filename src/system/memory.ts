/** Memory whose address the kernel is told. */
import { ffi } from './libc';

/** What direct I/O asks of a buffer at most. */
const PAGE = 4096;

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
