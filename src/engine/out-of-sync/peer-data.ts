/** The only writer of `PeerDevice.data`, which qualifies our out-of-sync bits for a peer, and of the last resync decision. */
import { DiskState, ReplicationState } from '../../contract/states';
import { currentUuidOf, isStale } from '../facts/data-trust';
import { actsAsEstablished, getsEstablished, isInResync, isSync, isSyncSource } from '../facts/derived';
import { sameUuid } from '../model/lineage';
import { type PeerDevice } from '../model/objects';
import { type DeviceChange, type PeerDeviceChange } from '../model/state-change';
import { NO_NODES, nodesWhere } from '../node-mask';

const { Off } = ReplicationState;

/** Part of every commit. */
export function notePeerData(node: DeviceChange, peer: PeerDeviceChange): void {
  const { peerDevice, old, new: now } = peer;
  const { data, known } = peerDevice;
  const connects = getsEstablished(peer);
  if (connects) {
    data.hasWritesInDoubt = data.wantsPeersBits = false;
    known.mayHaveReached = 0n;
  }
  if (isSyncSource(old.repl) && now.repl === Off) known.mayHaveReached = peerDevice.announced.currentUuid;
  if (!actsAsEstablished(now.repl)) peerDevice.session.isResyncRefused = false;
  // The flag survives a disconnect, since the peer keeps those data.
  if (connects || isInResync(now.repl)) data.tookOtherData = false;
  else if (actsAsEstablished(now.repl) && takesOtherData(node, peer)) data.tookOtherData = true;
  // An absent peer may get writes that we miss, also under our current UUID.
  else if (now.repl === Off && node.new.disk < DiskState.UpToDate) data.tookOtherData = true;
}

/** The peer becomes the sync target of a third node, or still is one when the resync between us ends. */
function takesOtherData(node: DeviceChange, { old, new: { pdsk } }: PeerDeviceChange): boolean {
  const { Inconsistent, Outdated, UpToDate, DUnknown } = DiskState;
  if (isSync(old.repl)) return pdsk === Inconsistent || (pdsk === Outdated && node.new.disk === UpToDate);
  return actsAsEstablished(old.repl) && old.pdsk !== DUnknown && isStale(pdsk) && pdsk < old.pdsk;
}

/** The peer sets bits for us for blocks that it takes from other nodes. If it has none, our bits alone show what differs. */
export function notePeersBits({ data, peerBits }: PeerDevice): void {
  data.tookOtherData = peerBits > 0;
}

export function noteWritesInDoubt({ data }: PeerDevice): void {
  data.hasWritesInDoubt = true;
}

export function noteResyncRefused({ session }: PeerDevice): void {
  session.isResyncRefused = true;
}

export function wantPeersBits({ data }: PeerDevice): void {
  data.wantsPeersBits = true;
}

export function noteResyncDecided(peerDevice: PeerDevice, pdsk: DiskState): void {
  const { uuids, device } = peerDevice;
  const hasOurUuid = uuids !== undefined && sameUuid(uuids.currentUuid, currentUuidOf(device));
  peerDevice.decision = {
    peerDisk: pdsk,
    wasBlank: pdsk === DiskState.Inconsistent && uuids?.historyUuids.every((uuid) => uuid === 0n) !== false,
    peerInSyncWith: hasOurUuid ? nodesWhere(uuids.bitmapUuids, (uuid) => uuid === 0n) : NO_NODES,
    endedAs: undefined,
  };
}

/** Replaces the decision with a copy: the resync is the same, but code that waits on the old decision stops. */
export function renewDecision(peerDevice: PeerDevice): void {
  peerDevice.decision = peerDevice.decision && { ...peerDevice.decision };
}

export function noteReplicationStopped({ io, resource }: PeerDevice): void {
  io.replicatedUpTo = resource.dagtag;
}
