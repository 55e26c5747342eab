/**
 * Writes that never wait, for the data path: fs.writeSync spends about twice as long around its system call. Each returns the
 * bytes written, or a negative errno. `length` must not exceed the array.
 */
import { cFunction } from './libc';
import { withLargeOffsets } from './processor';

export const writeQuickly = cFunction<[fd: number, bytes: Uint8Array, length: number]>(
  'intptr_t write(int, void *, size_t)',
);
export const writeQuicklyAt = cFunction<[fd: number, bytes: Uint8Array, length: number, offset: number]>(
  () => `intptr_t ${withLargeOffsets('pwrite')}(int, void *, size_t, int64_t)`,
);
