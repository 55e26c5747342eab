/** A backing disk that is a sparse file fails when its file system is full, so a backup stops before that. */
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { reserveOf } from '../channel/backup-line';
import { fromBytes } from '../language/characters';
import { say } from '../program/write-line';
import { fileSystemOf } from '../program/file-system-of';
import { SetupError } from '../command/setup-error';
import { minorsUnder } from './mounts';
import { type Subject } from '../command/subject';

/** Milliseconds between two looks at what another program writes. */
const LOOK_EVERY = 20;
/** Bytes. Logs and the application itself take a little while a program writes elsewhere. */
const NOISE = 4 << 20;

/** Of all resources. */
async function diskFiles({ control }: Subject): Promise<readonly string[]> {
  const disks = (await control.dump()).flatMap(({ devices }) => devices.flatMap(({ disk }) => disk ?? []));
  return disks
    .flatMap(({ backingDevice, metaDevice }) => [backingDevice, metaDevice])
    .map(fromBytes)
    .filter((file) => fs.statSync(file, { throwIfNoEntry: false })?.isFile());
}

/** Bytes that may still be written; negative if the reserve is already in use. */
function roomAt(file: string): number {
  const { bavail, blocks, bsize } = fs.statfsSync(file);
  return bavail * bsize - reserveOf(blocks * bsize);
}

const nearlyFull = (name: string): SetupError =>
  new SetupError(`the file system of ${name} is nearly full, and a backing disk needs the rest`);

/** Throws unless so many bytes may be written. */
export type SpaceWatch = (wanted?: number) => void;

/** For what is written to `place`, a folder or a file. Warns if that is on the resource. */
export async function spaceWatch(subject: Subject, place: string, name: string): Promise<SpaceWatch> {
  const { resource } = subject;
  if (minorsUnder(place).some((minor) => resource.devices.some((device) => device.minor === minor)))
    say(2, `Warning: ${name} is on ${resource.name} itself, and is lost with it.`);
  const own = fileSystemOf(place);
  const isShared = (await diskFiles(subject)).some((file) => fileSystemOf(file) === own);
  return (wanted = 0) => {
    if (isShared && roomAt(place) < wanted) throw nearlyFull(name);
  };
}

/** For another program, which may write anywhere. Rejects as soon as a disk's file system fills up; `work` goes on. */
export async function whileDisksHaveRoom<Result>(
  subject: Subject,
  work: () => Promise<Result>,
): Promise<Result> {
  const files = new Map((await diskFiles(subject)).map((file) => [fileSystemOf(file), file]));
  const limits = [...files.values()].map((file) => ({ file, least: Math.min(0, roomAt(file) - NOISE) }));
  const done = work();
  const state = { hasEnded: false };
  void Promise.allSettled([done]).then(() => (state.hasEnded = true));
  for (; !state.hasEnded; await pause(LOOK_EVERY)) {
    const full = limits.find(({ file, least }) => roomAt(file) < least);
    if (full !== undefined) throw nearlyFull(full.file);
  }
  return done;
}
