/** Reaching this host's daemon: starting it on demand, and telling one that lives and does not answer from none. */
import { ControlClient, noDaemon } from './control-client';
import { ControlError } from '../program/control-error';
import { isServed } from '../host-files/host-lock';
import {
  lacksRoot,
  logFilePath,
  runDirectoryPath,
  runningPid,
  START_PATIENCE,
  type Environment,
} from '../host-files/run-directory';
import { logTail, startDaemon, type StartedDaemon, usesDaemonOfNode } from './start-daemon';

export { ControlClient, type EventReader } from './control-client';
import { allWorkerFolders } from '../host-files/worker-files';

export interface ConnectOptions {
  readonly env: Environment;
  /** Start the daemon if none serves the run directory. */
  readonly start: boolean;
  /** How long a started daemon may take to listen. Default 2 minutes. */
  readonly startTimeoutMs?: number;
}

/** Undefined if nobody listens. */
async function tryOpen(directory: string): Promise<ControlClient | undefined> {
  try {
    return (await ControlClient.open(directory)).client;
  } catch (error) {
    if (error instanceof ControlError && (error.kind === 'no-daemon' || error.kind === 'closed')) {
      return undefined;
    }
    throw error;
  }
}

async function awaitDaemon(
  directory: string,
  started: StartedDaemon,
  timeoutMs: number,
): Promise<ControlClient> {
  const deadline = performance.now() + timeoutMs;
  for (let pause = 4; performance.now() < deadline; pause = Math.min(pause * 1.5, 50)) {
    await new Promise((resolve) => setTimeout(resolve, pause));
    const client = await tryOpen(directory);
    if (client !== undefined) return client;
    const end = started.ended();
    if (end !== undefined) {
      throw new ControlError(
        'start-failed',
        `The daemon drbdd ended: ${end}\n${logTail(logFilePath(directory))}`,
      );
    }
  }
  throw new ControlError(
    'start-failed',
    `The daemon drbdd does not answer.\n${logTail(logFilePath(directory))}`,
  );
}

/** Milliseconds that a daemon which is about to listen, or to end, is waited for. */
const REACH_PATIENCE = 1_000;
const LOOK = 100;

function unreachable(directory: string): ControlError {
  const pid = runningPid(directory);
  return new ControlError(
    'unreachable',
    `the daemon that serves ${directory}${pid === undefined ? '' : ` (pid ${pid})`} is running, but accepts no connection. ` +
      `Its state is unknown, so nothing was done. Try again in a few seconds, or see ${logFilePath(directory)}`,
  );
}

const nodeHasNone = (directory: string): string =>
  `This node has no udrbd daemon: nothing serves ${directory}, and the tools in a container start none. ` +
  `See the log of the node's udrbd pod, and check that ${directory} is mounted from the node.`;

const NEEDS_ROOT =
  "This host's daemon answers only root. Run the command again with sudo. " +
  'To use a daemon of your own instead, set UDRBD_RUN_DIR.';

/** Undefined only if no worker lives. */
async function openIfServed(directory: string, patienceMs: number): Promise<ControlClient | undefined> {
  const deadline = performance.now() + patienceMs;
  for (;;) {
    const client = await tryOpen(directory);
    if (client !== undefined || !allWorkerFolders(directory).some(isServed)) return client;
    if (performance.now() > deadline) throw unreachable(directory);
    await new Promise((resolve) => setTimeout(resolve, LOOK));
  }
}

/**
 * Connects to this host's daemon. A control socket that nobody serves (its daemon was killed) counts as none.
 * Throws ControlError: 'no-daemon' only if none lives.
 */
export async function connectToDaemon(options: ConnectOptions): Promise<ControlClient> {
  const directory = runDirectoryPath(options.env);
  const startTimeoutMs = options.startTimeoutMs ?? 15_000;
  const present = await openIfServed(directory, options.start ? startTimeoutMs : REACH_PATIENCE);
  if (present !== undefined) return present;
  // Not 'no-daemon', which means that nothing is configured: the container may just not see its node's directory.
  if (usesDaemonOfNode(options.env)) throw new ControlError('start-failed', nodeHasNone(directory));
  if (lacksRoot(options.env)) throw new ControlError('needs-root', NEEDS_ROOT);
  if (!options.start) throw new ControlError('no-daemon', noDaemon(directory));
  const started = startDaemon(directory, options.env);
  return awaitDaemon(directory, started, options.startTimeoutMs ?? START_PATIENCE);
}
