/** What a killed daemon has left: FUSE mounts without a server, loop devices over them, ublk devices, nodes and links. */
import fs from 'node:fs';
import path from 'node:path';
import { errorMessage } from '../../program/system-error';
import { mountsBelow } from '../../system/mount-table';
import { detachMount } from '../../system/mounts';
import { DeviceNode } from './device-node';
import { type KeptFrontEnd } from './front-end';
import { detachLoop, loopFile, loopsBelow } from './loop-device';
import { sessionName } from './session-name';
import { removeUblk, ublksIn } from './ublk-device';
import { furtherWorkers } from '../../host-files/worker-files';

const allSessions = (runDirectory: string): string => path.join(fs.realpathSync(runDirectory), 'block');
/**
 * Where the files of devices are, below the run directory, as the kernel shows it: without symbolic links.
 */
const fileDirectory = (runDirectory: string): string =>
  path.join(allSessions(runDirectory), sessionName(fs.realpathSync(runDirectory)));
export const deviceFile = (runDirectory: string, minor: number): string =>
  path.join(fileDirectory(runDirectory), `minor-${minor}`);

const loopsIn = (directory: string): readonly number[] =>
  loopsBelow(directory).filter((loop) => path.dirname(loopFile(loop) ?? '') === directory);

/** Collects what goes wrong, so that the rest is still removed. */
class Removal {
  readonly problems: string[] = [];
  constructor(private readonly deviceDirectory: string) {}

  async attempt(step: Promise<unknown>): Promise<void> {
    await step.catch((error: unknown) => this.problems.push(errorMessage(error)));
  }
  async devices(directory: string, minors: readonly number[], loops: readonly number[]): Promise<void> {
    for (const minor of minors) {
      const node = new DeviceNode(this.deviceDirectory, minor, directory);
      if (!node.isLeftBy(loops)) continue;
      node.removeStaleLinks();
      node.remove();
    }
    for (const loop of loops) await this.attempt(detachLoop(loop));
  }
  /** After their nodes: the numbers go to the next disk of the machine. */
  async ublks(found: ReturnType<typeof ublksIn>): Promise<void> {
    await Promise.all(found.map(({ file, id }) => this.attempt(removeUblk(file, id))));
  }
  async file(point: string): Promise<void> {
    await this.attempt(
      detachMount(point, { abort: true }).then(() => fs.promises.rm(point, { force: true })),
    );
  }
}

const minorOf = (file: string): number => Number(path.basename(file).slice('minor-'.length));

/**
 * Call this only while no other worker serves the minors that `isOurs` accepts. `kept`: files of devices that stay. Yields what went wrong.
 */
export async function removeStaleDevices(
  runDirectory: string,
  deviceDirectory: string,
  kept: readonly string[] = [],
  isOurs: (minor: number) => boolean = () => true,
): Promise<readonly string[]> {
  const top = allSessions(runDirectory);
  const removal = new Removal(deviceDirectory);
  if (!fs.existsSync(top)) return [];
  const keptMinors = new Set(kept.map(minorOf));
  const isStale = (file: string): boolean => isOurs(minorOf(file)) && !kept.includes(file);
  const sessions = sessionsIn(top).map((name) => path.join(top, name));
  for (const directory of sessions) {
    const minors = minorsIn(directory).filter((minor) => isOurs(minor) && !keptMinors.has(minor));
    const loops = loopsIn(directory).filter((loop) => isStale(loopFile(loop) ?? ''));
    await removal.devices(directory, minors, loops);
    await removal.ublks(ublksIn(directory).filter(({ file }) => isStale(file)));
  }
  for (const point of mountsBelow(top)) if (isStale(point)) await removal.file(point);
  // Another worker may be making a device in there.
  if (furtherWorkers(runDirectory).length > 0) return removal.problems;
  const unused =
    kept.length === 0 ? [top] : sessions.filter((one) => !kept.some((file) => path.dirname(file) === one));
  for (const directory of unused) fs.rmSync(directory, { recursive: true, force: true });
  return removal.problems;
}

/** One device that was inherited and cannot be served. */
export async function removeKeptDevice(
  kept: KeptFrontEnd & { readonly minor: number; readonly fd: number },
  deviceDirectory: string,
): Promise<readonly string[]> {
  const removal = new Removal(deviceDirectory);
  const { file, minor, fd } = kept;
  if (kept.ublk !== undefined) {
    fs.closeSync(fd);
    await removal.devices(path.dirname(file), [minor], []);
    await removal.ublks([{ file, id: kept.ublk }]);
    fs.rmSync(file, { force: true });
    return removal.problems;
  }
  const loops = loopFile(kept.loop) === file ? [kept.loop] : [];
  // First, for whoever closes the loop device may be waiting for requests.
  await removal.file(file);
  fs.closeSync(fd);
  await removal.devices(path.dirname(file), [minor], loops);
  return removal.problems;
}

/**
 * When a worker has died. I/O on a FUSE file fails with its last descriptor; a ublk device that is not to wait has to be removed.
 * Undefined if there is none.
 */
export function removeUblkDevices(
  runDirectory: string,
  deviceDirectory: string,
  waits: (minor: number) => boolean,
): Promise<unknown> | undefined {
  if (!fs.existsSync(path.join(runDirectory, 'block'))) return undefined;
  const top = allSessions(runDirectory);
  const removal = new Removal(deviceDirectory);
  const all = sessionsIn(top).flatMap((name) => ublksIn(path.join(top, name)));
  const work = all.flatMap((one) => {
    const minor = minorOf(one.file);
    return waits(minor)
      ? []
      : removal.devices(path.dirname(one.file), [minor], []).then(() => removal.ublks([one]));
  });
  return work.length === 0 ? undefined : Promise.allSettled(work);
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
