/** Asks the kernel whether a descriptor has news. */
import { cFunction } from './libc';

const [POLLIN, POLLPRI] = [1, 2];
const poll = cFunction<[Int32Array, number, number]>('int poll(void *, unsigned long, int)');

/** Blocks for `milliseconds` at most. */
export const isReadable = (fd: number, milliseconds: number): boolean =>
  poll(Int32Array.of(fd, POLLIN), 1, milliseconds) > 0;

/** For a mount table in /proc: whether it has changed since the last call. A failure counts as a change. */
export const hasChanged = (fd: number): boolean => poll(Int32Array.of(fd, POLLPRI), 1, 0) !== 0;
