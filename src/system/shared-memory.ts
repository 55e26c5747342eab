/** Mappings, mostly of a file that several processes share. They take memory only once they are used. */
import { cFunction, checked, ffi } from './libc';

const [PROT_READ, PROT_READ_WRITE, MAP_SHARED, MAP_PRIVATE_ANONYMOUS] = [0x1, 0x3, 0x1, 0x22];
const [MADV_REMOVE, MADV_HUGEPAGE, MADV_POPULATE_READ] = [9, 14, 22];
const LAST_ERRNO = 4095;

const c = {
  mmap: cFunction<[null, number, number, number, number, number]>(
    'intptr_t mmap(void *, size_t, int, int, int, long)',
  ),
  munmap: cFunction<[number, number]>('int munmap(uintptr_t, size_t)'),
  madvise: cFunction<[number, number, number]>('int madvise(uintptr_t, size_t, int)'),
};

/** Returns the address. */
export const mapFile = (fd: number, offset: number, length: number, mode?: 'read-only'): number =>
  mapped(c.mmap(null, length, mode ? PROT_READ : PROT_READ_WRITE, MAP_SHARED, fd, offset));
/** Zeros of this process alone, of which no page has been touched. */
export const mapMemory = (length: number): number =>
  mapped(c.mmap(null, length, PROT_READ_WRITE, MAP_PRIVATE_ANONYMOUS, -1, 0));

function mapped(address: number): number {
  // On 32-bit machines a high address is a negative number, too.
  if (address >= -LAST_ERRNO) checked(address, 'mmap');
  return address < 0 ? address >>> 0 : address;
}
/** To use a view of that memory afterwards would crash the process. */
export const unmap = (address: number, length: number): void => void c.munmap(address, length);

export const viewAt = (address: number, length: number): ArrayBuffer => ffi().view(BigInt(address), length);

/** One call in place of a page fault for each 4 KiB. Does nothing before Linux 5.14. */
export const makePresent = (address: number, length: number): void =>
  void c.madvise(address, length, MADV_POPULATE_READ);

/** Does nothing where transparent huge pages are off. */
export const preferHugePages = (address: number, length: number): void =>
  void c.madvise(address, length, MADV_HUGEPAGE);

/** Gives the memory back to the system, for all processes. It reads as zeros afterwards. */
export const discard = (address: number, length: number): void =>
  void c.madvise(address, length, MADV_REMOVE);
