/**
 * While I/O is suspended, a Primary retains the writes that a lost peer has not made durable, to send them again when it returns (engine.md
 * 10.6). They end early, and start afresh when I/O resumes, if they must not be sent any more or are in the way.
 */
import { DiskState, ReplicationState, Role } from '../../../control/contract/states';
import { isConnected, isSync } from '../../facts/derived';
import { type Connection, type Resource } from '../../model/objects';
import { bitOf } from '../../node-mask';
import { completionWithheld } from './complete-write';
import { loseRequests } from './lost-peer-writes';
import { retainForResend } from './retained-data';

/** After every change of state, and after the cleanup of a connection. */
export function reviewRetainedWrites(resource: Resource): void {
  if (!resource.isSuspended || resource.io.logHead === undefined) return;
  const areToFail =
    resource.now.role !== Role.Primary || resource.devices.every(({ admission }) => admission === 'fails');
  if (!areToFail && !holdUpResync(resource)) return;
  restartAllWrites(resource);
}

/** Quorum returns when a resync ends, and that waits for every write in the transfer log. */
const holdUpResync = ({ now, requiresCopies, devices }: Resource): boolean =>
  now.suspQuorum &&
  requiresCopies &&
  devices.some(
    ({ hasData, peerDevices }) =>
      hasData &&
      peerDevices.some(
        ({ now: { repl, pdsk } }) =>
          isSync(repl) || (repl === ReplicationState.Established && pdsk === DiskState.Inconsistent),
      ),
  );

/** A peer that was given up counts as UpToDate again: it has to get every write that has not completed. */
export function restartAllWrites(resource: Resource): void {
  restartWrites(
    resource,
    resource.connections.filter((connection) => !isConnected(connection)),
  );
}

/** The peer is about to be deleted. */
export function releaseRetainedWrites(connection: Connection): void {
  if (connection.io.sentWrites.length > 0) restartWrites(connection.resource, [connection]);
}

/** Nothing completes that these peers lack: it is written again, after the new current UUID. On a Secondary it fails. */
function restartWrites(resource: Resource, lost: readonly Connection[]): void {
  const owed = lost.reduce((mask, { peerNodeId }) => mask | bitOf(peerNodeId), 0);
  for (let request = resource.io.logHead; request; request = request.next) {
    if (!request.completed) request.enter('restarts');
    else if ((request.barrierMask & owed) !== 0) retainForResend(request);
  }
  for (const connection of lost) loseRequests(connection);
  for (const device of resource.devices) completionWithheld(device);
}
