/** Waiting until every write of a device is durable on every peer that gets it. */
import { DiskState } from '../../../control/contract/states';
import { isConnected } from '../../facts/derived';
import { type Device, type Resource } from '../../model/objects';
import { bitOf } from '../../node-mask';
import { startNewEpoch } from '../../send/transfer-log';

const LOOK_AGAIN_MILLISECONDS = 5;

/**
 * Some write goes on by itself: its disk, or a peer that is there, has yet to answer or to make it durable. What a suspended
 * resource keeps for a lost peer waits until somebody decides.
 */
export function writesGoOn(resource: Resource): boolean {
  let connected = 0;
  for (const peer of resource.connections) if (isConnected(peer)) connected |= bitOf(peer.peerNodeId);
  for (let request = resource.io.logHead; request; request = request.next)
    if (request.localPending || ((request.pendingMask | request.barrierMask) & connected) !== 0) return true;
  return false;
}

/** A peer has refused a write and not said yet that it has lost its disk: until then it passes for one that has everything. */
export const awaitsLossOfDisk = (device: Device): boolean =>
  device.peerDevices.some(({ gotNegAck, now }) => gotNegAck && now.pdsk === DiskState.UpToDate);

function hasWritesUnderWay(device: Device): boolean {
  if (device.resource.cachedSuspended) return writesGoOn(device.resource);
  for (let request = device.resource.io.logHead; request; request = request.next)
    if (request.device === device) return true;
  return false;
}

/**
 * New writes wait from now on. `done` is called when the others are done, barriers included, but for those that a suspended
 * resource keeps: they end when somebody decides so. Returns what lets new writes go on.
 */
export function drainWrites(device: Device, done: () => void): () => void {
  const { resource, io } = device;
  const { scheduler } = resource.host.ports;
  io.suspendCount++;
  const look = (): void => {
    startNewEpoch(resource);
    if (!hasWritesUnderWay(device) && !awaitsLossOfDisk(device)) done();
    else scheduler.after(LOOK_AGAIN_MILLISECONDS, { onTimer: look });
  };
  scheduler.soon({ run: look });
  return () => {
    io.suspendCount--;
    resource.host.actions.requestsMayGoOn(device);
  };
}
