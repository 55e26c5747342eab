/**
 * What a worker gets from the process or program before it. At a reload the process stays the same, so that `drbdd.pid` does;
 * descriptors stay open across execve(2), and a file in memory tells what they are.
 */
import fs from 'node:fs';
import { type KeptControl } from '../control/server';
import {
  closeOnExec,
  memoryFile,
  readMemoryFile,
  replaceProgram,
  replaceProgramFromThread,
} from '../../system/descriptors';
import { type KeptExports } from '../exports/device-exports';
import { STARTED_BY_SUPERVISOR } from '../supervisor/messages';
import { type KeptDisk } from './kept-disks';
import { type HostRecord } from './records';

const VARIABLE = 'UDRBD_INHERITANCE';

export interface Inheritance {
  readonly records: readonly HostRecord[];
  readonly exports: KeptExports;
  readonly control: KeptControl;
  readonly disks: readonly KeptDisk[];
  readonly supervisor?: number | undefined;
  /** What went wrong in the further workers, for the answer to the reload. */
  readonly problems?: readonly string[];
}
export interface Predecessor {
  /** After a reload. */
  readonly inheritance: Inheritance | undefined;
  /** After a reload, and after a crash: so no command misses the daemon. */
  readonly control: KeptControl | undefined;
  /** The supervisor has started this process. */
  readonly isSupervised: boolean;
  readonly descriptors: readonly number[];
}

const descriptorsOf = ({ exports, control, disks, supervisor }: Inheritance): readonly number[] => [
  ...exports.blockDevices.map(({ fd }) => fd),
  ...exports.sockets.flatMap(({ listener, clients }) => [listener, ...clients.map(({ fd }) => fd)]),
  control.lock,
  control.listener,
  ...control.clients.map(({ fd }) => fd),
  ...disks.flatMap(({ fd }) => fd ?? []),
  ...(supervisor === undefined ? [] : [supervisor]),
];

/** Comes back only by throwing. */
export async function become(
  command: readonly string[],
  env: NodeJS.ProcessEnv,
  inheritance: Inheritance,
): Promise<void> {
  const file = memoryFile(JSON.stringify(inheritance));
  // Linux 6.12 hands a ublk device on only when the thread that served it has died.
  const hasUblk = inheritance.exports.blockDevices.some(({ ublk }) => ublk !== undefined);
  try {
    await (hasUblk ? replaceProgramFromThread : replaceProgram)(
      command,
      { ...env, [VARIABLE]: String(file) },
      [file, ...descriptorsOf(inheritance)],
    );
  } finally {
    fs.closeSync(file);
  }
}

/** Changes nothing. */
export function readPredecessor(env: NodeJS.ProcessEnv): Predecessor {
  const file = Number(env[VARIABLE]);
  if (Number.isInteger(file)) {
    const inheritance = JSON.parse(readMemoryFile(file)) as Inheritance;
    const descriptors = [file, ...descriptorsOf(inheritance)];
    return { inheritance, control: inheritance.control, isSupervised: false, descriptors };
  }
  const descriptors = (env[STARTED_BY_SUPERVISOR]?.match(/\d+/g) ?? []).map(Number);
  const [lock, listener] = descriptors;
  const control = lock === undefined || listener === undefined ? undefined : { lock, listener, clients: [] };
  return { inheritance: undefined, control, isSupervised: STARTED_BY_SUPERVISOR in env, descriptors };
}

/** No program that is started from here gets any of it. */
export function acceptFrom({ descriptors }: Predecessor, env: NodeJS.ProcessEnv): void {
  closeOnExec(descriptors, true);
  if (env[VARIABLE] !== undefined) fs.closeSync(Number(env[VARIABLE]));
  delete env[VARIABLE];
  delete env[STARTED_BY_SUPERVISOR];
}
