/** Running programs on a host of the lab. */
import { runToEnd } from '../program/run-to-end';
import { hostEnvironment, type LabHost } from './lab-host';

export interface Answer {
  readonly exitCode: number;
  readonly stdout: string;
  /** Without the note about the host's assumed name, which every drbdadm of a lab gives. */
  readonly stderr: string;
}

const nameNote = /\n {3}found __DRBD_NODE__ in environment\n {3}PRETENDING that I am >>[^\n]*<<\n\n/g;

let ending = false;
/** From now on nothing is begun: who asks waits for the end of this program. */
export function beginNothingMore(): void {
  ending = true;
}
/** Somebody else ends this program, when everything is cleared away. */
export const isEnding = (): boolean => ending;

/** Does `work`, unless this program is about to end: then nothing follows. */
export async function unlessEnding<T>(work: () => Promise<T>): Promise<T> {
  const never = new Promise<T>(() => undefined);
  if (ending) return never;
  try {
    const done = await work();
    return ending ? await never : done;
  } catch (error) {
    if (ending) return never;
    throw error;
  }
}

/** Runs a program to its end and collects what it says. */
export async function ask(host: LabHost, configFile: string, words: readonly string[]): Promise<Answer> {
  if (ending) return new Promise(() => undefined);
  const { exitCode, stdout, stderr } = await runToEnd(words, { env: hostEnvironment(host, configFile) });
  return { exitCode, stdout, stderr: stderr.replace(nameNote, '') };
}
