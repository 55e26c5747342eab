/** Which file systems lie on devices of udrbd, also through partitions, LVM or LUKS. */
import fs from 'node:fs';
import path from 'node:path';
import { runDirectoryPath } from '../../control/channel/run-directory';
import { blockDeviceAt } from '../../system/device-files';

interface Mount {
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

const unescaped = (text: string): string =>
  text.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));

function mounts(): readonly Mount[] {
  const table = fs.readFileSync('/proc/self/mountinfo', 'utf8');
  return [...table.matchAll(/^\d+ \d+ (\S+) \S+ (\S+) .* - \S+ (\S+) /gm)].map(
    ([, number = '', point = '', source = '']) => {
      // Btrfs shows a number of its own.
      const device = number.startsWith('0:')
        ? source.startsWith('/') && blockDeviceAt(unescaped(source))
        : number;
      return { point: unescaped(point), number, files: device ? filesBelow(`/sys/dev/block/${device}`) : [] };
    },
  );
}

/** One for each file system on these minors of the host with that run directory. */
export function mountPointsOf(runDirectory: string, minors: readonly number[]): readonly string[] {
  const isWanted = (file: string): boolean => {
    const [, directory, minor] = DEVICE_FILE.exec(file) ?? [];
    return directory === fs.realpathSync(runDirectory) && minors.includes(Number(minor));
  };
  const found = mounts().filter(({ files }) => files.some(isWanted));
  return found
    .filter((mount) => found.find(({ number }) => number === mount.number) === mount)
    .map(({ point }) => point);
}

export function isOnOwnDevice(folder: string): boolean {
  const real = path.join(fs.realpathSync(folder), '/');
  const above = mounts().filter(({ point }) => real.startsWith(path.join(point, '/')));
  return (above.toSorted((a, b) => a.point.length - b.point.length).at(-1)?.files.length ?? 0) > 0;
}
