/** Memory whose address the kernel is told. */
import { cFunction, ffi } from './libc';

/** What direct I/O asks of a buffer at most. */
const DIRECT_IO = 4096;

/** 4 to 64 KiB: on arm64 and ppc64 it depends on how the kernel was built. */
export const pageSize = cFunction<[]>('int getpagesize()');

export interface AlignedMemory {
  readonly bytes: Uint8Array;
  /** Of `bytes[0]`; valid as long as `bytes` is referenced. */
  readonly address: number;
}

/** The address of the first byte. The garbage collector does not move what lies in an ArrayBuffer of its own. */
export const addressOf = (bytes: ArrayBufferView): number => Number(ffi().address(bytes));

/** `length` zero bytes that begin at a multiple of `unit`, and share their last unit with nothing else. */
export function alignedMemory(length: number, unit = DIRECT_IO): AlignedMemory {
  const whole = new Uint8Array(new ArrayBuffer((Math.ceil(length / unit) + 1) * unit));
  const start = addressOf(whole);
  const skipped = (unit - (start % unit)) % unit;
  return { bytes: whole.subarray(skipped, skipped + length), address: start + skipped };
}
