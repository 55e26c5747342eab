/** Sanitize: which peer may run its resync now, and its consequences (engine.md 2.3, S11-S14, S24). */
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { isPromotion, isResyncHeldBack, isSyncSource, isSyncTarget, resyncSuspended } from '../facts/derived';
import { becomes, enters, goesFrom, goesTo } from '../facts/transitions';
import { outOfSyncBits } from '../model/meta-data';
import {
  type OpenChange,
  type OpenDeviceChange,
  type OpenPeerDeviceChange,
  type Side,
} from '../model/state-change';

/** A running resync keeps its source unless another source has at least this many bits (1 MiB) fewer to send. */
export const BITS_WORTH_A_SWITCH = 256;

const isCandidate = (peer: OpenPeerDeviceChange): boolean =>
  isSyncTarget(peer.new.repl) && !isResyncHeldBack(peer.new) && peer.new.pdsk >= DiskState.Outdated;

function desiredTarget(node: OpenDeviceChange): OpenPeerDeviceChange | undefined {
  const bits = (peer: OpenPeerDeviceChange): number => outOfSyncBits(peer.peerDevice);
  const candidates = node.peers.filter(isCandidate);
  const fewest = Math.min(...candidates.map(bits));
  // In a full sync only the peer that has agreed to it knows that it is a source, and reports which other nodes are in sync.
  const current = candidates.findLast(
    ({ old }) => old.repl === ReplicationState.SyncTarget || old.repl === ReplicationState.StartingSyncT,
  );
  const keepsSource = current !== undefined && bits(current) < fewest + BITS_WORTH_A_SWITCH;
  const desired = keepsSource ? current : candidates.findLast((peer) => bits(peer) === fewest);
  const active = node.peers.find((peer) => peer.new.resyncActive);
  return active && active !== desired ? undefined : desired;
}

/** S11: at most one peer device of a device is a running sync target. */
export function selectSyncTarget(node: OpenDeviceChange): void {
  const desired = desiredTarget(node);
  if (desired) desired.new.resyncActive = true;
  for (const peer of node.peers) {
    peer.new.resyncSuspOtherConnection = desired !== undefined && peer !== desired;
    if (isSyncTarget(peer.new.repl))
      peer.new.repl = peer === desired ? ReplicationState.SyncTarget : ReplicationState.PausedSyncT;
  }
}

/** A sync source pauses while it is a sync target itself, or while the resync is suspended for another reason. */
export function pauseSyncSource(node: OpenDeviceChange, peer: OpenPeerDeviceChange): void {
  if (!isSyncSource(peer.new.repl)) return;
  const isTarget = node.peers.some((other) => isSyncTarget(other.new.repl));
  if (isTarget && goesTo(peer, 'repl', ReplicationState.SyncSource))
    peer.new.resyncSuspOtherConnection = true;
  const isPaused = isTarget || resyncSuspended(peer.new, node.new);
  peer.new.repl = isPaused ? ReplicationState.PausedSyncS : ReplicationState.SyncSource;
}

/** S14: a full sync from one peer makes the other peers wait as sources. */
export function pauseOtherPeers(node: OpenDeviceChange, peer: OpenPeerDeviceChange): void {
  if (!goesTo(peer, 'repl', ReplicationState.StartingSyncT)) return;
  for (const { new: other } of node.peers)
    if (other.pdsk >= DiskState.Inconsistent && other.repl === ReplicationState.Established)
      other.repl = ReplicationState.PausedSyncT;
}

/** S24: decides whether writes are replicated to an Inconsistent disk, ours or the peer's. */
export function settleReplication(
  change: OpenChange,
  node: OpenDeviceChange,
  peer: OpenPeerDeviceChange,
): void {
  const connected = (side: Side): boolean => peer.link[side].cstate === ConnectionState.Connected;
  const weAre = (side: Side): boolean => node[side].disk === DiskState.Inconsistent && connected(side);
  const peerIs = (side: Side): boolean => peer[side].pdsk === DiskState.Inconsistent && connected(side);
  const { session } = peer.peerDevice;
  if (becomes(weAre) || enters(peer, isSyncTarget)) peer.new.peerReplication = session.peerReplicationNext;
  if (becomes(peerIs) || enters(peer, isSyncSource)) peer.new.replication = session.replicationNext;
  // A target sends no flush request to a Secondary source, so it could finish without the first writes after our promotion.
  const promotes = isPromotion(change) && isSyncSource(peer.old.repl);
  if (promotes || goesFrom(peer, 'pdsk', DiskState.Inconsistent)) peer.new.replication = true;
}
