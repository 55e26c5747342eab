/** What we tell a peer of ourselves: parameters, sizes, UUIDs, state (wire-protocol.md 7.4-7.8). */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { type PeerSlot09, type Superblock09 } from '../../metadata/superblock-09';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { FEATURE, NO_VOLUME } from '../../wire/features';
import { type PacketOf } from '../../wire/packets';
import { packState, stateToWire } from '../../wire/state-word';
import { agreedFlags, packUuidLists, UUID_FLAG, UUID_NOT_IN_SYNC } from '../../wire/uuids110';
import { type BackingDevice } from '../disk/backing-device';
import { hasNewerUuidThan, isInDoubt, isStale, isTakenForUpToDate } from '../facts/data-trust';
import {
  authoritativeNodes,
  combinedDependency,
  hasDisk,
  isStable,
  isSyncTarget,
  weakNodes,
  peerSays,
} from '../facts/derived';
import { largestRequest, logicalBlockSize } from '../facts/device-limits';
import { hasMoreThanUuidsSay, lacksOurWrites } from '../facts/equal-uuids';
import { hasUnannouncedDetach } from '../facts/may-write';
import { hasOwnData } from '../facts/node-data';
import { resolvedCurrent } from '../facts/own-uuids';
import { withKeptVote } from '../facts/tiebreaker-vote';
import { hasUnsent, wasLostWithUnflushed } from '../facts/unflushed-writes';
import { predecessorOfUnused } from '../facts/unused-uuid';
import { chosenAtConnect } from '../facts/verify-choice';
import { isAnnounced, lineageOf, relationTo, sameUuid } from '../model/lineage';
import { hasUnstoredUuid, syncMetadata, outOfSyncBits, slotBits } from '../model/meta-data';
import { type Announced, type Connection, type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { committedDevice, committedState } from '../model/state-change';
import { hasNode, NO_NODES, nodeBit, type NodeMask, nodesIn } from '../node-mask';
import { peerDeviceOptions } from '../options';
import { noteVerifyAlgorithm } from '../state/peer-reports';
import { repeatVoters, sendVoters } from './tell-voters';
import { repeatCopyRecord, sendCopyRecord } from './tell-copy-record';
import { repeatPosition, sendPosition } from './tell-position';

const DEFAULTS = peerDeviceOptions({});

/** A diskless node does not resync, so it sends the defaults. */
export function sendSyncParameters(peerDevice: PeerDevice): void {
  const { connection, device } = peerDevice;
  const options = device.backing === undefined ? DEFAULTS : peerDevice.options;
  connection.link.sendData({
    type: connection.capabilities.comparesChecksums ? 'P_SYNC_PARAM89' : 'P_SYNC_PARAM',
    volume: device.vnr,
    resyncRate: options.resyncRate,
    verifyAlg: connection.options.verifyAlg,
    csumsAlg: connection.options.csumsAlg,
    controller: {
      planAhead: options.cPlanAhead,
      delayTarget: options.cDelayTarget,
      fillTarget: options.cFillTarget,
      maxRate: options.cMaxRate,
    },
  });
  // A connected peer adopts these settings without a reply.
  if (peerDevice.now.repl > ReplicationState.Off)
    noteVerifyAlgorithm(connection, connection.options.verifyAlg);
}

/** The peer was sent our sizes on this connection, so it has to be told when they change. */
export const hasOurSizes = ({ now, inHandshake }: PeerDevice): boolean =>
  now.repl > ReplicationState.Off || inHandshake;

/** The disk whose UUIDs the peers are told: from Negotiating on, and until it fails or detaches. */
export const announcedBacking = ({ now, backing }: Device): BackingDevice | undefined =>
  now.disk >= DiskState.Negotiating ? backing : undefined;

export function sendSizes(peerDevice: PeerDevice, ddsFlags: number): void {
  peerDevice.connection.link.sendData(sizesPacket(peerDevice, ddsFlags));
}

export function sizesPacket(peerDevice: PeerDevice, ddsFlags: number): PacketOf<'P_SIZES'> {
  const { connection, device } = peerDevice;
  const disk = device.backing;
  const blockSize = disk?.dataDisk.blockSize ?? device.options.blockSize;
  const wsame = (connection.agreedFeatures & FEATURE.WSAME) !== 0;
  return {
    type: 'P_SIZES',
    volume: device.vnr,
    diskSize: disk?.maxSectors ?? 0,
    userSize: device.diskOptions?.size ?? 0,
    currentSize: device.size,
    maxBioSize: largestRequest(device),
    queueOrderType: 0,
    ddsFlags,
    limits: wsame
      ? {
          physicalBlockSize: blockSize,
          logicalBlockSize: logicalBlockSize(device),
          alignmentOffset: 0,
          ioMin: blockSize,
          ioOpt: 0,
          discardEnabled: disk?.dataDisk.canDiscard === false ? 0 : 1,
          discardZeroesData: 0,
          writeSameCapable: 0,
          bitmapBlockShift: 0,
        }
      : null,
  };
}

/** The UUID flags that follow from our state, plus `extra`, which says why this packet is sent (engine.md 4.10). */
export function announcedFlags(peerDevice: PeerDevice, syncTarget: boolean, extra: bigint): bigint {
  const { device, connection } = peerDevice;
  let flags = extra;
  const metaFlags = device.backing?.superblock.flags ?? 0;
  // A kernel module does not look at the flag during an attach, and would decide otherwise than we do.
  const discardsDisk =
    device.backing?.isToBeDiscarded === true &&
    device.now.disk <= DiskState.Negotiating &&
    connection.hasExtensions &&
    !peerDevice.inHandshake;
  if (connection.discardMyData || discardsDisk) flags |= UUID_FLAG.DISCARD_MY_DATA;
  if (device.crashedPrimary) flags |= UUID_FLAG.CRASHED_PRIMARY;
  if (device.crashedPrimary && device.keptAllWrites) flags |= UUID_FLAG.PRIMARY_LOST_QUORUM;
  if (device.mayLackWrites) flags |= UUID_FLAG.MAY_LACK_WRITES;
  if (peerDevice.inHandshake) flags |= UUID_FLAG.KEEPS_BITS;
  if (peerDevice.inHandshake && predecessorOfUnused(device) !== undefined) flags |= UUID_FLAG.UNUSED_CURRENT;
  const inDoubt = device.now.disk <= DiskState.Negotiating && isInDoubt(committedDevice(device), 'old');
  if ((metaFlags & DeviceFlag.CONSISTENT) === 0 || inDoubt) flags |= UUID_FLAG.INCONSISTENT;
  // Nodes that reconnect with equal UUIDs count as in sync; what only we have must be resynced.
  const unsent = peerDevice.inHandshake && hasUnsharedBlocks(peerDevice);
  const unshared = unsent || (device.primaryLostQuorum && lacksOurWrites(peerDevice));
  // A connection made while we were diskless after a crash has settled nothing about the last writes before that crash.
  // A client compares no disks: the flag only tells it that our disk has kept its cache.
  const isUnsettled = device.crashedPrimary && wantsBitmap(peerDevice);
  if (connection.reconnect && !unshared && !isUnsettled) flags |= UUID_FLAG.RECONNECT;
  // Quorum is back and this peer lacks nothing: the flag is still set only for another peer's sake.
  const kept = device.now.haveQuorum && outOfSyncBits(peerDevice) === 0;
  if (unsent || (device.primaryLostQuorum && !kept)) flags |= UUID_FLAG.PRIMARY_LOST_QUORUM;
  if (syncTarget) flags |= UUID_FLAG.SYNC_TARGET;
  if (isStable(committedState(device.resource), committedDevice(device), 'old')) flags |= UUID_FLAG.STABLE;
  return agreedFlags(flags, connection.hasExtensions);
}

/** One of the two disks has blocks that the other lacks, whatever their UUIDs say. */
const hasUnsharedBlocks = (peerDevice: PeerDevice): boolean =>
  hasUnsent(peerDevice) ||
  (hasOwnData(peerDevice.device) && wasLostWithUnflushed(peerDevice)) ||
  peerDevice.data.wantsPeersBits ||
  chosenAtConnect(peerDevice) !== undefined ||
  hasMoreThanUuidsSay(peerDevice);

/**
 * Under quorum a udrbd Primary compares the copies that it reads from disks with bits between them, until told that the bits are gone.
 */
const comparesReads = (peer: PeerDevice): boolean =>
  peer.connection.now.peerRole === Role.Primary && peer.resource.usesQuorum && peer.connection.hasExtensions;

/**
 * A third node that has our current UUID, but blocks that are yet to be resynced to it or from it. Other peers would read "no bitmap UUID"
 * as "in sync", and clear their bits for it.
 */
function differsByBitsOnly(peer: PeerDevice, slot: PeerSlot09, node: number): boolean {
  const { device, peerNodeId } = peer;
  // Peers already know from its flag that a crashed Primary has last writes of its own.
  if (node === peerNodeId || device.crashedPrimary || device.now.disk === DiskState.Inconsistent)
    return false;
  // A restarted diskless Primary must not count on a disk that returns without its cache (restart/same-data.ts).
  if (device.now.disk === DiskState.Negotiating && !device.mayLackWrites) return false;
  // Which last writes an absent node got is left to the nodes that connect to it, as in the recorded kernel module.
  const isAway = (device.peerDeviceOf(node)?.now.repl ?? ReplicationState.Off) < ReplicationState.Established;
  const isNews =
    !hasNode(device.announcedOutOfSync, node) && device.backing?.bitmap.isReplaced(slot.bitmapIndex) !== true;
  const isWanted = comparesReads(peer) || (device.mayLackWrites && peer.resource.usesQuorum);
  if (isAway && isNews && !isWanted) return false;
  return mayDiffer(device, node, slot.bitmapIndex);
}

/** Blocks that a peer takes from a third node are out of sync only in its own bitmap, not in ours. */
function mayDiffer(device: Device, node: number, slot: number): boolean {
  if (slotBits(device, slot) > 0) return true;
  const peer = device.peerDeviceOf(node);
  if (peer?.data.tookOtherData !== true || peer.now.repl < ReplicationState.Established) return false;
  return peerSays(peer, UUID_FLAG.FROM_UDRBD) && (peer.peerBits > 0 || isStale(peer.now.pdsk));
}

/**
 * The former UUID that a connected third node still reports after it missed our current one; otherwise 0. Other peers would treat that node
 * as in sync, and give it a full sync later. An UpToDate node is left out: it is about to confirm.
 */
function uuidKeptBy(third: PeerDevice, superblock: Superblock09): bigint {
  const { uuid } = third.known.reportedUuid;
  const isBehind =
    third.now.pdsk < DiskState.UpToDate && relationTo(lineageOf(superblock), uuid) === 'former';
  // Our history also has the UUIDs that we have taken back, which are later than our current one.
  return hasDisk(third.now) && isBehind && !hasNewerUuidThan(third, superblock.currentUuid) ? uuid : 0n;
}

function bitmapUuids(peerDevice: PeerDevice, superblock: Superblock09): Map<number, bigint> {
  const { device } = peerDevice;
  const uuids = new Map<number, bigint>();
  superblock.peers.forEach((slot, node) => {
    if (!isAnnounced(slot)) return;
    if (node === device.resource.nodeId) return void uuids.set(node, 0n);
    if (slot.bitmapUuid !== 0n) return void uuids.set(node, slot.bitmapUuid);
    const peer = device.peerDeviceOf(node);
    const pulling =
      peer?.uuids !== undefined &&
      !sameUuid(peer.uuids.currentUuid, superblock.currentUuid) &&
      (isSyncTarget(peer.now.repl) || (peer !== peerDevice && peer.now.repl === ReplicationState.WFBitMapT));
    const differs = differsByBitsOnly(peerDevice, slot, node);
    if (differs) noteAnnouncedOutOfSync(device, node);
    const isThird = peer !== undefined && peer !== peerDevice;
    const bitmapUuid = isThird ? uuidKeptBy(peer, superblock) : 0n;
    uuids.set(node, bitmapUuid === 0n && (pulling || differs) ? UUID_NOT_IN_SYNC : bitmapUuid);
  });
  return uuids;
}

/** P_UUIDS110, or P_CURRENT_UUID when diskless. `extra` is added to the flags that hold anyway (engine.md 4.10). */
export function sendUuids(peerDevice: PeerDevice, extra: bigint, weak?: NodeMask): void {
  const { device, connection } = peerDevice;
  if (connection.capabilities.speaks84)
    return device.resource.host.actions.drbd84.sendUuids(peerDevice, extra);
  sendPosition(peerDevice);
  sendCopyRecord(peerDevice);
  const superblock = announcedBacking(device)?.superblock;
  if (superblock === undefined) {
    const nodes = withKeptVote(peerDevice, weak ?? weakNodes(committedDevice(device), 'old'));
    return sendCurrentUuid(peerDevice, device.exposedUuid, nodes);
  }
  const confirms =
    connection.now.peerRole === Role.Primary && peerDevice.now.repl >= ReplicationState.Established;
  const awaitsVote = confirms && device.now.disk === DiskState.UpToDate && device.vote.isStoring;
  if (hasUnstoredUuid(device) || awaitsVote)
    return sendWhenStored(peerDevice, () => sendUuids(peerDevice, extra, weak));
  const { uuid, syncTarget } = resolvedCurrent(device, peerDevice);
  const flags = announcedFlags(peerDevice, syncTarget, extra);
  const dirtyBits = outOfSyncBits(peerDevice);
  if (dirtyBits > 0 && comparesReads(peerDevice)) noteAnnouncedOutOfSync(device, peerDevice.peerNodeId);
  const stable = (flags & UUID_FLAG.STABLE) !== 0n;
  const authoritative = authoritativeNodes(committedState(device.resource), committedDevice(device), 'old');
  const bitmap = bitmapUuids(peerDevice, superblock);
  connection.link.sendData({
    type: 'P_UUIDS110',
    volume: device.vnr,
    current: uuid,
    dirtyBits,
    flags: flags & ~UUID_FLAG.FROM_UDRBD,
    nodeMask: stable ? (weak ?? NO_NODES) : authoritative,
    ...packUuidLists({ bitmap, history: superblock.historyUuids }),
  });
  noteAnnounced(peerDevice, {
    currentUuid: uuid,
    bitmapUuid: bitmap.get(peerDevice.peerNodeId) ?? 0n,
    formerUuid: superblock.historyUuids[0] ?? 0n,
    uuidFlags: flags,
    dirtyBits,
  });
}

/** Sends the UUIDs once they are stored. States and bitmaps queue behind them, since the peer reads those by our latest UUIDs. */
function sendWhenStored(peerDevice: PeerDevice, sendUuidsNow: () => void): void {
  const { session } = peerDevice;
  const held = (session.behindUuids ??= []);
  syncMetadata(peerDevice.device, (error) => {
    if (session.scope.isOver) return;
    if (session.behindUuids === held) session.behindUuids = undefined;
    if (error === 0) sendUuidsNow();
    for (const send of held.splice(0)) sendBehindUuids(peerDevice, send);
  });
}
export const sendBehindUuids = ({ session }: PeerDevice, send: () => void): void =>
  void (session.behindUuids?.push(send) ?? send());

export function sendCurrentUuid(peerDevice: PeerDevice, uuid: bigint, weak: NodeMask): void {
  const { connection, device } = peerDevice;
  if (!connection.capabilities.followsNewUuids) return;
  connection.link.sendData({ type: 'P_CURRENT_UUID', volume: device.vnr, uuid, weakNodes: weak });
  noteAnnounced(peerDevice, { currentUuid: uuid });
}

/** The state word of one volume as we see it (engine.md 1.2). */
export function stateWord(peerDevice: PeerDevice): number {
  const { device, connection, resource, now } = peerDevice;
  return packState({
    role: resource.now.role,
    peer: connection.now.peerRole,
    conn: now.repl > ReplicationState.Off ? now.repl : connection.now.cstate,
    disk: device.now.disk,
    peerDisk: now.pdsk,
    suspUser: Number(resource.now.suspUser || resource.now.suspQuorum || resource.now.suspUuid),
    afterIsp: Number(combinedDependency(now, device.now)),
    peerIsp: Number(now.resyncSuspPeer),
    userIsp: Number(now.resyncSuspUser),
    suspNoData: Number(resource.now.suspNoData),
    suspFencing: Number(resource.connections.some((other) => other.now.suspFencing)),
    quorum: Number(device.now.haveQuorum),
  });
}
export function sendState(peerDevice: PeerDevice): void {
  const { connection, device } = peerDevice;
  if (connection.capabilities.speaks84) return device.resource.host.actions.drbd84.sendState(peerDevice);
  sendBehindUuids(peerDevice, () => {
    const state = stateToWire(stateWord(peerDevice), connection.agreedProtocol);
    connection.link.sendData({ type: 'P_STATE', volume: device.vnr, state });
    if (isTakenForUpToDate(peerDevice)) noteAnnounced(peerDevice, { upToDateUntil: device.resource.time });
    if (peerDevice.announced.disk !== device.now.disk) noteAnnounced(peerDevice, { disk: device.now.disk });
  });
}
/** Sends our role after a demotion. */
export function sendRole(connection: Connection): void {
  if (connection.capabilities.speaks84) return connection.peerDevices.forEach(sendState);
  const state = packState({ role: connection.resource.now.role });
  connection.link.sendData({ type: 'P_STATE', volume: NO_VOLUME, state });
}

/** Everything of one volume, in the order of the handshake (wire-protocol.md 7.10). */
export function sendInitialParameters(peerDevice: PeerDevice): void {
  const { connection, device, resource } = peerDevice;
  if (connection.capabilities.speaks84) return resource.host.actions.drbd84.sendInitialParameters(peerDevice);
  sendSyncParameters(peerDevice);
  if (connection.agreedFeatures & FEATURE.RESYNC_WITHOUT_REPLICATION) {
    const enable = peerDevice.options.resyncWithoutReplication ? 0 : 1;
    peerDevice.session.peerReplicationNext = enable === 1;
    connection.link.sendData({ type: 'P_ENABLE_REPLICATION_NEXT', volume: device.vnr, enable });
  }
  sendVoters(peerDevice);
  sendSizes(peerDevice, 0);
  sendUuids(peerDevice, 0n, resource.isPrimary ? weakNodes(committedDevice(device), 'old') : undefined);
  sendState(peerDevice);
  noteInitialStateSent(peerDevice);
}
export function noteInitialStateSent({ session }: PeerDevice): void {
  session.initialStateSent = true;
}

export function noteAnnouncedOutOfSync(device: Device, node: number): void {
  device.announcedOutOfSync |= nodeBit(node);
}
/** Sends our UUIDs again when the last bit for a node is cleared, so that the peers may treat it as in sync with us. */
export function announceClearedSlots(device: Device): void {
  const { backing, announcedOutOfSync } = device;
  if (backing === undefined || announcedOutOfSync === NO_NODES) return;
  for (const node of nodesIn(announcedOutOfSync))
    if (!mayDiffer(device, node, backing.slotOf(node))) device.announcedOutOfSync &= ~nodeBit(node);
  if (device.announcedOutOfSync === announcedOutOfSync) return;
  for (const peer of device.peerDevices)
    if (peer.now.repl >= ReplicationState.Established) sendUuids(peer, 0n);
}
export function noteAnnounced(peerDevice: PeerDevice, told: Partial<Announced>): void {
  const { device, resource } = peerDevice;
  if (hasUnannouncedDetach(device)) resource.host.actions.requestsMayGoOn(device);
  peerDevice.announced = { ...peerDevice.announced, ...told };
}

/** A volume that is added while the nodes are connected has no connect transaction, so it starts its own handshake (engine.md 5.6). */
export function announceVolume(peerDevice: PeerDevice): void {
  if (peerDevice.connection.now.cstate !== ConnectionState.Connected) return;
  // These are sent only when they change, and a peer without the volume has skipped them.
  repeatVoters(peerDevice);
  repeatPosition(peerDevice);
  repeatCopyRecord(peerDevice);
  sendInitialParameters(peerDevice);
}
