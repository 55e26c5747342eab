/**
 * A pool of buffers for the data of received writes and of reads. Clearing fresh memory and mapping its pages takes several times as long
 * as copying the data.
 */

/** Sizes are powers of two from 4 KiB to 1 MiB. */
const SMALLEST = 12;
const LARGEST = 20;
/** Bytes kept for later, of each size. */
const MOST_KEPT = 12 << 20;

const classes: Uint8Array[][] = Array.from({ length: LARGEST + 1 }, () => []);
const classOf = (length: number): number => 32 - Math.clz32(Math.max(length, 1 << SMALLEST) - 1);

/** `length` bytes of arbitrary content, to be returned with `giveBack`. */
export function pooledMemory(length: number): Uint8Array {
  const index = classOf(length);
  if (index > LARGEST) return new Uint8Array(length);
  const whole = classes[index]?.pop() ?? new Uint8Array(1 << index);
  return whole.length === length ? whole : whole.subarray(0, length);
}
/** A copy of `bytes` in memory that is to be given back. */
export function pooledCopy(bytes: Uint8Array): Uint8Array {
  const copy = pooledMemory(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Returns a buffer of `pooledMemory` or `pooledCopy` that is no longer used. */
export function giveBack(bytes: Uint8Array): void {
  const { byteLength } = bytes.buffer;
  const index = 31 - Math.clz32(byteLength);
  const kept = classes[index];
  if (kept === undefined || index < SMALLEST || byteLength !== 1 << index || bytes.byteOffset !== 0) return;
  if (kept.length * byteLength >= MOST_KEPT) return;
  kept.push(bytes.length === byteLength ? bytes : new Uint8Array(bytes.buffer));
}
