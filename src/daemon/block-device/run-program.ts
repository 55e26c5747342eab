/**
 * Runs a program of the system. What waits for I/O on one of our own devices has to be a process of its own: a thread
 * of ours that waited would keep a killed daemon from ending.
 */
import fs from 'node:fs';
import path from 'node:path';
import { runToEnd } from '../../program/run-to-end';

const DIRECTORIES = ['/usr/sbin', '/usr/bin', '/sbin', '/bin'];
export const PROGRAM_ENVIRONMENT = { PATH: DIRECTORIES.join(':'), LC_ALL: 'C' };
/** Milliseconds after which a program is given up. */
const PATIENCE = 20_000;

const known = new Map<string, string>();

/** Full path, or undefined if this machine does not have it. What has been found once is not looked for again. */
export function findProgram(name: string): string | undefined {
  const file =
    known.get(name) ??
    DIRECTORIES.map((directory) => path.join(directory, name)).find((candidate) => fs.existsSync(candidate));
  if (file !== undefined) known.set(name, file);
  return file;
}

/** What the program printed. `fds` become its descriptors from 3 on. Rejects with what it complained about. */
export async function runProgram(
  name: string,
  args: readonly string[],
  ...fds: readonly number[]
): Promise<string> {
  const program = findProgram(name);
  if (program === undefined) throw new Error(`${name} is not installed`);
  const options = { env: PROGRAM_ENVIRONMENT, timeout: PATIENCE };
  const { exitCode, signal, stdout, stderr } = await runToEnd([program, ...args], options, fds);
  if (exitCode === 0) return stdout;
  throw new Error(`${name}: ${stderr.trim() || `ended with ${signal ?? `exit code ${exitCode}`}`}`);
}
