/** The other side of pull-ahead: from Behind to SyncTarget (engine.md 10.9). */
import { DiskState, ReplicationState } from '../../../contract/states';
import { syncMetadata } from '../../model/meta-data';
import { type BackingDevice } from '../../disk/backing-device';
import { type PeerDevice } from '../../model/objects';
import { setAllBitsForOthers } from '../../out-of-sync/set-bits';
import { afterDeferred, setState } from '../../state/transaction';
import { adoptInitialUuid } from '../../uuid/resync-uuids';
import { exceedsResyncLimit } from '../resync/parallel-resyncs';
import { runBeforeResyncHelper } from '../resync/resync-start';

const BUSY_MILLISECONDS = 10;

/**
 * The peer has become SyncSource, and its next packets may be writes. They are not read until before-resync-target has seen the consistent
 * disk, and the meta-data say Inconsistent. `done` is called in any case, unless the connection ends.
 */
export function catchUpFromBehind(
  peerDevice: PeerDevice,
  done: () => void,
  adoptUuid = (): void => adoptInitialUuid(peerDevice),
): void {
  const { device, resource, connection } = peerDevice;
  const { repl } = peerDevice.now;
  const { scope } = connection.io;
  const step = (next: (backing: BackingDevice) => void) =>
    scope.guard(() => {
      if (peerDevice.now.repl === repl && device.backing !== undefined) next(device.backing);
      else done();
    });
  const awaitOldWrites = step(() => {
    if (connection.io.activeDiskIo > 0) resource.after(BUSY_MILLISECONDS, awaitOldWrites);
    else runBeforeResyncHelper(peerDevice, 'target', storeBitmap, done);
  });
  const storeBitmap = step((backing) => {
    setAllBitsForOthers(peerDevice, backing.bitmap);
    backing.writeAll(becomeTarget);
  });
  const becomeTarget = step(() => {
    adoptUuid();
    const isBehind = repl === ReplicationState.Behind;
    const how = (tag: string) => ({ hard: true, verbose: true, tag: isBehind ? tag : 'peer-sync-uuid' });
    setState(device, { disk: DiskState.Inconsistent }, how('resync-after-behind'));
    const target = { repl: ReplicationState.SyncTarget, resyncSuspMaxParallel: exceedsResyncLimit(device) };
    setState(peerDevice, target, how('postponed-resync'));
    afterDeferred(resource, () => syncMetadata(device, () => done()));
  });
  awaitOldWrites();
}
