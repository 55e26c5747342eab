/** Waiting until every write of a device is durable on every peer that gets it. */
import { type Device, type Resource } from '../../model/objects';
import { startNewEpoch } from '../../send/transfer-log';
import { awaitsLossOfDisk } from '../../facts/unflushed-writes';
import { connectedNodes } from '../peers';
import { hasWritesInLog, someWrite } from './logged-writes';

const LOOK_AGAIN_MILLISECONDS = 5;

/**
 * Some write still makes progress: its disk, or a connected peer, has yet to acknowledge or flush it. Writes that a
 * suspended resource retains for a lost peer do not.
 */
export function writesGoOn(resource: Resource): boolean {
  const connected = connectedNodes(resource);
  return someWrite(
    resource,
    ({ localPending, pendingMask, barrierMask }) =>
      localPending || ((pendingMask | barrierMask) & connected) !== 0,
  );
}

/**
 * Blocks new writes, and calls `done` when those in flight have finished, barrier acks included; writes that a suspended resource retains
 * are not waited for. Returns the function that unblocks writes.
 */
export function drainWrites(device: Device, done: () => void): () => void {
  const { resource } = device;
  const release = holdRequests(device);
  const look = (): void => {
    startNewEpoch(resource);
    const isBusy = resource.isSuspended ? writesGoOn(resource) : hasWritesInLog(device);
    if (!isBusy && !awaitsLossOfDisk(device)) done();
    else resource.after(LOOK_AGAIN_MILLISECONDS, look);
  };
  resource.soon(look);
  return release;
}

/** New requests wait until the returned function is called. */
export function holdRequests(device: Device): () => void {
  const { resource, io } = device;
  io.suspendCount++;
  return () => {
    io.suspendCount--;
    resource.host.actions.requestsMayGoOn(device);
  };
}
