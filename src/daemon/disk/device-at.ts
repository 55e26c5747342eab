/** Finds the device of this host that a path names. */
import fs from 'node:fs';
import { majorOf } from '../block-device/kernel-device';

/** Major number of the kernel module's devices: what has it is none of ours. */
const KERNEL_MAJOR = 147;

interface Named {
  readonly minor: number;
  readonly resourceName: string;
  readonly volume: number;
}

export interface OwnDevices<Device> {
  device(minor: number): Device | undefined;
  devices(): Iterable<Device>;
  /** Where the block devices' nodes are. */
  readonly nodeDirectory: string;
}

export const deviceNumber = (file: string): Promise<number | undefined> =>
  fs.promises.stat(file).then(
    (stat) => (stat.isBlockDevice() ? stat.rdev : undefined),
    () => undefined,
  );

const BY_RESOURCE = '/dev/drbd/by-res/';

/** The device of this host that `file` is, by its usual names or as the same node. */
export async function deviceAt<Device extends Named>(
  file: string,
  own: OwnDevices<Device>,
): Promise<Device | undefined> {
  const rdev = await deviceNumber(file);
  if (rdev !== undefined && majorOf(rdev) === KERNEL_MAJOR) return undefined;
  const minor = /^\/dev\/drbd(\d{1,7})$/.exec(file)?.[1];
  if (minor !== undefined) return own.device(Number(minor));
  const byName = file.startsWith(BY_RESOURCE);
  // Nothing else can be one of ours: no look at all of them for each disk that is opened.
  if (rdev === undefined && !byName) return undefined;
  for (const device of [...own.devices()]) {
    if (byName && file === `${BY_RESOURCE}${device.resourceName}/${device.volume}`) return device;
    if (rdev !== undefined && (await deviceNumber(`${own.nodeDirectory}/drbd${device.minor}`)) === rdev)
      return device;
  }
  return undefined;
}
