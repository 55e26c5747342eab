/**
 * The peers that follow a Primary into its next generation say so when they have stored it (engine.md 4.6). Until then no write of it is
 * answered: a peer that loses its power before that would share the former generation with whoever was left behind, and the write with
 * nobody.
 */
import { ConnectionState, DiskState, ReplicationState } from '../../control/contract/states';
import { type Connection, type Device, type PeerDevice } from '../objects';
import { currentUuidOf } from '../state/data-trust';
import { logLine } from '../state/object-log';
import { whenStateChanges } from '../state/waiters';
import { sameUuid } from './lineage';
import { follows } from './node-data';
import { noteUnconfirmed } from './note-node-data';

/** A follower that has been silent for so long is pinged: it may be dead. */
const PING_AFTER_MILLISECONDS = 2000;

/** As for a write that it does not acknowledge (engine.md 6.3). No timeout lets a write complete. */
const isOverdue = ({ options: { koCount, timeout } }: Connection, milliseconds: number): boolean =>
  koCount > 0 && milliseconds >= koCount * timeout * 100;

/** The target of a third node's resync may still count as UpToDate here (engine.md 5.6 step 6). It takes the UUID when that resync ends. */
const isFollower = ({ now, reportedDisk, connection }: PeerDevice): boolean =>
  connection.capabilities.followsNewUuids &&
  now.repl === ReplicationState.Established &&
  now.pdsk === DiskState.UpToDate &&
  reportedDisk !== DiskState.Inconsistent;
/** It was to follow, and went while the UUID was being stored: no bitmap UUID names what it has. */
const hasLeftMeanwhile = (peer: PeerDevice): boolean =>
  !follows(peer) &&
  peer.bitmapSlot >= 0 &&
  peer.device.backing?.superblock.peers[peer.peerNodeId]?.bitmapUuid === 0n;
const isAt = ({ uuids }: PeerDevice, uuid: bigint): boolean =>
  uuids === undefined || sameUuid(uuids.currentUuid, uuid);

/**
 * Calls `done` when all have it, possibly at once; `former` is the generation before. A Primary without a disk has its own way
 * (data/writes/confirm-generation.ts).
 */
export function whenFollowed(device: Device, former: bigint, done: () => void): void {
  const { resource } = device;
  const current = device.backing?.superblock.currentUuid;
  if (current === undefined || sameUuid(current, former)) return done();
  let awaited = device.peerDevices.filter(
    (peer) => (isFollower(peer) && !isAt(peer, current)) || hasLeftMeanwhile(peer),
  );
  const isSettled = (): boolean => {
    // Another Primary has created the next one, or our disk is gone: nobody will confirm this one.
    if (!sameUuid(currentUuidOf(device), current)) return true;
    // A peer whose disk has failed may name the UUID that it could not store.
    const silent = awaited.filter((peer) => !isAt(peer, current) || !isFollower(peer));
    awaited = silent.filter(isFollower);
    for (const peer of silent) if (!awaited.includes(peer)) noteUnconfirmed(peer, former);
    return awaited.length === 0;
  };
  if (isSettled()) return done();
  const { ports, peerActions } = resource.host;
  let waited = 0;
  const remind = {
    onTimer: (): void => {
      timer = ports.scheduler.after(PING_AFTER_MILLISECONDS, remind);
      waited += PING_AFTER_MILLISECONDS;
      for (const { connection } of awaited) {
        if (isOverdue(connection, waited)) giveUp(connection);
        else peerActions.pingPeer(connection, () => undefined);
      }
    },
  };
  let timer = ports.scheduler.after(PING_AFTER_MILLISECONDS, remind);
  whenStateChanges(resource, () => {
    if (!isSettled()) return false;
    timer.cancel();
    done();
    return true;
  });
}

function giveUp(connection: Connection): void {
  logLine(connection, 'error', 'The peer has not confirmed the new current UUID, connecting again.');
  connection.resource.host.peerActions.failConnection(connection, ConnectionState.Timeout);
}
