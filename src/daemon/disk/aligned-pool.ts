/** Page-aligned buffers for direct I/O, in powers of two from 4 KiB on, used again and again. */
import { contiguousMemory } from '../../system/huge-pages';
import { type AlignedMemory, alignedMemory } from '../../system/memory';

const SMALLEST = 12;
/** Bytes of free buffers that are kept, of each size. */
const MOST_KEPT = 8 << 20;
/** The sizes that lie in huge pages. */
const [LEAST_CONTIGUOUS, MOST_CONTIGUOUS] = [16 << 10, 1 << 20];

class Pool {
  /** They cannot be freed, so they are always taken back, and used first. */
  private readonly contiguous = new Set<AlignedMemory>();
  private readonly freeContiguous: AlignedMemory[] = [];
  private readonly free: AlignedMemory[] = [];

  constructor(private readonly length: number) {}

  take(): AlignedMemory {
    return this.freeContiguous.pop() ?? this.free.pop() ?? this.allocate();
  }
  giveBack(memory: AlignedMemory): void {
    const { contiguous, freeContiguous, free } = this;
    (contiguous.has(memory) ? freeContiguous : free).push(memory);
    if ((freeContiguous.length + free.length) * this.length > MOST_KEPT) free.pop();
  }
  private allocate(): AlignedMemory {
    const { contiguous, length } = this;
    if (length < LEAST_CONTIGUOUS || length > MOST_CONTIGUOUS || contiguous.size * length >= MOST_KEPT)
      return alignedMemory(length);
    const memory = contiguousMemory(length);
    contiguous.add(memory);
    return memory;
  }
}

const pools: (Pool | undefined)[] = Array.from({ length: 32 }, () => undefined);
function poolOf(length: number): Pool {
  const index = Math.max(SMALLEST, 32 - Math.clz32(length - 1));
  return (pools[index] ??= new Pool(2 ** index));
}

/** At least `length` bytes of any content. */
export const takeAligned = (length: number): AlignedMemory => poolOf(length).take();

export const giveBackAligned = (memory: AlignedMemory): void => poolOf(memory.bytes.length).giveBack(memory);
