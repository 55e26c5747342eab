/** Disks may have grown while they were attached (engine.md 5.5, 9.9). */
import { DiskState, ReplicationState } from '../../contract/states';
import { type ActivityLogGeometry } from '../../metadata/layout';
import { type DisksFollowed, followDisks } from '../disk/follow-disks';
import { writableBacking } from '../facts/may-write';
import { type Device, type Resource } from '../model/objects';
import { whenAll } from '../when-all';

/** Internal meta-data move with the end of their disk, or for another geometry of the activity log. */
export function followDeviceDisks(
  device: Device,
  done: (followed: DisksFollowed) => void,
  geometry?: ActivityLogGeometry,
): void {
  const { backing, resource, size: sectors } = device;
  // A move would replace the bitmap on the disk with one that is not loaded yet.
  if (backing === undefined || device.now.disk === DiskState.Attaching)
    return resource.soon(() => done('unchanged'));
  followDisks(backing, sectors, geometry, (followed) => {
    if (followed === 'moved' && backing.metaDisk === backing.dataDisk)
      resource.host.settings.onMetaDataMoved?.(device.minor, backing.dataDisk);
    done(followed);
  });
}

/** Checks the disks' sizes before a handshake, except where a resync runs: `resize` is refused then, too. */
export function lookAtAllDisks({ devices }: Resource, done: () => void): void {
  const idle = devices.filter(
    (device) =>
      writableBacking(device) !== undefined &&
      device.peerDevices.every(({ now }) => now.repl <= ReplicationState.Established),
  );
  whenAll(idle, followDeviceDisks, done);
}
