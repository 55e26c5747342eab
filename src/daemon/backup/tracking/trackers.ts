/** Gives each attached disk its tracker, which keeps its marker in the engine's superblock. */
import { type BackingDevice } from '../../../engine/disk/backing-device';
import { type Host } from '../../../engine/host';
import { type Device } from '../../../engine/model/objects';
import { type Disk, type ErrnoCode, type Log } from '../../../engine/ports';
import { type InputQueue } from '../../network/input-queue';
import { ChangeFiles } from './change-files';
import { ChangeTracker, type MarkerPlace } from './change-tracker';

function placeOf(device: Device, backing: BackingDevice): MarkerPlace {
  const { superblock } = backing;
  return {
    name: `${device.resource.name}/${device.vnr}`,
    found: superblock.changeMarker,
    size: () => device.size * 512,
    store: (marker, done) => {
      if (backing.closed) return backing.scheduler.soon({ run: () => done(false) });
      const isNewCheckpoint = marker !== undefined && marker.file !== superblock.changeMarker?.file;
      const finish = (error: ErrnoCode): void => {
        done(error === 0);
        backing.release();
      };
      const write = (error: ErrnoCode): void => {
        if (error !== 0) {
          backing.onMetaDataError('drbd_md_write');
          return finish(error);
        }
        superblock.changeMarker = marker;
        backing.writeSuperblock(finish);
      };
      backing.hold();
      // With md-flushes, the superblock's writer does that.
      if (isNewCheckpoint && !backing.mdFlushes()) backing.dataDisk.flush({ onDiskDone: write });
      else write(0);
    },
  };
}

/** Undefined for a meta-data disk that several minors share. */
export function minorIn(claim: string): number | undefined {
  const [, minor] = /^minor (\d+)$/.exec(claim) ?? [];
  return minor === undefined ? undefined : Number(minor);
}

/** Undefined as long as `disk` is not the data disk of the minor that has claimed it. */
export type TrackerFinder = (claim: string, disk: Disk) => ChangeTracker | undefined;

export function trackerFinder(
  host: () => Host,
  directory: string,
  queue: InputQueue,
  log: Log,
): TrackerFinder {
  const latest = new Map<number, ChangeTracker>();
  return (claim, disk) => {
    const minor = minorIn(claim) ?? -1;
    const device = host().minors.get(minor);
    if (device?.backing?.dataDisk.port !== disk) return undefined;
    const [place, files] = [placeOf(device, device.backing), new ChangeFiles(directory, minor)];
    const tracker = new ChangeTracker(place, files, queue, log, latest.get(minor)?.fileWork);
    latest.set(minor, tracker);
    return tracker;
  };
}
