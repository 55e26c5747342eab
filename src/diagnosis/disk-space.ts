/** Disks that are sparse files, and the room that their file system has left for them. All sizes are in bytes. */
import { shellWord } from '../program/shell';
import { type Case, type Finding, ofVolume, type Step, Weight } from './finding';
import { sizeText } from './quantities';

/** What stat(2) and statfs(2) say of a file. */
export interface FileSpace {
  readonly path: string;
  readonly fileSystem: number;
  /** The holes: by so much it can still grow. */
  readonly unallocated: number;
  readonly free: number;
  readonly total: number;
}

export interface VolumeSpace extends Pick<FileSpace, 'path' | 'free' | 'total'> {
  readonly volume: number;
  /** The holes of all this host's disks on that file system; 0 if this one has none. */
  readonly promised: number;
}

/** The share of a file system below which its free space is low. */
const LOW = 0.1;

export const unallocatedIn = ({ size, blocks }: { size: number; blocks: number }): number =>
  Math.max(0, size - blocks * 512);

/** From the files of all of a host's disks: what the disk at `path` has, if it is one of them. */
export function spaceFinder(
  files: readonly FileSpace[],
): (volume: number, path: string | undefined) => readonly VolumeSpace[] {
  const byPath = new Map<string | undefined, FileSpace>(files.map((file) => [file.path, file]));
  const holes = new Map<number, number>();
  for (const { fileSystem, unallocated } of byPath.values())
    holes.set(fileSystem, (holes.get(fileSystem) ?? 0) + unallocated);
  return (volume, path) => {
    const file = byPath.get(path);
    if (file === undefined) return [];
    const promised = file.unallocated === 0 ? 0 : (holes.get(file.fileSystem) ?? 0);
    return [{ volume, path: file.path, free: file.free, total: file.total, promised }];
  };
}

export const lowSpace = ({ space = [] }: Pick<Case, 'space'>): readonly VolumeSpace[] =>
  space.filter(({ free, total, promised }) => free < promised && free < total * LOW);

export const bytesText = (bytes: number): string => sizeText(bytes / 512);

export const makeRoomStep = ({ host }: Pick<Case, 'host'>, { path }: Pick<VolumeSpace, 'path'>): Step => ({
  first: `free space on the file system that holds ${path} on ${host}, or make it larger`,
  command: `df -h ${shellWord(path)}`,
  effect: 'shows the free space; changes nothing',
});

export const spaceFindings = (subject: Case): readonly Finding[] =>
  lowSpace(subject).map((space) => ({
    id: 'low-space',
    weight: Weight.Degraded,
    title: `little space left for the disk${ofVolume(subject, space.volume)}`,
    meaning:
      `${space.path} is a sparse file. Its file system has ${bytesText(space.free)} of ${bytesText(space.total)} free, ` +
      `and the disks on it can still grow by ${bytesText(space.promised)}.`,
    data: 'When the file system is full, writes to new blocks wait until there is room.',
    steps: [makeRoomStep(subject, space)],
  }));
