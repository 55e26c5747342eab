/**
 * Where the workers of a host are, and which one has which resource (docs/internals/workers.md). The first worker's folder is the run
 * directory. Each further one has the same sockets, pid file and lock in `workers/NUMBER`.
 */
import fs from 'node:fs';
import path from 'node:path';
import { hash } from 'node:crypto';

export const FIRST_WORKER = 1;

export const workersFolder = (runDirectory: string): string => path.join(runDirectory, 'workers');
export const workerFolder = (runDirectory: string, worker: number): string =>
  worker === FIRST_WORKER ? runDirectory : path.join(workersFolder(runDirectory), String(worker));

function namesIn(folder: string): string[] {
  try {
    return fs.readdirSync(folder);
  } catch {
    return [];
  }
}

/** The numbers of the workers besides the first that run, or that died and have yet to clean up. */
export const furtherWorkers = (runDirectory: string): number[] =>
  namesIn(workersFolder(runDirectory))
    .filter((name) => /^\d+$/.test(name))
    .map(Number);

export const allWorkerFolders = (runDirectory: string): string[] =>
  [FIRST_WORKER, ...furtherWorkers(runDirectory)].map((worker) => workerFolder(runDirectory, worker));

export interface Placed {
  readonly resource: string;
  readonly worker: number;
  /** Rises with each resource that is created on the host. */
  readonly order: number;
  readonly minors: readonly number[];
}

const SUFFIX = '.placed';
/** A name can be longer than a file's. */
const placedFile = (runDirectory: string, resource: string): string =>
  path.join(workersFolder(runDirectory), hash('sha256', resource).slice(0, 32) + SUFFIX);

function readPlaced(file: string): Placed | undefined {
  try {
    return JSON.parse(fs.readFileSync(file, 'utf8')) as Placed;
  } catch {
    return undefined;
  }
}

/** Only the first worker writes these files, and only while there are further workers. Throws if there is no space. */
export function writePlaced(runDirectory: string, placed: Placed): void {
  const file = placedFile(runDirectory, placed.resource);
  fs.writeFileSync(`${file}.new`, JSON.stringify(placed), { mode: 0o600 });
  fs.renameSync(`${file}.new`, file);
}
export const removePlaced = (runDirectory: string, resource: string): void =>
  fs.rmSync(placedFile(runDirectory, resource), { force: true });

export const allPlaced = (runDirectory: string): Placed[] =>
  namesIn(workersFolder(runDirectory))
    .filter((name) => name.endsWith(SUFFIX))
    .flatMap((name) => readPlaced(path.join(workersFolder(runDirectory), name)) ?? []);

/** Undefined if the resource is down, or the host has a single worker. */
export const workerOf = (runDirectory: string, resource: string): number | undefined =>
  readPlaced(placedFile(runDirectory, resource))?.worker;

export const workerFolderOf = (runDirectory: string, resource: string): string =>
  workerFolder(runDirectory, workerOf(runDirectory, resource) ?? FIRST_WORKER);

/** Whether the sockets and block devices of a minor are this worker's to clean up. Those of unknown minors are the first worker's. */
export function minorsOfWorker(runDirectory: string, worker: number): (minor: number) => boolean {
  const owners = new Map(
    allPlaced(runDirectory).flatMap((one) => one.minors.map((minor) => [minor, one.worker] as const)),
  );
  return (minor) => (owners.get(minor) ?? FIRST_WORKER) === worker;
}
