/** What a killed daemon has left: FUSE mounts without a server, loop devices over them, nodes and links. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { errorMessage } from '../../control/program/system-error';
import { detachMount } from '../../system/mounts';
import { DeviceNode } from './device-node';
import { detachLoop, deviceBehind, loopFile, loopsBelow } from './loop-device';
import { unescapeMount } from './mounted-loops';

/** Of this process: hosts in containers have the same paths, and the kernel shows whose loop device it is by path only. */
const session = randomBytes(8).toString('hex');

const allSessions = (runDirectory: string): string => path.join(fs.realpathSync(runDirectory), 'block');
/**
 * Where FUSE files are, below the run directory, as the kernel shows it: without symbolic links. The files' names must
 * not look like those of devices (openers.ts).
 */
export const fileDirectory = (runDirectory: string): string => path.join(allSessions(runDirectory), session);
export const fuseFile = (runDirectory: string, minor: number): string =>
  path.join(fileDirectory(runDirectory), `minor-${minor}`);

/** Mount points in `directory`, from the text of /proc/PID/mountinfo. */
export function mountsBelow(directory: string, mountinfo: string): readonly string[] {
  return mountinfo
    .split('\n')
    .map((line) => unescapeMount(line.split(' ')[4] ?? ''))
    .filter((point) => point.startsWith(`${directory}/`));
}

/** Device numbers (`MAJOR:MINOR`) of the file systems that are mounted in `directory` itself. */
export function devicesMountedIn(directory: string, mountinfo: string): readonly string[] {
  return mountinfo.split('\n').flatMap((line) => {
    const [, , device = '', , point = ''] = line.split(' ');
    return path.dirname(unescapeMount(point)) === directory ? [device] : [];
  });
}

const loopsIn = (directory: string): readonly number[] =>
  loopsBelow(directory).filter((loop) => path.dirname(loopFile(loop) ?? '') === directory);
const ownMounts = (): string => fs.readFileSync('/proc/self/mountinfo', 'utf8');

/**
 * Release 0.1.0 had its files in `directory` itself, as it is called in every container: only a loop device over what is
 * mounted here is ours.
 */
async function formerLoops(directory: string): Promise<readonly number[]> {
  const ours = devicesMountedIn(directory, ownMounts());
  const found: number[] = [];
  for (const loop of loopsIn(directory)) if (ours.includes(await deviceBehind(loop))) found.push(loop);
  return found;
}

/** Call this only while no daemon serves the run directory. Yields what went wrong. */
export async function removeStaleDevices(
  runDirectory: string,
  deviceDirectory: string,
): Promise<readonly string[]> {
  const top = allSessions(runDirectory);
  const problems: string[] = [];
  const attempt = async (step: Promise<unknown>): Promise<void> => {
    try {
      await step;
    } catch (error) {
      problems.push(errorMessage(error));
    }
  };
  if (!fs.existsSync(top)) return problems;
  const remove = async (directory: string, loops: readonly number[]): Promise<void> => {
    for (const minor of minorsIn(directory)) {
      const node = new DeviceNode(deviceDirectory, minor, directory);
      if (!node.isLeftBy(loops)) continue;
      node.removeStaleLinks();
      node.remove();
    }
    for (const loop of loops) await attempt(detachLoop(loop));
  };
  await remove(top, await formerLoops(top));
  for (const name of sessionsIn(top)) await remove(path.join(top, name), loopsIn(path.join(top, name)));
  for (const point of mountsBelow(top, ownMounts())) await attempt(detachMount(point, { abort: true }));
  fs.rmSync(top, { recursive: true, force: true });
  return problems;
}
/** Names only: the files' servers are dead, or ourselves. */
const sessionsIn = (directory: string): readonly string[] =>
  fs.readdirSync(directory).filter((name) => /^[0-9a-f]{16}$/.test(name));
function minorsIn(directory: string): readonly number[] {
  return fs
    .readdirSync(directory)
    .map((name) => /^minor-(\d+)$/.exec(name)?.[1])
    .filter((digits) => digits !== undefined)
    .map(Number);
}
