/** A host of the lab: a directory with everything that a machine would have for DRBD. */
import fs from 'node:fs';
import path from 'node:path';
import { nodeFolders } from '../program/node-folder';
import { failureDirectory } from '../daemon/lab-failures/failure-files';

export interface LabHost {
  readonly name: string;
  /** Holds the other two. */
  readonly directory: string;
  readonly runDirectory: string;
  readonly disk: string;
  /** All of its disks, where that is not the only one: none for a client. */
  readonly disks?: readonly string[];
  /** Of the device that programs are told of, if that is not 0. */
  readonly firstMinor?: number;
  /** Its own drbd.conf, where that differs from those of the others. */
  readonly configFile?: string;
  /** Its number in the configuration, if that is not its place among the hosts. */
  readonly nodeId?: number;
  /** Devices appear there as /dev/drbdN; undefined without root. */
  readonly deviceDirectory?: string;
  /** In 127.0.0.0/8. */
  readonly address: string;
  readonly port: number;
}

/** Where our programs are: `bin/` next to the bundle, or of the source tree. */
export function programDirectory(): string {
  for (const up of ['..', '../..']) {
    const candidate = path.resolve(__dirname, up, 'bin');
    if (fs.existsSync(path.join(candidate, 'drbdadm'))) return candidate;
  }
  throw new Error('cannot find bin/drbdadm: install udrbd again');
}

/** `alpha=127.1.2.1 beta=127.1.2.2` */
export const hostAddresses = (hosts: readonly LabHost[]): string =>
  hosts.map(({ name, address }) => `${name}=${address}`).join(' ');

export const disksOf = (host: LabHost): readonly string[] => host.disks ?? [host.disk];

/** Makes the host's directory and its empty disks of `size` bytes each. */
export function createHostFiles(host: LabHost, size: number, canFail = false): void {
  fs.mkdirSync(host.runDirectory, { recursive: true, mode: 0o700 });
  if (canFail) fs.mkdirSync(failureDirectory(host.runDirectory), { mode: 0o700 });
  if (host.deviceDirectory !== undefined) fs.mkdirSync(host.deviceDirectory, { mode: 0o700 });
  for (const file of disksOf(host)) {
    const disk = fs.openSync(file, 'wx', 0o600);
    fs.ftruncateSync(disk, size);
    fs.closeSync(disk);
  }
}

/** Handlers get them from the daemon. */
function ownVariables(host: LabHost, configFile: string): Record<string, string> {
  const { deviceDirectory, firstMinor = 0 } = host;
  return {
    UDRBD_LAB: path.dirname(host.directory),
    UDRBD_HOST: host.name,
    UDRBD_ADDRESS: host.address,
    UDRBD_DEVICE:
      deviceDirectory === undefined
        ? `nbd+unix:///?socket=${deviceSocket(host, firstMinor)}`
        : path.join(deviceDirectory, `drbd${firstMinor}`),
    ...(deviceDirectory !== undefined && { UDRBD_BLOCK_DEVICES: 'yes', UDRBD_DEVICE_DIR: deviceDirectory }),
    UDRBD_RUN_DIR: host.runDirectory,
    UDRBD_CONFIG: host.configFile ?? configFile,
    __DRBD_NODE__: host.name,
  };
}

/** The environment of a program on that host: our programs come first. */
export function hostEnvironment(host: LabHost, configFile: string): NodeJS.ProcessEnv {
  const searchPath = [programDirectory(), ...nodeFolders(), process.env.PATH ?? '/usr/bin:/bin'].join(':');
  const environment: NodeJS.ProcessEnv = {
    ...process.env,
    PATH: searchPath,
    ...ownVariables(host, configFile),
  };
  // The machine's own helper program knows nothing of a lab.
  if (environment.UDRBD_USERMODE_HELPER !== 'disabled') delete environment.UDRBD_USERMODE_HELPER;
  // Each host has its votes in its own run directory.
  delete environment.UDRBD_VOTES_DIR;
  return environment;
}

/** The unix socket on which the host's daemon serves minor `minor`. */
export const deviceSocket = (host: LabHost, minor: number): string =>
  path.join(host.runDirectory, `drbd${minor}.sock`);
