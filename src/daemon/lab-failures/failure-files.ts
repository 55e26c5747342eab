/**
 * The failures that a lab asks of one of its daemons: small files in the folder `failures` of the run directory, one for
 * each peer and each disk. `udrbd lab` makes the folder; a daemon that finds none has none of this.
 */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';

/** What happens to the packets of one direction. */
export interface LinkFailure {
  readonly cut?: boolean;
  /** Milliseconds. */
  readonly delay?: number;
  readonly jitter?: number;
  /** Bytes a second. */
  readonly rate?: number;
  /** Share of packets that get lost, 0 to 1. */
  readonly loss?: number;
}
/** Between this host and a peer. */
export interface PeerFailure {
  /** The peer has no power: nothing comes from it, not even the end of a connection. */
  readonly off?: boolean;
  readonly out?: LinkFailure;
  readonly in?: LinkFailure;
}
export interface DiskFailure {
  readonly reads?: 'fail';
  readonly writes?: 'fail' | 'full';
  /** Milliseconds that each operation takes longer. */
  readonly delay?: number;
  /** Flushes succeed and do nothing. */
  readonly flushes?: 'lie';
  /** No operation ends until the disk is mended. */
  readonly hangs?: true;
}
/** Stands for each disk of the host that has no record of its own. */
export const EVERY_DISK = '*';
export interface DiskRecord {
  /** The real path of the disk, or `EVERY_DISK`. */
  readonly file: string;
  /** RESOURCE/VOLUME, by which the user can still name a disk that DRBD has detached. */
  readonly volume?: string;
  readonly failure: DiskFailure;
}
export interface Failures {
  /** By address. */
  readonly peers: ReadonlyMap<string, PeerFailure>;
  readonly disks: readonly DiskRecord[];
}

export function failureOfDisk(records: readonly DiskRecord[], file: string): DiskFailure {
  const recordOf = (name: string): DiskRecord | undefined => records.find((one) => one.file === name);
  return (recordOf(file) ?? recordOf(EVERY_DISK))?.failure ?? {};
}

export const failureDirectory = (runDirectory: string): string => path.join(runDirectory, 'failures');
/** Where the daemon is told to look at the files again, or that it has no power any more. */
export const failureSocket = (workerFolder: string): string => path.join(workerFolder, 'failures.sock');
/** Where the host's drbd-proxy is told to look again. */
export const proxyFailureSocket = (runDirectory: string): string => path.join(runDirectory, 'proxy-lab.sock');

const PEER = 'peer-';
const DISK = 'disk-';
const END = '.json';

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** `udrbd lab` alone writes these files. */
function readAll<T extends object>(
  directory: string,
  prefix: string,
  isFailure: (value: unknown) => value is T,
): ReadonlyMap<string, T> {
  const found = new Map<string, T>();
  for (const name of fs.existsSync(directory) ? fs.readdirSync(directory) : []) {
    if (!name.startsWith(prefix) || !name.endsWith(END)) continue;
    try {
      const value: unknown = JSON.parse(fs.readFileSync(path.join(directory, name), 'utf8'));
      if (isFailure(value)) found.set(name.slice(prefix.length, -END.length), value);
    } catch {
      // The failure has just been repaired.
    }
  }
  return found;
}

export function readFailures(runDirectory: string): Failures {
  const directory = failureDirectory(runDirectory);
  return {
    peers: readAll(directory, PEER, (value): value is PeerFailure => isObject(value)),
    disks: [...readAll(directory, DISK, (value): value is DiskRecord => isObject(value)).values()],
  };
}

/** Writes, or removes if nothing is left of it, whole: the daemon may look at any time. */
function change(file: string, failure: object): void {
  if (Object.keys(failure).length === 0) {
    fs.rmSync(file, { force: true });
    return;
  }
  const draft = `${file}.${process.pid}`;
  fs.writeFileSync(draft, JSON.stringify(failure), { mode: 0o600 });
  fs.renameSync(draft, file);
}
export function changePeer(runDirectory: string, address: string, failure: PeerFailure): void {
  change(path.join(failureDirectory(runDirectory), `${PEER}${address}${END}`), failure);
}
const diskFile = (runDirectory: string, file: string): string =>
  path.join(failureDirectory(runDirectory), `${DISK}${hash('sha256', file)}${END}`);
export function changeDisk(runDirectory: string, record: DiskRecord): void {
  change(diskFile(runDirectory, record.file), record);
}
export function forgetDisk(runDirectory: string, file: string): void {
  change(diskFile(runDirectory, file), {});
}
