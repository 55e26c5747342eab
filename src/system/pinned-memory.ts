/** Memory that the kernel can write to without a page fault, and reads into it. */
import { cFunction } from './libc';
import { type AlignedMemory } from './memory';

const [MADV_DONTFORK, MADV_DOFORK] = [10, 11];

const mlock = cFunction<[number, number]>('int mlock(uintptr_t, size_t)');
const munlock = cFunction<[number, number]>('int munlock(uintptr_t, size_t)');
const madvise = cFunction<[number, number, number]>('int madvise(uintptr_t, size_t, int)');

/** read(2) into an address, for descriptors that do not block. The length, or a negative errno. */
export const readAt = cFunction<[number, number, number]>('intptr_t read(int, uintptr_t, size_t)');

/** Makes whole pages present, and keeps fork(2) from write-protecting them. Without the right to lock they are only touched. */
export function pin({ bytes, address }: AlignedMemory): void {
  madvise(address, bytes.length, MADV_DONTFORK);
  if (mlock(address, bytes.length) < 0) bytes.fill(0);
}

/** To be called before the memory is given to the garbage collector. */
export function unpin({ bytes, address }: AlignedMemory): void {
  munlock(address, bytes.length);
  madvise(address, bytes.length, MADV_DOFORK);
}
