/** Page-aligned buffers for direct I/O, in powers of two from 4 KiB on, used again and again. */
import { type AlignedMemory, alignedMemory } from '../../system/memory';

const SMALLEST = 12;
/** Bytes of free buffers that are kept, of each size. */
const MOST_KEPT = 8 << 20;

const free: AlignedMemory[][] = Array.from({ length: 32 }, () => []);
const classOf = (length: number): number => Math.max(SMALLEST, 32 - Math.clz32(length - 1));

/** At least `length` bytes of any content. */
export function takeAligned(length: number): AlignedMemory {
  const index = classOf(length);
  return free[index]?.pop() ?? alignedMemory(2 ** index);
}

export function giveBackAligned(memory: AlignedMemory): void {
  const { length } = memory.bytes;
  const kept = free[classOf(length)];
  if (kept !== undefined && (kept.length + 1) * length <= MOST_KEPT) kept.push(memory);
}
