/** Compares files by what they are, not by their names: links, bind mounts and loop devices give one thing many names. */
import fs from 'node:fs';
import path from 'node:path';
import { realPathOf } from '../../command/storage';
import { blockDeviceAt } from '../../system/device-files';

/** For what does not exist yet, its name in the nearest folder that does. */
function identityOf(file: string): string {
  try {
    const { dev, ino } = fs.statSync(file, { bigint: true });
    return blockDeviceAt(file) ?? `file ${dev}:${ino}`;
  } catch {
    return file === '/' ? '' : `${identityOf(path.dirname(path.resolve(file)))}/${path.basename(file)}`;
  }
}

function attribute(folder: string, name: string): string | undefined {
  const file = `${folder}/${name}`;
  return fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trimEnd() : undefined;
}

/** It and all that it is a part of: the disk of a partition, the file of a loop device, the disks of LVM or RAID. */
function withAllBelow(identity: string): string[] {
  const folder = `/sys/dev/block/${identity}`;
  if (!/^\d+:\d+$/.test(identity) || !fs.existsSync(folder)) return [identity];
  const lower = [
    ...(attribute(folder, 'partition') === undefined ? [] : ['..']),
    ...fs.globSync('slaves/*', { cwd: folder }),
  ].flatMap((place) => attribute(`${folder}/${place}`, 'dev') ?? []);
  const file = attribute(folder, 'loop/backing_file');
  return [identity, ...[...lower, ...(file === undefined ? [] : [identityOf(file)])].flatMap(withAllBelow)];
}

export const isSameFile = (one: string, other: string): boolean => identityOf(one) === identityOf(other);

/** A write to one can change the other. */
export function overlaps(one: string, other: string): boolean {
  const [first, second] = [identityOf(one), identityOf(other)];
  return withAllBelow(first).includes(second) || withAllBelow(second).includes(first);
}

const withParents = (file: string): string[] =>
  file === '/' ? [file] : [file, ...withParents(path.dirname(file))];

/** Also if it is the folder itself, or if only a link on the way to it lies there. */
export function liesIn(file: string, folder: string): boolean {
  const identity = identityOf(folder);
  return [path.resolve(file), realPathOf(file)]
    .flatMap(withParents)
    .some((each) => identityOf(each) === identity);
}
