/**
 * What a daemon leaves to the program that it becomes at a reload. The process stays the same, so that service managers
 * and containers notice nothing; descriptors stay open across execve(2), and a file in memory tells what they are.
 */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { type KeptControl } from '../../control/channel/server';
import { closeOnExec, memoryFile, readMemoryFile, reap, replaceProgram } from '../../system/descriptors';
import { type KeptExports } from '../exports/device-exports';
import { RECORD_FORMAT, type ResourceRecord } from './resource-record';

const VARIABLE = 'UDRBD_INHERITANCE';
/** Milliseconds. */
const TRIAL_PATIENCE = 30_000;
/** What only one daemon at a time can have. */
const NOT_ON_TRIAL = ['NBD_LISTEN', 'METRICS', 'MODULE_PARAMETERS', 'DEBUG_DIRECTORY', 'KERNEL_LOG'];

/** A daemon that is started with `--trial` prints this when it could serve, and ends. */
export const TRIAL_ANSWER = `drbdd reads format ${RECORD_FORMAT}\n`;

export interface Inheritance {
  readonly format: number;
  readonly records: readonly ResourceRecord[];
  readonly exports: KeptExports;
  readonly control: KeptControl;
}

const descriptorsOf = ({ exports, control }: Inheritance): readonly number[] => [
  ...exports.blockDevices.map(({ fd }) => fd),
  ...exports.sockets.flatMap(({ listener, clients }) => [listener, ...clients.map(({ fd }) => fd)]),
  control.lock,
  control.listener,
  ...control.clients.map(({ fd }) => fd),
];

/** Starts `command` as a daemon of an empty host. Resolves with the reason if it does not come up. */
export async function whyItDoesNotStart(
  command: readonly string[],
  runDirectory: string,
): Promise<string | undefined> {
  const [program = '', ...words] = command;
  const directory = path.join(runDirectory, 'try');
  const without = Object.fromEntries(NOT_ON_TRIAL.map((name) => [`UDRBD_${name}`, undefined]));
  const options = {
    env: { ...process.env, ...without, UDRBD_RUN_DIR: directory },
    cwd: '/',
    timeout: TRIAL_PATIENCE,
  };
  const reason = await new Promise<string | undefined>((resolve) =>
    execFile(
      program,
      [...words, '--trial'],
      { ...options, killSignal: 'SIGKILL' },
      (error, output, complaint) => {
        if (error === null && output.includes(TRIAL_ANSWER)) return resolve(undefined);
        const lines = complaint.trim().split('\n');
        const telling = lines.find((line) => /^\w*Error\b/.test(line)) ?? lines.at(-1);
        resolve(telling || (error?.message.trim() ?? "it cannot read this daemon's records"));
      },
    ),
  );
  await fs.promises.rm(directory, { recursive: true, force: true });
  return reason;
}

/** Comes back only by throwing. */
export function become(command: readonly string[], env: NodeJS.ProcessEnv, inheritance: Inheritance): void {
  const file = memoryFile(JSON.stringify(inheritance));
  try {
    replaceProgram(command, { ...env, [VARIABLE]: String(file) }, [file, ...descriptorsOf(inheritance)]);
  } finally {
    fs.closeSync(file);
  }
}

/** Before any program is started. Undefined unless this process was a daemon before. */
export function takeInheritance(env: NodeJS.ProcessEnv): Inheritance | undefined {
  const file = Number(env[VARIABLE]);
  if (!Number.isInteger(file)) return undefined;
  delete env.UDRBD_INHERITANCE;
  const inheritance = JSON.parse(readMemoryFile(file)) as Inheritance;
  fs.closeSync(file);
  closeOnExec(descriptorsOf(inheritance), true);
  reapFormerChildren();
  return inheritance;
}

/** Node collects only the children that it has started itself. */
function reapFormerChildren(): void {
  const isChild = (pid: string): boolean => {
    try {
      return fs.readFileSync(`/proc/${pid}/status`, 'latin1').includes(`\nPPid:\t${process.pid}\n`);
    } catch {
      return false;
    }
  };
  let children = fs
    .readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && isChild(name))
    .map(Number);
  const collect = (): void => void (children = children.filter((pid) => !reap(pid)));
  process.on('SIGCHLD', collect);
  collect();
}
