// Starts drbdd for the first request that needs it, as `modprobe drbd` is started by the real tools.
import fs from 'node:fs';
import path from 'node:path';
import { startDetached } from '../program/run-to-end';
import { ControlError } from '../program/control-error';
import { errorMessage } from '../program/system-error';
import { ensureRunDirectory, logFilePath, type Environment } from '../host-files/run-directory';
import { isServiceOfSystemd, startService } from './start-service';

/** In a bundle __dirname is dist/; in the tests it is src/channel. */
const ownDaemon = (): string | undefined =>
  ['..', '../..'].map((up) => path.resolve(__dirname, up, 'bin/drbdd')).find((file) => fs.existsSync(file));

/** The tools that are copied into other programs' containers come without drbdd: they use their node's (docs/kubernetes.md). */
export const usesDaemonOfNode = (env: Environment): boolean => !env.UDRBD_DRBDD && ownDaemon() === undefined;

/** How to run drbdd: `UDRBD_DRBDD`, else `bin/drbdd` of the installation this program belongs to. */
export function daemonCommand(env: Environment): readonly [program: string, ...args: string[]] {
  if (env.UDRBD_DRBDD) return [env.UDRBD_DRBDD];
  const launcher = ownDaemon();
  if (launcher !== undefined) return [process.execPath, launcher];
  throw new ControlError('start-failed', 'Cannot find the daemon drbdd; set UDRBD_DRBDD to its path.');
}

/**
 * What the daemon is to inherit of the environment: not what changes Node itself or belongs to one command.
 */
function daemonEnvironment(env: Environment, directory: string): NodeJS.ProcessEnv {
  const unwanted = ['NODE_OPTIONS', 'NODE_EXTRA_CA_CERTS', 'DRBD_RESOURCE', 'NOTIFY_SOCKET'];
  const kept = Object.entries(env).filter(([name]) => !unwanted.includes(name));
  return { UDRBD_STARTED_BY: 'command', ...Object.fromEntries(kept), UDRBD_RUN_DIR: directory };
}

/** For a starter that sets up no resource itself: the daemon need not leave those of a dead one to it. */
export const STARTS_ONLY = { UDRBD_STARTED_BY: 'starter' } as const;

/** Exit code of a daemon that found another one in its run directory (sysexits.h: EX_TEMPFAIL). */
export const ANOTHER_SERVES = 75;

export interface StartedDaemon {
  /** Set when the process has ended before it listened. */
  ended(): string | undefined;
}

export interface BackgroundProgram {
  readonly unit: string;
  readonly command: () => readonly [program: string, ...args: string[]];
  /** The file that gets its output. */
  readonly log: string;
}

export function startDaemon(directory: string, env: Environment): StartedDaemon {
  const drbdd = { unit: 'drbdd.service', command: () => daemonCommand(env), log: logFilePath(directory) };
  return startInBackground(drbdd, directory, env);
}

/** Starts a program that serves the run directory, as a service where it is one. */
export function startInBackground(
  what: BackgroundProgram,
  directory: string,
  env: Environment,
): StartedDaemon {
  if (!isServiceOfSystemd(directory, env)) return startProcess(what, directory, env);
  let end = (): string | undefined => undefined;
  startService(what.unit, () => {
    try {
      end = startProcess(what, directory, env).ended;
    } catch (error) {
      end = () => errorMessage(error);
    }
  });
  return { ended: () => end() };
}

function startProcess(what: BackgroundProgram, directory: string, env: Environment): StartedDaemon {
  ensureRunDirectory(directory);
  let end: string | undefined;
  const exit = startDetached(what.command(), what.log, daemonEnvironment(env, directory));
  void exit.then(({ code, signal, error }) => {
    // Another daemon was faster: it will answer.
    if (code !== 0 && code !== ANOTHER_SERVES)
      end = error?.message ?? (signal === undefined ? `exit code ${code}` : `signal ${signal}`);
  });
  return { ended: () => end };
}

/** The last lines of a log, for a message about a failed start. */
export function logTail(file: string): string {
  try {
    return fs.readFileSync(file, 'utf8').trimEnd().split('\n').slice(-5).join('\n');
  } catch {
    return '';
  }
}
