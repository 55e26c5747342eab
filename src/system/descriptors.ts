/** Descriptors that outlive their owner: copies, files in memory, and execve(2). */
import fs from 'node:fs';
import { cFunction, checked, ffi } from './libc';

const [F_SETFD, F_DUPFD_CLOEXEC, FD_CLOEXEC] = [2, 1030, 1];
const [MFD_CLOEXEC, O_CLOEXEC] = [1, 0x80000];
/** Milliseconds. */
const EXECVE_PATIENCE = 2_000;

const fcntl = cFunction<[number, number, number]>('int fcntl(int, int, long)');
const memfdCreate = cFunction<[string, number]>('int memfd_create(const char *, unsigned int)');
const pipe2 = cFunction<[Int32Array, number]>('int pipe2(void *, int)');
const execve = cFunction<[string, ArrayBufferView, ArrayBufferView]>(
  'int execve(const char *, void *, void *)',
);

export const duplicate = (fd: number): number => checked(fcntl(fd, F_DUPFD_CLOEXEC, 3), 'dup');

/** Node gives its children sockets instead, which they cannot open as /dev/stdin. */
export function openPipe(): { readonly reading: number; readonly writing: number } {
  const fds = new Int32Array(2);
  checked(pipe2(fds, O_CLOEXEC), 'pipe');
  return { reading: fds[0] ?? -1, writing: fds[1] ?? -1 };
}

export function closeOnExec(fds: readonly number[], closes: boolean): void {
  for (const fd of fds) fcntl(fd, F_SETFD, closes ? FD_CLOEXEC : 0);
}

/** A file without a name that is on no disk. */
export function memoryFile(text: string): number {
  const fd = checked(memfdCreate('udrbd', MFD_CLOEXEC), 'memfd_create');
  fs.writeFileSync(fd, text);
  return fd;
}
/** Leaves the position alone, which other processes share. */
export function readMemoryFile(fd: number): string {
  const bytes = Buffer.alloc(fs.fstatSync(fd).size);
  return bytes.toString('utf8', 0, fs.readSync(fd, bytes, 0, bytes.length, 0));
}

/** Pointers, sizes and longs as this processor has them. */
export const machineWords = (values: readonly (number | bigint)[]): BigUint64Array | Uint32Array =>
  ffi().sizeof('void *') === 8 ? BigUint64Array.from(values, BigInt) : Uint32Array.from(values, Number);

/** An array of C strings. It ends with a null pointer, and its memory holds the strings, too. */
function stringArray(strings: readonly string[]): Buffer {
  const pointerBytes = machineWords([0]).byteLength * (strings.length + 1);
  const texts = strings.map((text) => Buffer.from(`${text}\0`));
  const all = Buffer.alloc(texts.reduce((sum, { length }) => sum + length, pointerBytes));
  let at = pointerBytes;
  const pointers = texts.map((text) => {
    at += text.copy(all, at);
    return ffi().address(all) + BigInt(at - text.length);
  });
  all.set(new Uint8Array(machineWords(pointers).buffer));
  return all;
}

/** `argv` and `envp`, as execve(2) takes them. */
export function programArguments(argv: readonly string[], env: NodeJS.ProcessEnv): [Buffer, Buffer] {
  const variables = Object.entries(env).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}=${value}`,
  );
  return [stringArray(argv), stringArray(variables)];
}

/**
 * As `replaceProgram`, but from another thread: the process keeps its id, and for the kernel its main thread has died.
 * The event loop stands still meanwhile, unless the call fails.
 */
export async function replaceProgramFromThread(
  ...[argv, env, kept]: Parameters<typeof replaceProgram>
): Promise<void> {
  const [program = ''] = argv;
  const fds = [0, 1, 2, ...kept];
  closeOnExec(fds, false);
  const call = execve.onThread(program, ...programArguments(argv, env));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, EXECVE_PATIENCE);
  const result = await call;
  closeOnExec(fds, true);
  checked(result, 'execve', program);
}

/** Makes this process another program, with standard input and output and `kept`. Comes back only by throwing. */
export function replaceProgram(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  kept: readonly number[],
): void {
  const [program = ''] = argv;
  const fds = [0, 1, 2, ...kept];
  closeOnExec(fds, false);
  const result = execve(program, ...programArguments(argv, env));
  closeOnExec(fds, true);
  checked(result, 'execve', program);
}
