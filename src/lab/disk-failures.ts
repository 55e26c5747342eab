/** Failures of the disks of a lab's host: those that the lab made, and those of the software under test. */
import {
  changeDisk,
  type DiskFailure,
  EVERY_DISK,
  failureOfDisk,
  forgetDisk,
  readFailures,
} from '../daemon/lab-failures/failure-files';
import { type HostDisk } from './host-disks';
import { type LabHost } from './lab-host';

export const diskChanges = [
  'fail-reads',
  'fail-writes',
  'full',
  'slow',
  'hang',
  'lie-about-flushes',
  'mend',
] as const;
export type DiskChange = (typeof diskChanges)[number];

function changed(before: DiskFailure, change: DiskChange, delay: number): DiskFailure {
  switch (change) {
    case 'fail-reads':
      return { ...before, reads: 'fail' };
    case 'fail-writes':
      return { ...before, writes: 'fail' };
    case 'full':
      return { ...before, writes: 'full' };
    case 'slow':
      return { ...before, delay };
    case 'hang':
      return { ...before, hangs: true };
    case 'lie-about-flushes':
      return { ...before, flushes: 'lie' };
    case 'mend':
      return {};
  }
}

/** Without `disks`: all that the host has now or attaches later. `delay` of a slow disk in milliseconds. */
export function changeDisks(
  { runDirectory }: LabHost,
  change: DiskChange,
  disks: readonly HostDisk[] | undefined,
  delay: number,
): void {
  const now = readFailures(runDirectory).disks;
  for (const disk of disks ?? [{ file: EVERY_DISK }, ...now]) {
    if (disks === undefined && change === 'mend') forgetDisk(runDirectory, disk.file);
    else
      changeDisk(runDirectory, { ...disk, failure: changed(failureOfDisk(now, disk.file), change, delay) });
  }
}
