/** Starting a program without fork(2), and what a process asks of the kernel for itself. */
import fs from 'node:fs';
import { closeOnExec, programArguments } from './descriptors';
import { cFunction, checked } from './libc';

const [PR_SET_IO_FLUSHER, PR_GET_IO_FLUSHER] = [57, 58];
const MLOCK_ONFAULT = 1;
const WNOHANG = 1;
const [CAPABILITY_VERSION_3, CAP_SYS_ADMIN] = [0x20080522, 1 << 21];

const c = {
  spawn: cFunction<[Int32Array, string, null, null, ArrayBufferView, ArrayBufferView]>(
    'int posix_spawn(void *, const char *, void *, void *, void *, void *)',
  ),
  prctl: cFunction<[number, number, number, number, number]>('int prctl(int, long, long, long, long)'),
  mlock2: cFunction<[bigint, number, number]>('int mlock2(uintptr_t, size_t, unsigned int)'),
  capget: cFunction<[Uint32Array, Uint32Array]>('int capget(void *, void *)'),
  capset: cFunction<[Uint32Array, Uint32Array]>('int capset(void *, void *)'),
  setsid: cFunction<[]>('int setsid()'),
  waitpid: cFunction<[number, null, number]>('int waitpid(int, void *, int)'),
};

export const yieldProcessor = cFunction<[]>('int sched_yield()');

/** Node's own way copies the address space, which is unsafe while direct I/O is in flight. The program gets standard I/O and `kept`. */
export function startProgram(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  kept: readonly number[],
): number {
  const [program = ''] = argv;
  const pid = new Int32Array(1);
  const fds = [0, 1, 2, ...kept];
  closeOnExec(fds, false);
  const errno = c.spawn(pid, program, null, null, ...programArguments(argv, env));
  closeOnExec(fds, true);
  checked(-errno, 'posix_spawn', program);
  return pid[0] ?? 0;
}

/** Collects a child that Node does not know of. False while it runs. */
export const reap = (pid: number): boolean => c.waitpid(pid, null, WNOHANG) !== 0;
/** For a process in which Node starts no child. */
export function reapAll(): void {
  while (c.waitpid(-1, null, WNOHANG) > 0);
}

/** Signals of a terminal no longer reach this process. */
export const leaveSession = (): void => void c.setsid();

/** An I/O flusher never waits for write-back to get memory. The flag is a thread's; new threads and programs inherit it. */
export const isIoFlusher = (): boolean => c.prctl(PR_GET_IO_FLUSHER, 0, 0, 0, 0) === 1;
/** False without CAP_SYS_RESOURCE, or before Linux 5.6. */
export const setIoFlusher = (isSet: boolean): boolean =>
  c.prctl(PR_SET_IO_FLUSHER, Number(isSet), 0, 0, 0) === 0;

/** Pages of the program and its libraries stay in memory from their first use on. False if some may not. */
export function lockProgramPages(): boolean {
  const mappings = fs
    .readFileSync('/proc/self/maps', 'latin1')
    .matchAll(/^(\w+)-(\w+) r-.p \w+ \S+ \d+ +\//gm);
  try {
    return [...mappings].every(([, from = '', end = '']) => {
      const [start, stop] = [BigInt(`0x${from}`), BigInt(`0x${end}`)];
      return c.mlock2(start, Number(stop - start), MLOCK_ONFAULT) === 0;
    });
  } catch {
    // The C library is too old for mlock2.
    return false;
  }
}

/** Runs `action` while this thread does not have CAP_SYS_ADMIN in effect. */
export function withoutAdminCapability(action: () => void): void {
  const header = Uint32Array.of(CAPABILITY_VERSION_3, 0);
  const sets = new Uint32Array(6);
  checked(c.capget(header, sets), 'capget');
  const lesser = sets.map((bits, index) => (index === 0 ? bits & ~CAP_SYS_ADMIN : bits));
  checked(c.capset(header, lesser), 'capset');
  try {
    action();
  } finally {
    checked(c.capset(header, sets), 'capset');
  }
}
