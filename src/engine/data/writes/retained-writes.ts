/**
 * While I/O is suspended, a Primary retains the writes that a lost peer has not made durable, to resend them when it returns (engine.md
 * 10.6). If they must not be resent or would block a resync, they leave the transfer log early, and restart when I/O resumes.
 */
import { DiskState } from '../../../contract/states';
import { actsAsEstablished, isConnected, isSync, isSyncTarget } from '../../facts/derived';
import { type Connection, type PeerDevice, type Resource } from '../../model/objects';
import { completionWithheld } from './complete-write';
import { loseRequests, writeAgain } from './lost-peer-writes';

/** After every change of state, and after the cleanup of a connection. */
export function reviewRetainedWrites(resource: Resource): void {
  if (!resource.isSuspended || resource.io.logHead === undefined) return;
  const areToFail = !resource.isPrimary || resource.devices.every(({ admission }) => admission === 'fails');
  if (areToFail || holdUpResync(resource)) restartAllWrites(resource);
}

/**
 * A resync waits for every write in the transfer log, and quorum or data may return only when it ends: a deadlock. A resync to our disk
 * may also overwrite the writes that only a lost peer had.
 */
const holdUpResync = ({ devices }: Resource): boolean =>
  devices.some(({ peerDevices }) =>
    peerDevices.some((peer) => isSyncTarget(peer.now.repl) || delaysQuorum(peer)),
  );

/** A sync target counts as no copy. */
const delaysQuorum = ({ resource, device, now: { repl, pdsk } }: PeerDevice): boolean =>
  device.hasData &&
  resource.now.suspQuorum &&
  resource.requiresCopies &&
  (isSync(repl) || (actsAsEstablished(repl) && pdsk === DiskState.Inconsistent));

/** A peer that was given up counts as UpToDate again: it has to get every write that has not completed. */
export function restartAllWrites(resource: Resource): void {
  const lost = resource.connections.filter((connection) => !isConnected(connection));
  restartWrites(resource, lost);
}

/** The peer is about to be deleted. */
export function releaseRetainedWrites(connection: Connection): void {
  if (connection.io.sentWrites.length > 0) restartWrites(connection.resource, [connection]);
}

/** No write that these peers lack completes: it is repeated after the new current UUID. On a Secondary it fails. */
function restartWrites(resource: Resource, lost: readonly Connection[]): void {
  writeAgain(resource, lost);
  for (const connection of lost) loseRequests(connection, true);
  for (const device of resource.devices) completionWithheld(device);
}
