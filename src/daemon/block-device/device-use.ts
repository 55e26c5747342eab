/** Who uses a block device, in words, and having the kernel write what it keeps for it. */
import fs from 'node:fs';
import { type ExportedDevice } from '../../engine/application-io';
import { devicePath, type KernelDevice, partitionsOf } from './kernel-device';
import { FLUSHER, type Holder } from './holders';
import { runProgram } from './run-program';

export interface DeviceUse {
  readonly device: ExportedDevice;
  /** Full path of the device node. */
  readonly node: string;
  readonly kernelDevice: KernelDevice;
  readonly holders: readonly Holder[];
  /** So far. */
  readonly requests: number;
  /** Requests are under way. */
  readonly busy: boolean;
}

function nameOf({ command, pid, mountPoint }: Holder): string {
  if (mountPoint !== undefined) return `mounted on ${mountPoint}`;
  if (command === 'kernel')
    return 'swap space, a device on top (LVM, RAID, loop), or a file system that is being unmounted';
  return `${command} (pid ${pid})`;
}
/** Each user once, however many descriptors or mount namespaces have it. */
export const usersOf = ({ holders }: DeviceUse): string[] => [...new Set(holders.map(nameOf))];

/** Writes back and drops what the page cache holds of the device and its partitions; false if that failed. */
export function flushPageCache(device: KernelDevice): Promise<boolean> {
  const partitions = partitionsOf(device)
    .map((name) => `/dev/${name}`)
    .filter((node) => fs.existsSync(node));
  return runProgram(FLUSHER, ['--flushbufs', devicePath(device), ...partitions]).then(
    () => true,
    () => false,
  );
}

/** Has written what file systems and the page cache above the device still keep. Resolves however that ends. */
export async function writeBack(device: KernelDevice, holders: readonly Holder[]): Promise<void> {
  const places = holders.flatMap(({ pid, mountPoint }) =>
    mountPoint === undefined ? [] : [`/proc/${pid}/root${mountPoint}`],
  );
  const steps = places.map((place) => runProgram('sync', ['-f', place]));
  // The file system, too, where it is mounted nowhere any more.
  await Promise.allSettled([...steps, flushPageCache(device)]);
}
