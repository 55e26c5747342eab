/** Starts programs, waits for their end and collects what they say. Loading execa would take longer than most of them do. */
import { type ChildProcess, spawn, spawnSync, type SpawnOptions } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';

export interface Ended {
  /** 128 after a signal. */
  readonly exitCode: number;
  readonly signal?: NodeJS.Signals | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

/** `fds` become its descriptors from 3 on. Rejects only if it cannot be started, or `options.signal` aborts it. */
export function runToEnd(
  [program = '', ...words]: readonly string[],
  options: SpawnOptions,
  fds: readonly number[] = [],
): Promise<Ended> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, words, { ...options, stdio: ['ignore', 'pipe', 'pipe', ...fds] });
    let [stdout, stderr] = ['', ''];
    child.stdout?.setEncoding('utf8').on('data', (text: string) => (stdout += text));
    child.stderr?.setEncoding('utf8').on('data', (text: string) => (stderr += text));
    child.on('error', reject);
    child.on('close', (code, signal) =>
      resolve({ exitCode: code ?? 128, stdout, stderr, ...(signal && { signal }) }),
    );
  });
}

/** Blocks meanwhile. `error`: it could not be started, or has exceeded `timeout` or `maxBuffer`. */
export function runNow(
  [program = '', ...words]: readonly string[],
  options: SpawnOptions & { readonly encoding?: BufferEncoding; readonly maxBuffer?: number } = {},
): Ended & { readonly error: Error | undefined } {
  const all = { encoding: 'utf8', maxBuffer: 1 << 26, ...options } as const;
  const { status, signal, stdout, stderr, error } = spawnSync(program, words, {
    stdio: ['ignore', 'pipe', 'pipe'],
    ...all,
  });
  return {
    exitCode: status ?? 128,
    signal: signal ?? undefined,
    stdout: stdout ?? '',
    stderr: stderr ?? '',
    error,
  };
}

/** One of the three is set. `error`: it could not be started. */
export interface Exit {
  readonly code?: number;
  readonly signal?: NodeJS.Signals;
  readonly error?: Error;
}
/** `ended` never rejects, and does not wait for the end of the output. */
export type Started = ChildProcess & { readonly ended: Promise<Exit> };

export function startProgram([program = '', ...words]: readonly string[], options: SpawnOptions): Started {
  const child = spawn(program, words, options);
  // A program that does not read its input says why by its exit code.
  child.stdin?.on('error', () => undefined);
  const ended = new Promise<Exit>((resolve) => {
    child.on('error', (error) => resolve({ error }));
    child.on('exit', (code, signal) => resolve(signal === null ? { code: code ?? 0 } : { signal }));
  });
  return Object.assign(child, { ended });
}

/** Highest descriptor this process has inherited or opened. */
function highestDescriptor(): number {
  try {
    return Math.max(2, ...fs.readdirSync('/proc/self/fd').map(Number));
  } catch {
    return 2;
  }
}

/** In a session of its own with no descriptor of ours: neither a pipe that somebody waits on nor a script's lock lives on in it. */
export function startDetached(command: readonly string[], logFile: string, env = process.env): Promise<Exit> {
  const log = fs.openSync(logFile, 'a', 0o600);
  const others = Array<'ignore'>(highestDescriptor() - 2).fill('ignore');
  const stdio = ['ignore' as const, log, log, ...others];
  try {
    const child = startProgram(command, { cwd: '/', detached: true, stdio, env });
    child.unref();
    return child.ended;
  } finally {
    fs.closeSync(log);
  }
}

export const shellStatus = ({ code = 1, signal }: Exit): number =>
  signal === undefined ? code : 128 + os.constants.signals[signal];

/** How a program has failed; undefined if it has succeeded. */
export async function exitOf(child: Started): Promise<string | undefined> {
  const { code, signal, error } = await child.ended;
  if (error !== undefined) return `could not be started (${error.message})`;
  return code === 0 ? undefined : signal === undefined ? `exited with ${code}` : `was ended by ${signal}`;
}

/** As `exitOf`, but in the program's own words if it has written any to its standard error. */
export async function failureOf(child: Started, name: string): Promise<string | undefined> {
  let stderr = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  const [problem] = await Promise.all([
    exitOf(child),
    new Promise((resolve) => child.once('close', resolve)),
  ]);
  return problem && (stderr.trim() || `${name} ${problem}`);
}
