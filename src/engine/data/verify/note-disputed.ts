/** The disks differ in a range, and no majority says which is right. Both versions are to outlast the resync after a crash. */
import { addDisputed } from '../../disk/disputed-blocks';
import { type Device } from '../../model/objects';
import { type SectorRange } from '../../sector-range';
import { upToDateBacking } from '../reads/copies';

/** How often a range is tried while its extents are being written to, and the milliseconds between two tries. */
const [TRIES, PAUSE] = [600, 100];

export function noteDisputed(device: Device, range: SectorRange, tries = TRIES): void {
  const backing = upToDateBacking(device);
  if (backing === undefined || range.sector + range.sectors > device.size) return;
  const { activityLog, superblock, superblockWriter } = backing;
  // A write that is under way relies on the activity log.
  if (activityLog.contended || activityLog.inUse(range.sector, range.sectors)) {
    if (tries > 0) device.resource.after(PAUSE, () => noteDisputed(device, range, tries - 1));
  } else if (addDisputed(superblock, range)) {
    // So does an earlier one, until its bits are stored and its data flushed.
    superblockWriter.followBitmap();
    backing.writeSuperblock();
  }
}
