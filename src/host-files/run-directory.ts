/**
 * The run directory of a host: control socket, exports, pid file, log (architecture.md section 1). Several hosts on one
 * machine are several run directories.
 */
import fs from 'node:fs';
import path from 'node:path';
import { whyNotOurs } from '../../bin/ownership.cjs';
import { ControlError } from '../program/control-error';
import { errorCode, errorMessage } from '../program/system-error';

/** Longest path of a unix socket in bytes; Node cuts longer ones silently. */
const MAX_SOCKET_PATH = 107;

/** Milliseconds for a daemon to start. With block devices it starts Node twice, which takes long on an emulated processor. */
export const START_PATIENCE = 120_000;

export type Environment = Readonly<Record<string, string | undefined>>;

const ROOT_DIRECTORY = '/run/udrbd';

/** Each call of a tool asks for it, and taking a path apart is slow. */
let given = '/';
let resolved = '/';

/** Where this host's run directory is; looks at the environment and the effective user only. */
export function runDirectoryPath(env: Environment): string {
  if (env.UDRBD_RUN_DIR) {
    if (env.UDRBD_RUN_DIR !== given) {
      given = env.UDRBD_RUN_DIR;
      resolved = path.resolve('/', given);
    }
    return resolved;
  }
  const uid = process.geteuid?.() ?? 0;
  if (uid === 0) return ROOT_DIRECTORY;
  return env.XDG_RUNTIME_DIR ? path.join(env.XDG_RUNTIME_DIR, 'udrbd') : `/tmp/udrbd-${uid}`;
}

/** Whether a user who has chosen no run directory is on a host where root's daemon runs. */
export function lacksRoot(env: Environment): boolean {
  if (env.UDRBD_RUN_DIR || process.geteuid?.() === 0 || !fs.existsSync(ROOT_DIRECTORY)) return false;
  try {
    // Nobody else may look into the directory, but all may see who listens.
    return fs.readFileSync('/proc/net/unix', 'latin1').includes(` ${controlSocketPath(ROOT_DIRECTORY)}\n`);
  } catch {
    return true;
  }
}

/** Name of this host: `__DRBD_NODE__`, else what uname(2) says. */
export function hostName(env: Environment, uname: () => string): string {
  return env.__DRBD_NODE__ ? env.__DRBD_NODE__ : uname();
}

/** A path of a socket in the run directory; throws ControlError if the kernel could not hold it. */
export function socketPath(directory: string, name: string): string {
  const full = path.join(directory, name);
  const length = Buffer.byteLength(full);
  if (length > MAX_SOCKET_PATH) {
    throw new ControlError(
      'run-directory',
      `The path of the socket ${full} has ${length} bytes, at most ${MAX_SOCKET_PATH} are possible. ` +
        'Set UDRBD_RUN_DIR to a shorter directory.',
    );
  }
  return full;
}

export const controlSocketPath = (directory: string): string => socketPath(directory, 'control.sock');
export const SUPERVISOR_SOCKET = 'supervisor.sock';
export const supervisorSocketPath = (directory: string): string => socketPath(directory, SUPERVISOR_SOCKET);
export const pidFilePath = (directory: string): string => path.join(directory, 'drbdd.pid');
/** While it is there, a daemon that dies stays dead. The next one removes it. */
export const noRestartFile = (directory: string): string => path.join(directory, 'no-restart');
/** There if the resource was configured from a container, which alone can read its configuration and run its handlers. */
export const inContainerFile = (directory: string, resource: string): string =>
  path.join(directory, `drbd-resource-${resource}.container`);
export const logFilePath = (directory: string): string => path.join(directory, 'drbdd.log');

function refuse(directory: string, why: string): never {
  throw new ControlError('not-permitted', `Run directory ${directory} ${why}`);
}

/** Refuses a run directory that is not a directory of ours alone, for root too: what a user puts there is not root's. */
function checkOwner(directory: string, stat: fs.Stats): void {
  const uid = process.geteuid?.() ?? 0;
  if (stat.isSymbolicLink()) refuse(directory, 'is a symbolic link.');
  if (!stat.isDirectory()) refuse(directory, 'is not a directory.');
  if (stat.uid !== uid) refuse(directory, `belongs to user ${stat.uid}, not to user ${uid}.`);
  if ((stat.mode & 0o022) !== 0) refuse(directory, 'may be written to by others.');
  checkPlace(directory);
}

/** Who may replace a folder above has the run directory, too. */
function checkPlace(directory: string): void {
  const reason = whyNotOurs(directory);
  if (reason !== undefined) refuse(directory, `is not safe: ${reason}. Set UDRBD_RUN_DIR to another one.`);
}

/**
 * Makes sure that the run directory exists with mode 0700 and belongs to us. Throws ControlError.
 */
export function ensureRunDirectory(directory: string): void {
  try {
    checkPlace(directory);
    fs.mkdirSync(path.dirname(directory), { recursive: true, mode: 0o755 });
    fs.mkdirSync(directory, { mode: 0o700 });
  } catch (error) {
    if (error instanceof ControlError) throw error;
    if (errorCode(error) !== 'EEXIST') {
      throw new ControlError('run-directory', `Cannot make the run directory: ${errorMessage(error)}`);
    }
  }
  const stat = fs.lstatSync(directory);
  checkOwner(directory, stat);
  if ((stat.mode & 0o777) !== 0o700) fs.chmodSync(directory, 0o700);
}

/** Whether somebody may listen there. Throws ControlError if directory or socket are not to be trusted. */
export const controlSocketExists = (directory: string): boolean =>
  trustedSocketExists(directory, controlSocketPath(directory));

/** The same for any socket in the run directory. */
export function trustedSocketExists(directory: string, socket: string): boolean {
  try {
    const folder = fs.lstatSync(directory);
    checkOwner(directory, folder);
    const stat = fs.lstatSync(socket);
    if (!stat.isSocket()) refuse(directory, `holds a ${path.basename(socket)} that is not a socket.`);
    if (stat.uid !== folder.uid) refuse(directory, `holds a ${path.basename(socket)} of another user.`);
    return true;
  } catch (error) {
    switch (errorCode(error)) {
      case 'ENOENT':
      case 'ENOTDIR':
        return false;
      case 'EACCES':
      case 'EPERM':
        return refuse(directory, 'belongs to another user: permission denied.');
      default:
        throw error;
    }
  }
}

/**
 * The pid in the pid file if that process still runs. A file left behind by a killed daemon gives undefined; the
 * lock of the daemon, not this file, decides who may start.
 */
export function runningPid(directory: string): number | undefined {
  try {
    const pid = Number.parseInt(fs.readFileSync(pidFilePath(directory), 'latin1'), 10);
    if (!Number.isInteger(pid) || pid <= 0) return undefined;
    process.kill(pid, 0);
    return pid;
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EACCES'].includes(errorCode(error))) return undefined;
    throw error;
  }
}
