/** A minor and a port that are free as far as this machine knows; `join` checks them on each node. */
import fs from 'node:fs';
import path from 'node:path';
import { fromBytes, toBytes } from '../../language/characters';
import { machineFiles } from '../../language/read-files';
import { whyUnsafe } from '../join/put-file';
import { tryToListen } from '../ports';
import { loadFile, mainConfigFile } from '../read-cluster';

const FIRST_PORT = 7789;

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
  const resources = files.flatMap((file) => loadFile(path.resolve(folder, file)).config.resources);
  const hosts = resources.flatMap((resource) => resource.hosts);
  const ends = resources.flatMap(({ made }) => made.flatMap(({ paths }) => paths.flatMap((one) => one.ends)));
  const minors = new Set(hosts.flatMap(({ volumes }) => volumes.map((volume) => volume.minor)));
  const ports = new Set([...hosts, ...ends].map(({ address }) => Number(address?.port)));
  const devices = process.env.UDRBD_DEVICE_DIR || '/dev';
  let minor = 0;
  while (minors.has(minor) || fs.existsSync(path.join(devices, `drbd${minor}`))) minor++;
  let port = FIRST_PORT;
  while (ports.has(port) || (await tryToListen(undefined, port)) === 'EADDRINUSE') port++;
  return { minor, port };
}
