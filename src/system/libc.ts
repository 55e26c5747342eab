/**
 * Functions of the C library that Node lacks, through the FFI package koffi. koffi is loaded by the first call, so a
 * command that makes none starts as fast as without it. As in the kernel, a failure is a negative errno.
 */
import type * as Koffi from 'koffi';
import { processor } from './processor';

/** A typed array is passed as a pointer to its memory, a bigint as an address or a 64-bit value. */
export type CArgument = number | bigint | string | ArrayBufferView | null;

export interface CFunction<Arguments extends readonly CArgument[]> {
  /** Calls the function on the event loop: only for calls that never wait. */
  (...args: Arguments): number;
  /** Calls the function on a thread of Node's pool. Never rejects for an errno. */
  onThread(...args: Arguments): Promise<number>;
}

/** koffi throws when more calls than this wait for a thread; its default is 256. */
const MOST_WAITING_CALLS = 4096;

/** Arguments of calls on threads: the garbage collector must leave their memory alone. */
const inUse = new Set<readonly CArgument[]>();

let loaded: { readonly koffi: typeof Koffi; readonly library: Koffi.LibraryHandle } | undefined;

function requireKoffi(): typeof Koffi {
  try {
    return require('koffi') as typeof Koffi;
  } catch (cause) {
    const platform = `${process.platform}-${process.arch}`;
    const advice = `If udrbd was packed on another processor, pack it on this one, or install @koromix/koffi-${platform} beside it, in the version that dist/licenses.txt names.`;
    throw new Error(
      `Cannot load koffi's library for ${platform}, which udrbd needs for system calls. ${advice}`,
      { cause },
    );
  }
}

function load(): NonNullable<typeof loaded> {
  if (loaded !== undefined) return loaded;
  // Refuses an unknown processor before any call is made.
  processor();
  const koffi = requireKoffi();
  if (koffi.config().max_async_calls !== MOST_WAITING_CALLS)
    koffi.config({ max_async_calls: MOST_WAITING_CALLS });
  // The symbols of the process itself: glibc and musl name their files differently.
  loaded = { koffi, library: koffi.load(null) };
  return loaded;
}

/** For the other files of this module. */
export const ffi = (): typeof Koffi => load().koffi;

/**
 * Declares a function that returns an integer, and -1 with errno when it fails: `int flock(int, int)`. A prototype that
 * depends on the processor is given as a function.
 */
export function cFunction<Arguments extends readonly CArgument[]>(
  prototype: string | (() => string),
): CFunction<Arguments> {
  let found: ReturnType<Koffi.LibraryHandle['func']> | undefined;
  const find = (): NonNullable<typeof found> =>
    (found ??= load().library.func(typeof prototype === 'string' ? prototype : prototype()));
  const resultOf = (value: unknown): number => (value === -1 ? -ffi().errno() : Number(value));
  const call = (...args: Arguments): number => resultOf(find()(...args));
  call.onThread = (...args: Arguments): Promise<number> =>
    new Promise((resolve, reject) => {
      // errno is the thread's only until this callback returns.
      find().async(...args, (error: Error | null, value: unknown) => {
        inUse.delete(args);
        if (error === null) resolve(resultOf(value));
        else reject(error);
      });
      inUse.add(args);
    });
  return call;
}

/** An error as Node's own calls throw it, with `code`, a negative `errno` and `syscall`. */
export function systemError(result: number, syscall: string, path?: string): NodeJS.ErrnoException {
  const names = Object.entries(ffi().os.errno);
  const code = names.find(([, value]) => value === -result)?.[0] ?? `errno ${-result}`;
  const message = `${code}: ${syscall}${path === undefined ? '' : ` '${path}'`} failed`;
  return Object.assign(new Error(message), { code, errno: result, syscall, ...(path && { path }) });
}

/** The result of a call, unless it is an errno: that is thrown. */
export function checked(result: number, syscall: string, path?: string): number {
  if (result < 0) throw systemError(result, syscall, path);
  return result;
}
