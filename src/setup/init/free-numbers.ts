/** A minor and a port that are free as far as this machine knows; `join` checks them on each node. */
import fs from 'node:fs';
import path from 'node:path';
import { fromBytes, toBytes } from '../../language/characters';
import { machineFiles } from '../../language/read-files';
import { whyUnsafe } from '../join/put-file';
import { tryToListen } from '../ports';
import { loadFile, mainConfigFile } from '../read-cluster';
import { type Resource } from '../../config/model';

const FIRST_PORT = 7789;

export interface TakenNumbers {
  readonly minors: readonly number[];
  readonly ports: readonly number[];
}

export function takenNumbers(resources: readonly Resource[]): TakenNumbers {
  const hosts = resources.flatMap((resource) => resource.hosts);
  const ends = resources.flatMap(({ made }) => made.flatMap(({ paths }) => paths.flatMap((one) => one.ends)));
  return {
    minors: hosts.flatMap(({ volumes }) => volumes.flatMap((volume) => volume.minor ?? [])),
    ports: [...hosts, ...ends].flatMap(({ address }) => Number(address?.port) || []),
  };
}

function firstFree(first: number, taken: readonly number[]): number {
  const all = new Set(taken);
  let number = first;
  while (all.has(number)) number++;
  return number;
}

/** For a new resource whose minor or port is in use on a node. `taken`: of each node that is known. */
export function adviceOnNumbers(name: string, taken: readonly TakenNumbers[]): string {
  const minor = firstFree(
    0,
    taken.flatMap(({ minors }) => minors),
  );
  const port = firstFree(
    FIRST_PORT,
    taken.flatMap(({ ports }) => ports),
  );
  return `If ${name} is new, delete the files that 'udrbd init' wrote for it, and repeat that command with --minor ${minor} --port ${port}`;
}

/** `folder`: resource files there count, too, as they may be meant for the same nodes. */
export async function freeNumbers(folder: string, model?: string): Promise<{ minor: number; port: number }> {
  const files = [
    mainConfigFile(),
    ...(model === undefined ? [] : [path.resolve(model)]),
    ...machineFiles
      .glob('*.res', toBytes(folder))
      .map(fromBytes)
      .filter((file) => whyUnsafe(path.resolve(folder, file)) === undefined),
  ];
  const taken = takenNumbers(files.flatMap((file) => loadFile(path.resolve(folder, file)).config.resources));
  const [minors, ports] = [new Set(taken.minors), new Set(taken.ports)];
  const devices = process.env.UDRBD_DEVICE_DIR || '/dev';
  let minor = 0;
  while (minors.has(minor) || fs.existsSync(path.join(devices, `drbd${minor}`))) minor++;
  let port = FIRST_PORT;
  while (ports.has(port) || (await tryToListen(undefined, port)) === 'EADDRINUSE') port++;
  return { minor, port };
}
