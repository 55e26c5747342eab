/** Disks may have grown while they were attached (engine.md 5.5, 9.9). */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { type DisksFollowed, followDisks, type FollowRequest } from '../disk/follow-disks';
import { type Device, type Resource } from '../model/objects';
import { whenAll } from '../when-all';

/** Internal meta-data move with the end of their disk, or for another geometry of the activity log. */
export function followDeviceDisks(
  device: Device,
  request: FollowRequest,
  done: (followed: DisksFollowed) => void,
): void {
  const { ports, settings } = device.resource.host;
  const { backing } = device;
  if (backing === undefined) return ports.scheduler.soon({ run: () => done({ kind: 'unchanged' }) });
  followDisks(backing, request, (followed) => {
    if (followed.kind === 'moved' && backing.metaDisk === backing.dataDisk)
      settings.onMetaDataMoved?.(device.minor, backing.dataDisk);
    done(followed);
  });
}

/** Checks the disks' sizes before a handshake, except where a resync runs: `resize` is refused then, too. */
export function lookAtAllDisks({ devices }: Resource, done: () => void): void {
  const idle = devices.filter(
    ({ backing, now, peerDevices }) =>
      backing !== undefined &&
      now.disk >= DiskState.Inconsistent &&
      peerDevices.every((peer) => peer.now.repl <= ReplicationState.Established),
  );
  whenAll(idle, (device, followed) => followDeviceDisks(device, { sectors: device.size }, followed), done);
}
