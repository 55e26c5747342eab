/** Runs a program to its end and collects what it says. Loading execa would take longer than most of these programs do. */
import { spawn, type SpawnOptions } from 'node:child_process';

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
