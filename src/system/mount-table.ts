/** The one reader of the kernel's mount tables. */
import fs from 'node:fs';

export interface Mount {
  readonly id: number;
  /** `MAJOR:MINOR`. Btrfs shows a number of its own, with major 0: there only `source` names the device. */
  readonly device: string;
  /** The folder of the file system that is seen at `point`: `/`, but for a bind mount. */
  readonly root: string;
  readonly point: string;
  readonly type: string;
  readonly source: string;
  /** Those of the file system, not of this mount of it. */
  readonly options: readonly string[];
}

/** The kernel writes blanks and their like in octal. */
export const unescapeMount = (text: string): string =>
  text.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));

/** The text of /proc/PID/mountinfo. */
export function parseMounts(table: string): readonly Mount[] {
  return table.split('\n').flatMap((line) => {
    const words = line.includes('\\') ? line.split(' ').map(unescapeMount) : line.split(' ');
    const { 0: id, 2: device = '', 3: root = '', 4: point } = words;
    const { 1: type = '', 2: source = '', 3: options = '' } = words.slice(words.indexOf('-', 5));
    return point === undefined
      ? []
      : { id: Number(id), device, root, point, type, source, options: options.split(',') };
  });
}

/** As the process with that folder in /proc sees them. Throws if it has ended. `lines`: a global pattern for the only ones that matter. */
export function readMounts(proc = '/proc/self', lines?: RegExp): readonly Mount[] {
  const table = fs.readFileSync(`${proc}/mountinfo`, 'utf8');
  return parseMounts(lines === undefined ? table : (table.match(lines) ?? []).join('\n'));
}

export const mountsBelow = (directory: string, mounts = readMounts()): readonly string[] =>
  mounts.map(({ point }) => point).filter((point) => point.startsWith(`${directory}/`));
