/** Helper programs, as the kernel's usermode helper runs them (engine.md 13.1). */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { nodeFolders } from '../../program/node-folder';
import { shellStatus, startProgram } from '../../program/run-to-end';
import { errorMessage } from '../../program/system-error';
import { ConfiguredHandlers } from './configured-handlers';

/** Programs started and not yet at an end. More only wait for each other's processor time. */
const AT_A_TIME = 8;
/** One that runs for longer than this waits for something, perhaps for what another one is to do: it does not count. */
const BUSY_MS = 3000;
/** The exit code of a shell for a program that it cannot start. */
const NOT_FOUND = 127;

/** What runs instead of `/sbin/drbdadm`, which may be the real one and knows nothing of this daemon. */
export interface OwnHelper {
  /** Our drbdadm, run by this Node. */
  readonly launcher: string;
  readonly runDirectory: string;
  /** Variables that tell drbdadm, and handlers, which host they are on. */
  readonly environment: Readonly<Record<string, string>>;
}

/** What a lab says of its hosts comes last. */
const PASSED_ON = [
  'UDRBD_CONFIG',
  '__DRBD_NODE__',
  'UDRBD_LAB',
  'UDRBD_DEVICE',
  'UDRBD_BLOCK_DEVICES',
  'UDRBD_BLOCK_DRIVER',
  'UDRBD_DEVICE_DIR',
];

/** Where drbdadm is: `bin/` next to the bundle, or of the source tree. */
export function ownHelper(runDirectory: string, environment: NodeJS.ProcessEnv): OwnHelper | undefined {
  const candidates = ['..', '../..'].map((up) => path.resolve(__dirname, up, 'bin', 'drbdadm'));
  const launcher = candidates.find((candidate) => fs.existsSync(candidate));
  if (launcher === undefined) return undefined;
  const passed: Record<string, string> = { UDRBD_RUN_DIR: runDirectory };
  for (const name of PASSED_ON) {
    const value = environment[name];
    if (value !== undefined) passed[name] = value;
  }
  return { launcher, runDirectory, environment: passed };
}

/** Undefined for a foreign program. Just after a reload, the worker names the next release's drbdadm to the former one's supervisor. */
export function asOwnHelper(program: string, own: OwnHelper | undefined): OwnHelper | undefined {
  if (own === undefined || program === own.launcher) return own;
  const isOurs =
    path.basename(program) === 'drbdadm' && fs.existsSync(path.join(path.dirname(program), 'udrbd-node'));
  return isOurs ? { ...own, launcher: program } : undefined;
}

function hasOtherNode(folder: string): boolean {
  try {
    return fs.realpathSync(path.join(folder, 'node')) !== process.execPath;
  } catch {
    return false;
  }
}

/**
 * The kernel's helpers find programs in four folders. What handlers call there (drbdadm, drbdsetup) may be the real one and
 * knows nothing of this daemon, so ours come first. They want Node: where that lies elsewhere (/usr/local, a folder of the
 * user) its own folder comes last, but before one with another Node, which may be too old.
 */
function searchPath(searched: string | undefined, own: OwnHelper | undefined): string {
  const folders = searched === undefined ? [] : searched.split(':');
  if (own !== undefined) folders.unshift(path.dirname(own.launcher));
  const [node] = nodeFolders();
  if (node === undefined) return folders.join(':');
  const other = folders.findIndex(hasOtherNode);
  if (!(other < 0 ? folders : folders.slice(0, other)).includes(node))
    folders.splice(other < 0 ? folders.length : other, 0, node);
  return folders.join(':');
}

/** The exit code, and the status as of wait(2). */
export type HandlerEnd = readonly [exitCode: number, rawStatus: number];

export class HandlerPrograms {
  private readonly configured = new ConfiguredHandlers();
  private busy = 0;
  private readonly waiting: (() => void)[] = [];

  constructor(private readonly ours: OwnHelper | undefined) {}

  /** A resource that came from no configuration has no handlers: our drbdadm could only complain. */
  private hasHandler(own: OwnHelper | undefined, command: string, resourceName: string): boolean {
    if (own === undefined) return true;
    const registered = path.join(own.runDirectory, `drbd-resource-${resourceName}.conf`);
    const file = own.environment['UDRBD_CONFIG'] ?? registered;
    if (file === registered && !fs.existsSync(file)) return false;
    return this.configured.mayHave(file, command);
  }

  async run(
    program: string,
    command: string,
    resourceName: string,
    environment: Readonly<Record<string, string>>,
  ): Promise<HandlerEnd> {
    const own = asOwnHelper(program, this.ours);
    if (!this.hasHandler(own, command, resourceName)) return [0, 0];
    const argv = [...(own === undefined ? [] : [process.execPath]), program, command, resourceName];
    const env = { ...environment, PATH: searchPath(environment['PATH'], own), ...own?.environment };
    return new Promise<HandlerEnd>((resolve) =>
      this.inTurn((ended) => resolve(runHandler(argv, env).finally(ended))),
    ).catch((error: unknown) => this.notRun(command, resourceName, error));
  }

  /** A handler that is configured and has not run has failed: it may have been meant to save the disk before a resync. */
  notRun(command: string, resourceName: string, error: unknown): HandlerEnd {
    if (!this.hasHandler(this.ours, command, resourceName)) return [0, 0];
    process.stderr.write(
      `drbdd: cannot run the handler ${command} of ${resourceName}: ${errorMessage(error)}\n`,
    );
    return [NOT_FOUND, NOT_FOUND << 8];
  }

  /** Calls `start` when few enough are at work; it calls back at the end. */
  private inTurn(start: (ended: () => void) => void): void {
    if (this.busy >= AT_A_TIME) {
      this.waiting.push(() => this.inTurn(start));
      return;
    }
    this.busy++;
    let counts = true;
    const ended = (): void => {
      clearTimeout(timer);
      if (!counts) return;
      counts = false;
      this.busy--;
      this.waiting.shift()?.();
    };
    const timer = setTimeout(ended, BUSY_MS).unref();
    start(ended);
  }
}

/** Rejects if the program cannot be started. One that is killed has failed. */
async function runHandler(argv: readonly string[], env: NodeJS.ProcessEnv): Promise<HandlerEnd> {
  const child = startProgram(argv, { cwd: '/', env, stdio: ['ignore', 'ignore', 'inherit'] });
  const { code = 0, signal, error } = await child.ended;
  if (error !== undefined) throw error;
  return signal === undefined ? [code, code << 8] : [shellStatus({ signal }), os.constants.signals[signal]];
}
