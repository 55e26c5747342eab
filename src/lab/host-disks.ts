/** Which disks a host of the lab has. */
import fs from 'node:fs';
import path from 'node:path';
import { type ResourceSnapshot } from '../contract/snapshot';
import { type DiskRecord, EVERY_DISK, readFailures } from '../daemon/lab-failures/failure-files';
import { disksOf, type LabHost } from './lab-host';

export type HostDisk = Omit<DiskRecord, 'failure'>;

export const realFile = (file: string): string => (fs.existsSync(file) ? fs.realpathSync(file) : file);

/** The lab names its disks after their volumes. */
function madeByLab(file: string): HostDisk {
  const name = path.basename(file);
  const [, resource, volume] = /^disk-(.+)-(\d+)$/.exec(name === 'disk' ? 'disk-r0-0' : name) ?? [];
  return { file: realFile(file), ...(resource !== undefined && { volume: `${resource}/${volume}` }) };
}

/** Those that the lab made, those that have a failure, and those that its `resources` have attached. */
export function hostDisks(host: LabHost, resources: readonly ResourceSnapshot[]): readonly HostDisk[] {
  const failing = readFailures(host.runDirectory)
    .disks.filter(({ file }) => file !== EVERY_DISK)
    .map(({ failure: _, ...disk }) => disk);
  const attached = resources.flatMap(({ name, devices }) =>
    devices.flatMap(({ volume, disk }) =>
      (disk === undefined ? [] : [disk.backingDevice, disk.metaDevice])
        .filter((file) => path.isAbsolute(file))
        .map((file) => ({ file: realFile(file), volume: `${name}/${volume}` })),
    ),
  );
  const all = [...failing, ...disksOf(host).map(madeByLab), ...attached];
  return [...new Map(all.map((disk) => [disk.file, disk])).values()];
}
