/** What a size agreed by two-phase commit means for one node (engine.md 7.5, 9.9). Sizes in sectors. */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { DDS } from '../../wire/packets';
import { currentUuidOf } from '../facts/data-trust';
import { misses, roomOnDetachedDisks } from '../facts/device-size';
import { bothHaveDisks } from '../facts/peer-devices';
import { changeOptionsOfDisk } from '../model/device-disk';
import { outOfSyncBits } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type Connection, type Device, type PeerDevice, type Resource } from '../model/objects';
import { reconnectBecause } from '../model/packet-handler';
import { type ClusterOutcome, type ResizePlan } from '../model/twopc-state';
import { hasNode, NO_NODES, type NodeMask } from '../node-mask';
import { setState } from '../state/transaction';
import { persistSize, setSize } from './persist-size';
import { sameUuid } from '../model/lineage';

/** The maximum size that a diskless node reports: 1 PiB. */
const NO_LIMIT = 2 ** 41;

export interface AgreedSize {
  readonly size: number;
  /** Wanted by the operator; 0 = as large as possible. */
  readonly userSize: number;
  readonly ddsFlags: number;
  readonly diskfulPrimaries: NodeMask;
  /** Without a diskful Primary: the node that the commit came from is our source, and those that we pass it on to are our targets. */
  readonly committedBy: NodeMask;
  readonly committedTo: NodeMask;
}

/** The largest size this node can have. */
export const maximumSize = (device: Device): number => device.backing?.maxSectors ?? NO_LIMIT;
/** Not while its bitmap is being loaded, or in use by a resync or a verify. */
export const mayBeResized = ({ attaching, peerDevices }: Device): boolean =>
  !attaching && peerDevices.every(({ now }) => now.repl <= ReplicationState.Established);
export const isDiskfulPrimary = (device: Device): boolean =>
  device.resource.isPrimary && device.now.disk > DiskState.Diskless;

/**
 * New storage is resynced from a Primary, or else from the node that asks, together with all other out-of-sync blocks. A kernel module
 * knows no other direction, so the resize is refused if that source has older data.
 */
export function agreesToResize(device: Device, ddsFlags: number, askedBy: readonly Connection[]): boolean {
  if (!mayBeResized(device)) return false;
  if ((ddsFlags & DDS.NO_RESYNC) !== 0 || isDiskfulPrimary(device)) return true;
  const mayBeSource = ({ connection }: PeerDevice): boolean =>
    askedBy.includes(connection) || connection.now.peerRole === Role.Primary;
  const older = device.peerDevices.find((peer) => mayBeSource(peer) && hasOlderData(peer));
  const text = 'Refusing to resize: this peer has older data. Let it be synced first, or resize here.';
  if (older !== undefined) logLine(older, 'error', text);
  return older === undefined;
}
function hasOlderData(peerDevice: PeerDevice): boolean {
  const { device, now } = peerDevice;
  if (now.pdsk < DiskState.Inconsistent || device.now.disk <= DiskState.Inconsistent) return false;
  const isLeftBehind = peerDevice.slot?.bitmapUuid !== 0n;
  return now.pdsk < device.now.disk || (isLeftBehind && outOfSyncBits(peerDevice) > 0);
}

export function applyAgreedSize(device: Device, agreed: AgreedSize): void {
  if (adoptAgreedSize(device, agreed) && (agreed.ddsFlags & DDS.IN_TURNS) === 0)
    for (const peerDevice of device.peerDevices) resyncNewStorage(peerDevice, agreed);
}

/** True: there is new storage to resync. */
export function adoptAgreedSize(
  device: Device,
  agreed: Pick<AgreedSize, 'size' | 'userSize' | 'ddsFlags'>,
): boolean {
  const { backing, resource } = device;
  const { host } = resource;
  const grown = agreed.size > device.size;
  const resync = (agreed.ddsFlags & (DDS.NO_RESYNC | DDS.IN_TURNS)) !== DDS.NO_RESYNC;
  const hasNewStorage = grown && resync;
  changeOptionsOfDisk(device, { size: agreed.userSize });
  // The peers shrink too, and do not report that.
  for (const { sizes } of device.peerDevices) sizes.cSize = Math.min(sizes.cSize, agreed.size);
  if (agreed.size === device.size) return false;
  backing?.resizeBitmap(agreed.size, hasNewStorage);
  setSize(device, agreed.size);
  if (backing !== undefined) {
    logLine(device, 'info', 'Writing the whole bitmap, size changed');
    persistSize(device);
  }
  host.deviceResized(device);
  host.notices.deviceChanged(device);
  if (grown && !resync) logLine(device, 'info', 'Resync of new storage suppressed with --assume-clean');
  return hasNewStorage;
}

function resyncNewStorage(peerDevice: PeerDevice, agreed: AgreedSize): void {
  const { device, now } = peerDevice;
  if (now.repl !== ReplicationState.Established || peerDevice.bitmapSlot < 0) return;
  if (!bothHaveDisks(device.now.disk, now.pdsk)) return;
  const repl = sideInResync(peerDevice, agreed);
  if (repl === undefined) return;
  // This resync exchanges no bitmaps.
  const mayLackMore = device.now.disk < DiskState.UpToDate && now.pdsk >= DiskState.Outdated;
  if (repl === ReplicationState.SyncTarget && (mayLackMore || hasMissedUuid(peerDevice)))
    return void reconnectBecause(peerDevice, 'More than the new storage may be out of sync');
  logLine(peerDevice, 'info', 'Resync of new storage after online grow');
  setState(peerDevice, { repl }, { tag: 'resize', hard: true, verbose: true });
}
/** The Primary has created a current UUID without this peer since the size was agreed. */
const hasMissedUuid = ({ device, slot, peerUuid }: PeerDevice): boolean =>
  slot?.bitmapUuid !== 0n && !sameUuid(peerUuid, currentUuidOf(device));

/** Two targets of one source need no resync between them. */
function sideInResync(peerDevice: PeerDevice, agreed: AgreedSize): ReplicationState | undefined {
  const { resource, peerNodeId } = peerDevice;
  const { SyncSource, SyncTarget } = ReplicationState;
  const self = hasNode(agreed.diskfulPrimaries, resource.nodeId);
  const peer = hasNode(agreed.diskfulPrimaries, peerNodeId);
  if (self || peer) return self && (!peer || resource.nodeId < peerNodeId) ? SyncSource : SyncTarget;
  if (agreed.diskfulPrimaries !== NO_NODES) return undefined;
  if (hasNode(agreed.committedBy, peerNodeId)) return SyncTarget;
  return hasNode(agreed.committedTo, peerNodeId) ? SyncSource : undefined;
}

/**
 * Resyncing new storage to all peers at once would cost a Primary its quorum. So the resize starts no resync, and the peers are resynced
 * one after the other, each when the Primary can do without it (reconcile/due-resyncs.ts).
 */
export const resyncsInTurns = ({ isPrimary, requiresCopies, connections }: Resource): boolean =>
  requiresCopies &&
  (isPrimary || connections.some((peer) => peer.now.peerRole === Role.Primary)) &&
  connections.every(
    ({ now: { cstate }, capabilities }) =>
      cstate < ConnectionState.Connected || capabilities.resyncsEqualUuids,
  );

/**
 * A known disk that no node reached may be too small to grow, unless the operator overrides that (9.9). A node that replied while diskless
 * may attach its disk again.
 */
export function largestSize({ device, ddsFlags }: ResizePlan, outcome: ClusterOutcome): number {
  const answered = Number(outcome.weakNodes);
  const { backing, size } = device;
  const missesDisk = backing !== undefined && misses(device, backing, outcome.reachable);
  if ((ddsFlags & DDS.ASSUME_UNCONNECTED_PEER_HAS_SPACE) === 0)
    return Math.min(answered, missesDisk && size > 0 ? size : Math.max(size, roomOnDetachedDisks(device)));
  if (missesDisk && answered > size) logLine(device, 'warning', 'Resize forced while not fully connected!');
  return answered;
}
