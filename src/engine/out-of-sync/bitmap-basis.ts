/**
 * The basis is the UUID since which our bitmap for a node covers every change. The bitmap UUID may be later: DRBD advances it when the node
 * is expected to take a new UUID, or a third node believes so. The basis advances only on evidence: the node reports a UUID, or a block is
 * counted as being on its disk. A disk that has had the basis gets a resync by bitmap; any other was restored, and gets a full sync.
 */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { type Basis, basisTag, isSameBasis } from '../../metadata/bitmap-basis';
import { type Superblock09 } from '../../metadata/superblock-09';
import { UUID_FLAG } from '../../wire/uuids110';
import { isKnownDisk } from '../facts/data-trust';
import { isOlder, type Lineage, relationTo, sameUuid } from '../model/lineage';
import { markDirty, slotOf, superblockOf, syncMetadata } from '../model/meta-data';
import { type Device, type PeerDevice } from '../model/objects';
import { type PeerUuids } from '../model/peer-uuids';
import { type DeviceChange, type PeerDeviceChange } from '../model/state-change';
import { hasNode, nodeBit, nodesWhere } from '../node-mask';

export const hasBasis = ({ backing }: Device, node: number): boolean => backing?.bases[node] !== undefined;

export function hasBeenThroughBasis({ device, peerNodeId }: PeerDevice, lineage: Lineage): boolean {
  const basis = device.backing?.bases[peerNodeId];
  return typeof basis === 'bigint' && relationTo(lineage, basis) !== 'unknown';
}

/** The UUID under which we get blocks: our current one, or `pending` if a peer may be sending us those of a later one. */
export function presentBasis(device: Device): Basis {
  const { now, backing } = device;
  if (backing === undefined) return 'pending';
  const { currentUuid } = backing.superblock;
  const isCurrent =
    now.disk === DiskState.UpToDate ||
    (now.disk === DiskState.Outdated && allSendersHave(device, currentUuid));
  return isCurrent ? currentUuid : 'pending';
}

function allSendersHave({ peerDevices }: Device, uuid: bigint): boolean {
  const senders = peerDevices.filter(
    ({ now, connection }) => now.pdsk === DiskState.UpToDate || connection.now.peerRole === Role.Primary,
  );
  return (
    senders.length > 0 &&
    senders.every((peer) => sameUuid(peer.session.primaryWorksOn || peer.peerUuid, uuid))
  );
}

function setBasis(device: Device, node: number, basis: Basis | undefined): void {
  if (device.backing === undefined) return;
  const { superblock, bases } = device.backing;
  const slot = slotOf(superblock, node);
  const isNews = basisTag(superblock, slot, basis) !== basisTag(superblock, slot, bases[node]);
  bases[node] = basis;
  device.known.servedAsTarget &= ~nodeBit(node);
  if (!isNews) return;
  markDirty(device);
  syncMetadata(device);
}

// --- the node's own reports

/** The handshake has made the two bitmaps cover all differences, and neither disk can have been restored to older data since. */
export const areCompared = (disk: DiskState, { repl, pdsk }: PeerDevice['now']): boolean =>
  repl >= ReplicationState.Established && isKnownDisk(disk) && isKnownDisk(pdsk);

/** A kernel peer gets no basis: it sets all bits itself where the bitmap UUID does not match. */
function takeReport({ device, peerNodeId }: PeerDevice, { currentUuid, flags }: PeerUuids): void {
  if ((flags & UUID_FLAG.FROM_UDRBD) === 0n) setBasis(device, peerNodeId, undefined);
  else setBasis(device, peerNodeId, namesItsSource(flags) ? presentBasis(device) : currentUuid);
}
const namesItsSource = (flags: bigint): boolean => (flags & UUID_FLAG.SYNC_TARGET) !== 0n;

/** Part of every commit: once both disks have been compared, the peer's reported UUID becomes the basis. */
export function noteCompared(node: DeviceChange, { peerDevice, old, new: now }: PeerDeviceChange): void {
  if (areCompared(node.old.disk, old) || !areCompared(node.new.disk, now)) return;
  if (peerDevice.uuids !== undefined) takeReport(peerDevice, peerDevice.uuids);
}

export function noteReportedBasis(peer: PeerDevice, received: PeerUuids): void {
  if (areCompared(peer.device.now.disk, peer.now) && !namesItsSource(received.flags))
    takeReport(peer, received);
}

// --- third nodes' reports

/** A third node reports that `node` has blocks which we got under `uuid`, so their bits are cleared or never set. */
export function noteHeldBlocks(device: Device, node: number, uuid = presentBasis(device)): void {
  const basis = device.backing?.bases[node];
  if (basis === undefined || isSameBasis(basis, uuid) || hasGoneOn(device, node, uuid, basis)) return;
  if (mayKeepItsUuid(device, node)) device.known.servedAsTarget |= nodeBit(node);
  else noteCaughtUp(device, node);
}

/** The node itself has reported `from` and then `to`. A late peer ack for a write under `from` says nothing of any UUID after these. */
function hasGoneOn(device: Device, node: number, from: Basis, to: Basis): boolean {
  const reported = device.peerDeviceOf(node)?.known.reportedUuid;
  return reported !== undefined && isSameBasis(from, reported.former) && isSameBasis(to, reported.uuid);
}

/** A disk that is not UpToDate gets blocks but keeps its UUID until its resync ends. Then it reports the new one, or a third node does. */
function mayKeepItsUuid(device: Device, node: number): boolean {
  const peer = device.peerDeviceOf(node);
  if (peer !== undefined) {
    // Its last report can be older than the handshake that has made it our sync target.
    if (peer.reportedDisk !== DiskState.UpToDate || peer.now.repl === ReplicationState.WFBitMapS) return true;
    if (areCompared(device.now.disk, peer.now)) return false;
  }
  return isBehind(superblockOf(device), node) || hasNode(device.known.servedAsTarget, node);
}
const isBehind = (superblock: Superblock09, node: number): boolean =>
  isOlder(slotOf(superblock, node).bitmapUuid, superblock.currentUuid);

/** The bitmap UUID of `node` is about to advance, since the Primary sent it a new current UUID. A node with older data will not take it. */
export function noteSentNewUuid(device: Device, node: number): void {
  if (isBehind(superblockOf(device), node)) device.known.servedAsTarget |= nodeBit(node);
}

/** The bits for `node` are cleared or replaced, since a third node says that it has a later UUID. */
export function noteCaughtUp(device: Device, node: number): void {
  const basis = device.backing?.bases[node];
  if (basis !== undefined && basis !== presentBasis(device)) setBasis(device, node, presentBasis(device));
}

/** A third node reports `node` as in sync. If we knew it as a sync target, its resync has ended unnoticed. */
export function noteCalledInSync(device: Device, node: number): void {
  if (hasNode(device.known.servedAsTarget, node)) noteCaughtUp(device, node);
}

// --- our own disk

/** The meta-data do not record which nodes with a bitmap UUID were sync targets, so all of them are assumed to be. */
export function noteBasesLoaded(device: Device, { peers }: Superblock09): void {
  device.known.servedAsTarget = nodesWhere(peers, ({ bitmapUuid }) => bitmapUuid !== 0n);
}

/** Our resync has ended. */
export function settlePendingBases(device: Device): void {
  device.backing?.bases.forEach((basis, node) => {
    if (basis === 'pending') noteCaughtUp(device, node);
  });
}

/** The operator has changed what the bitmap stands for. */
export function forgetBasis(device: Device, node: number): void {
  setBasis(device, node, undefined);
}
