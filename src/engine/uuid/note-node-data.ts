/**
 * Records what the UUIDs do not show about a node's data: `KnownUuids.mayBeOnCurrent`, `lastDiskUuid`, `lostDiskUuid` and `followedUuid`.
 * Lint ensures that only this file sets them; node-data.ts draws the conclusions.
 */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { type Superblock09 } from '../../metadata/superblock-09';
import { PeerFlag } from '../../metadata/superblock-flags';
import { currentUuidOf, isUnknownTo } from '../facts/data-trust';
import { hasOwnData, isDiskAbsent } from '../facts/node-data';
import { superblockOf } from '../model/meta-data';
import { type Device, ownNode, type PeerDevice, type PeerDeviceState, wantsBitmap } from '../model/objects';
import { type DeviceChange, type PeerDeviceChange, type Side, type StateChange } from '../model/state-change';
import { hasNode, nodesOf, NO_NODES, nodeBit, type NodeMask, nodesWhere } from '../node-mask';
import { noteBasesLoaded, noteCompared } from '../out-of-sync/bitmap-basis';
import { takeBackVote } from './store-vote';
import { setBitmapUuid } from './stored-uuids';
import { noteUnstoredUuid } from './unstored-uuid';
import { getsEstablished, getsWrites, isPromotion, isSyncSource, losesPrimary } from '../facts/derived';
import { type WriteRequest } from '../model/write-request';
import { isAnnounced, reportsUuid, sameUuid } from '../model/lineage';
import { mayHaveEndedResync, mayNotHaveBegunResync } from '../facts/absent-disk';

/** Part of every commit. */
export function noteNodeData(change: StateChange, node: DeviceChange): void {
  const { device, old, new: now } = node;
  for (const peer of node.peers) {
    const bit = nodeBit(peer.peerDevice.peerNodeId);
    if (isCompared(peer))
      device.known.mayBeOnCurrent =
        (device.known.mayBeOnCurrent & ~bit) |
        (peer.new.pdsk >= DiskState.Outdated ? caughtUpWith(peer.peerDevice) : NO_NODES);
    if (mayShareOurUuid(change, node, peer)) device.known.mayBeOnCurrent |= bit;
    if (isLoweredAfterRefusal(change, peer)) needUuidWithout(peer.peerDevice);
    if (mayRecover(peer)) device.known.keepRefusing &= ~bit;
    noteUnstoredUuid(peer);
    noteCompared(node, peer);
  }
  if (beginsToWrite(change, node)) device.known.mayBeOnCurrent |= unconfiguredNodes(device);
  if (now.disk === DiskState.UpToDate) device.known.followedUuid = 0n;
  if (old.disk >= DiskState.Inconsistent && now.disk < DiskState.Inconsistent)
    device.known.lostDiskUuid = old.disk === DiskState.UpToDate ? currentUuidOf(device) : 0n;
  // Another Primary's writes complete without our noticing.
  if (change.old.role !== Role.Primary || change.links.some((link) => link.old.peerRole === Role.Primary))
    device.known.lostDiskUuid = 0n;
}

/** The peer's disk is attached, raised or back, or a third node may be resyncing it. */
const mayRecover = ({ old, new: now }: PeerDeviceChange): boolean =>
  now.pdsk > old.pdsk || (now.resyncSuspPeer && !old.resyncSuspPeer);

/** The peer's disk has just been compared with ours. A handshake proves nothing about a detached disk. */
function isCompared({ peerDevice, old, new: now }: PeerDeviceChange): boolean {
  const isSeen = ({ repl, pdsk }: typeof now): boolean =>
    repl > ReplicationState.Off && (pdsk >= DiskState.Inconsistent || !wantsBitmap(peerDevice));
  return isSeen(now) && !isSeen(old);
}

/** Absent nodes that this peer reports in sync under our current UUID. The peer forgets that when we resync it. */
function caughtUpWith({ device, uuids, peerNodeId }: PeerDevice): NodeMask {
  if (uuids === undefined || !sameUuid(uuids.currentUuid, currentUuidOf(device))) return NO_NODES;
  const hasCaughtUp = ({ now, bitmapSlot, slot, peerNodeId: node }: PeerDevice): boolean =>
    node !== peerNodeId &&
    isDiskAbsent(now) &&
    bitmapSlot >= 0 &&
    slot?.bitmapUuid !== 0n &&
    uuids.bitmapUuids[node] === 0n;
  return nodesOf(device.peerDevices.filter(hasCaughtUp));
}

/**
 * The one rule for nodes that miss the next write. We do not guess what such a node holds: it may have our current UUID if it has just
 * stopped getting our writes, or if a third node may have given it that UUID, which is whenever a node begins to write or to get writes.
 */
function mayShareOurUuid(change: StateChange, node: DeviceChange, peer: PeerDeviceChange): boolean {
  const takesPart = (one: PeerDeviceChange, side: Side): boolean =>
    getsWrites(one.peerDevice, one[side], node[side]) ||
    (one[side].repl > ReplicationState.Off && !wantsBitmap(one.peerDevice));
  // A bitmap UUID of 0 on our own disk says so already.
  const isRecorded = hasOwnData(node.device) && peer.peerDevice.slot?.bitmapUuid === 0n;
  if (isRecorded || takesPart(peer, 'new')) return false;
  // DRBD 8.4 keeps one UUID for a resync, however often that is interrupted. It is always the only peer.
  const isTarget84 =
    peer.peerDevice.connection.capabilities.speaks84 && peer.old.pdsk === DiskState.Inconsistent;
  if (isTarget84 && peer.new.repl !== ReplicationState.Ahead)
    return mayHaveEndedResync(peer) || (takesPart(peer, 'old') && mayNotHaveBegunResync(peer.peerDevice));
  if (takesPart(peer, 'old') || losesPrimary(peer.link)) return true;
  const hasThirdNode = node.peers.length > 1 || !wantsBitmap(peer.peerDevice);
  return hasThirdNode && beginsToWrite(change, node);
}

/** This node becomes Primary, or a peer of this Primary begins to get its writes. */
const beginsToWrite = (change: StateChange, node: DeviceChange): boolean =>
  change.new.role === Role.Primary && (isPromotion(change) || node.peers.some(getsEstablished));

/** Nodes that exist by our meta-data or a peer's, but are no peers here: after `del-peer`, or before our `adjust`. Our peers may resync them. */
function unconfiguredNodes(device: Device): NodeMask {
  const { backing, peerDevices, resource } = device;
  let nodes = backing === undefined ? NO_NODES : nodesWhere(superblockOf(device).peers, isAnnounced);
  for (const { uuids } of peerDevices) nodes |= uuids?.knownNodes ?? NO_NODES;
  return nodes & ~nodesOf(peerDevices) & ~ownNode(resource);
}

/** A peer that was connected when the disk was last in use may have finished a resync that the meta-data do not record. */
export function noteAttached(device: Device, superblock: Superblock09): void {
  noteBasesLoaded(device, superblock);
  device.known.mayBeOnCurrent = nodesWhere(
    superblock.peers,
    (slot) => (slot.flags & PeerFlag.CONNECTED) !== 0 && slot.bitmapUuid !== 0n,
  );
  const { resource, exposedUuid } = device;
  if (!resource.usesQuorum || resource.now.role === Role.Primary) return;
  // The exposed UUID may come from a Primary without quorum. No write has completed under it then, and it has not got our vote.
  const followed = device.vote.uuid || exposedUuid;
  if (isUnknownTo(device, followed)) device.known.followedUuid = followed;
}

/**
 * A diskless Primary connects. If it exposed the UUID of our vote and now exposes that of our disk, it has taken its UUID back, and no write
 * has completed under it. The vote would not become void otherwise: we would wait to see that Primary's disk, which is too old to attach.
 */
export function followTakenBackUuid(peer: PeerDevice): void {
  const { device, known } = peer;
  const isOurs = device.backing !== undefined && reportsUuid(peer, currentUuidOf(device));
  if (!isOurs || !isUnknownTo(device, device.vote.uuid)) return;
  if (!sameUuid(known.formerExposedUuid, device.vote.uuid)) return;
  if (sameUuid(device.known.followedUuid, device.vote.uuid)) device.known.followedUuid = 0n;
  takeBackVote(device, device.vote.uuid);
}

export function noteOwnDiskUuid(device: Device, currentUuid: bigint): void {
  device.known.lastDiskUuid = currentUuid;
}

/** A peer that disconnected before confirming may hold the former or the new UUID, so another one has to follow. */
export function noteUnconfirmed({ device, peerNodeId, slot }: PeerDevice, former: bigint): void {
  device.known.mayBeOnCurrent |= nodeBit(peerNodeId);
  if (slot?.bitmapUuid === 0n) setBitmapUuid(device, peerNodeId, former);
}

/** The node was in sync. The UUID of day 0 that its entry gets now does not prove that its disk is older. */
export function noteSlotFreed(device: Device, node: number): void {
  device.known.mayBeOnCurrent |= nodeBit(node);
}

/** No absent node can have the UUID that has just been created. */
export function noteNewCurrentUuid(device: Device): void {
  device.known.mayBeOnCurrent = NO_NODES;
  for (const { now, slot } of device.peerDevices) {
    if (slot !== undefined && now.repl === ReplicationState.Off)
      slot.flags = (slot.flags & ~PeerFlag.CONNECTED) >>> 0;
  }
}

/** Reverses `noteNewCurrentUuid`. The history has the former UUID if any node with an older bitmap UUID may have had it. */
export function noteUuidTakenBack(device: Device, former: bigint): void {
  const { historyUuids, peers } = superblockOf(device);
  if (!historyUuids.some((uuid) => sameUuid(uuid, former))) return;
  peers.forEach((slot, node) => {
    if (slot.bitmapIndex < 0 || slot.bitmapUuid === 0n) return;
    device.known.mayBeOnCurrent |= nodeBit(node);
    slot.flags = (slot.flags | PeerFlag.CONNECTED) >>> 0;
  });
}

export function noteCompletedWrite(device: Device, isOnOwnDisk: boolean): void {
  if (!isOnOwnDisk) device.known.lostDiskUuid = 0n;
  for (const peer of device.peerDevices) if (peer.refusedWrite !== undefined) peer.refusedWrite = 'completed';
}

/**
 * A disk that we do not see as UpToDate may have stored that it is, with our current UUID: it is Consistent, or its P_NEG_ACK has overtaken
 * the report that it was resynced or raised.
 */
export function noteRefusedWrite(peer: PeerDevice, { stage, keeps }: WriteRequest): void {
  const { device, now, peerNodeId } = peer;
  if (isBelowUpToDate(now) && (!hasNode(device.known.keepRefusing, peerNodeId) || isSyncSource(now.repl)))
    needUuidWithout(peer);
  device.known.keepRefusing |= nodeBit(peerNodeId);
  peer.refusedWrite = stage === 'completed' && !keeps ? 'completed' : (peer.refusedWrite ?? 'in-flight');
}

/** The peer's P_NEG_ACK has overtaken an earlier report, which says nothing of the failure. Writes now complete without that disk. */
const isLoweredAfterRefusal = (
  change: StateChange,
  { peerDevice, old, new: now }: PeerDeviceChange,
): boolean =>
  change.new.role === Role.Primary &&
  peerDevice.refusedWrite !== undefined &&
  old.pdsk === DiskState.UpToDate &&
  isBelowUpToDate(now);

const isBelowUpToDate = ({ pdsk }: PeerDeviceState): boolean =>
  pdsk >= DiskState.Inconsistent && pdsk < DiskState.UpToDate;

function needUuidWithout({ device, peerNodeId }: PeerDevice): void {
  device.known.mayBeOnCurrent |= nodeBit(peerNodeId);
  device.newUuid.need();
}

/** After `followOwnCache`, which has to know whether the disk that is UpToDate again had refused a completed write. */
export function forgetRefusedWrite({ peerDevice, old, new: now }: PeerDeviceChange): void {
  if (old.pdsk < DiskState.UpToDate && now.pdsk === DiskState.UpToDate) peerDevice.refusedWrite = undefined;
}
