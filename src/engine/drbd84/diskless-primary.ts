/**
 * A new current UUID for a diskless Primary. In DRBD 9 that Primary creates it. In 8.4 the Secondary does, when it
 * learns that the Primary has no disk, and the Primary exposes what it is told.
 */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { hasOwnData, reportedBitmapUuid, servesData } from '../facts/node-data';
import { type PeerDevice } from '../model/objects';
import { whenStateChanges } from '../model/waiters';
import { newCurrentUuid } from '../uuid/new-current-uuid';
import { connectAgain, pauseUntilTask, volumeOf } from './session';

/** On the Secondary. The diskless Primary's next write is not read from the socket before the UUID is stored. */
export function createUuidForDisklessPrimary(peerDevice: PeerDevice): void {
  const { device, connection, now, slot } = peerDevice;
  if (volumeOf(peerDevice).peerRole !== Role.Primary || connection.now.cstate !== ConnectionState.Connected)
    return;
  if (now.repl === ReplicationState.Off || now.pdsk > DiskState.Failed || !hasOwnData(device)) return;
  if (slot?.bitmapUuid !== 0n) return;
  newCurrentUuid(device, false, pauseUntilTask(connection));
}

/** On the diskless Primary: no write completes before the peer has reported a bitmap UUID for our disk. `done(false)`: the peer is gone. */
export function awaitUuidOfPeer(peerDevice: PeerDevice, done: (settled: boolean) => void): void {
  const { connection, resource, device } = peerDevice;
  const hasRotated = (): boolean => reportedBitmapUuid(peerDevice.uuids, resource.nodeId) !== 0n;
  // A disk of ours that is attached or Negotiating is compared in a handshake instead.
  const isSettled = (): boolean => device.now.disk >= DiskState.Negotiating || hasRotated();
  if (isSettled()) return done(true);
  const { koCount, timeout } = connection.options;
  const timer = resource.after(Math.max(1, koCount) * timeout * 100, () =>
    connectAgain(connection, 'The peer has not created a new current UUID'),
  );
  whenStateChanges(resource, () => {
    if (servesData(peerDevice) && !isSettled()) return false;
    timer.cancel();
    done(servesData(peerDevice));
    return true;
  });
}
