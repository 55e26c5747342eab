/** Which file systems lie on devices of udrbd, also through partitions, LVM or LUKS. */
import fs from 'node:fs';
import path from 'node:path';
import { runDirectoryPath } from '../host-files/run-directory';
import { type DeviceOpener, openerName } from '../contract/openers';
import { listed } from '../diagnosis/finding';
import { blockDeviceUnder, deviceBelow, mountIdOf } from '../program/file-system-of';
import { readMounts } from '../system/mount-table';
import { SetupError } from '../command/setup-error';

interface Mount {
  readonly id: number;
  readonly point: string;
  /** `MAJOR:MINOR` in the mount table. */
  readonly number: string;
  /** The daemons' files below it: RUN-DIRECTORY/block/SESSION/minor-N. */
  readonly files: readonly string[];
}

const DEVICE_FILE = /^(.*)\/block\/[^/]+\/minor-(\d+)(?: \(deleted\))?$/;

function attempt<Result>(look: () => Result): Result | undefined {
  try {
    return look();
  } catch {
    return undefined;
  }
}

/** The daemon of this host has a link to the file for each of its ublk devices. */
function ublkFile(folder: string): string | undefined {
  const top = path.join(runDirectoryPath(process.env), 'block');
  return (attempt(() => fs.readdirSync(top)) ?? [])
    .map((session) => path.join(top, session, path.basename(folder)))
    .map((link) => attempt(() => fs.realpathSync(link)))
    .find((file) => file !== undefined);
}

/** `block`: a device's folder in sysfs. */
function filesBelow(block: string): readonly string[] {
  const folder = attempt(() => fs.realpathSync(block));
  if (folder === undefined) return [];
  if (fs.existsSync(`${folder}/partition`)) return filesBelow(path.dirname(folder));
  const file =
    attempt(() => fs.readFileSync(`${folder}/loop/backing_file`, 'utf8').trimEnd()) ?? ublkFile(folder);
  if (file !== undefined) return DEVICE_FILE.test(file) ? [file] : [];
  const slaves = attempt(() => fs.readdirSync(`${folder}/slaves`)) ?? [];
  return slaves.flatMap((slave) => filesBelow(`${folder}/slaves/${slave}`));
}

const filesOn = (device: string | undefined): readonly string[] =>
  device === undefined ? [] : filesBelow(`/sys/dev/block/${device}`);

/** As the process with that folder in /proc sees them. */
function mounts(proc = '/proc/self'): readonly Mount[] {
  return readMounts(proc).map((mount) => {
    const { id, point, device: number } = mount;
    return { id, point, number, files: filesOn(deviceBelow(mount, `${proc}/root`)) };
  });
}

/** A process for each view of the mounts, this one first: containers have their own. */
function viewers(): readonly string[] {
  const byView = new Map<string, string>();
  for (const name of ['self', ...fs.readdirSync('/proc').filter((one) => /^\d+$/.test(one))]) {
    const view = attempt(() =>
      ['ns/mnt', 'root'].map((link) => fs.readlinkSync(`/proc/${name}/${link}`)).join(),
    );
    if (view !== undefined && !byView.has(view)) byView.set(view, `/proc/${name}`);
  }
  return [...byView.values()];
}

/** Undefined if another mount hides it. */
function openMount(proc: string, { id, point }: Mount): number | undefined {
  const { O_RDONLY, O_DIRECTORY } = fs.constants;
  const fd = attempt(() => fs.openSync(`${proc}/root${point}`, O_RDONLY | O_DIRECTORY));
  if (fd === undefined) return undefined;
  if (mountIdOf(fd) === id) return fd;
  fs.closeSync(fd);
  return undefined;
}

export interface OpenedMount {
  readonly point: string;
  readonly fd: number;
  readonly minors: readonly number[];
}

/** The mounts on these minors of the host with that run directory, in every view. */
function mountsOn(runDirectory: string, wanted: readonly number[]) {
  const minorOf = (file: string): readonly number[] => {
    const [, directory, minor] = DEVICE_FILE.exec(file) ?? [];
    return directory === fs.realpathSync(runDirectory) && wanted.includes(Number(minor))
      ? [Number(minor)]
      : [];
  };
  return viewers()
    .flatMap((proc) =>
      (attempt(() => mounts(proc)) ?? []).map((mount) => ({
        proc,
        mount,
        minors: mount.files.flatMap(minorOf),
      })),
    )
    .filter(({ minors }) => minors.length > 0);
}

/** For a message. A mount has no process, but one that is not seen from here has those that see it. */
export function usersText(runDirectory: string, openers: readonly DeviceOpener[]): string {
  const found = mountsOn(
    runDirectory,
    openers.map(({ minor }) => minor),
  );
  const places = new Map<string, string>();
  for (const { proc, mount } of found) {
    const where = proc === '/proc/self' ? '' : ` (as pid ${path.basename(proc)} sees it)`;
    if (!places.has(mount.point)) places.set(mount.point, `mount ${mount.point}${where}`);
  }
  const others = openers.filter(
    ({ command, minor }) =>
      !/^mount( on |$)/.test(command) || !found.some(({ minors }) => minors.includes(minor)),
  );
  return listed([...places.values(), ...new Set(others.map(openerName))]);
}

/** Each file system on these minors of the host with that run directory, wherever it is mounted. */
export function fileSystemsOn(runDirectory: string, wanted: readonly number[]): readonly OpenedMount[] {
  const found = new Map<string, Omit<OpenedMount, 'fd'> & { readonly fd: number | undefined }>();
  for (const { proc, mount, minors } of mountsOn(runDirectory, wanted))
    if (found.get(mount.number)?.fd === undefined)
      found.set(mount.number, { point: mount.point, minors, fd: openMount(proc, mount) });
  return [...found.values()].map(({ fd, ...mount }) => {
    if (fd === undefined)
      throw new SetupError(
        `--freeze cannot reach the file system at ${mount.point}: another one is mounted over it, or it is no folder`,
      );
    return { ...mount, fd };
  });
}

const filesUnder = (folder: string): readonly string[] => filesOn(blockDeviceUnder(folder));

export const isOnOwnDevice = (folder: string): boolean => filesUnder(folder).length > 0;

/** Of any host on this machine. */
export const minorsUnder = (folder: string): readonly number[] =>
  filesUnder(folder).map((file) => Number(DEVICE_FILE.exec(file)?.[2]));
