/** The size of a device (engine.md 9.9). All sizes in sectors. */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { PeerFlag } from '../../metadata/superblock-flags';
import { type BackingDevice } from '../disk/backing-device';
import { type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { hasNode, NO_NODES, type NodeMask } from '../node-mask';
import { currentUuidOf, isRealUuid } from './data-trust';

/** The smallest of the known sizes; 0 if none is known. */
export const smallest = (sizes: readonly number[]): number => {
  const known = sizes.filter((size) => size > 0);
  return known.length === 0 ? 0 : Math.min(...known);
};

/** The sizes that a peer reported count while it is connected or in the handshake, even if it has lost its disk since. */
export const tellsItsSize = (peer: PeerDevice): boolean =>
  peer.session.haveSizes && (peer.inHandshake || peer.connection.now.cstate >= ConnectionState.Connected);

const tellsDiskSize = (peer: PeerDevice): boolean => wantsBitmap(peer) && tellsItsSize(peer);

/** The smallest last reported size of the disks that connected peers have detached and may attach again; Infinity if there are none. */
export const roomOnDetachedDisks = ({ peerDevices }: Device): number =>
  peerDevices
    .filter((peer) => peer.now.pdsk <= DiskState.Diskless && tellsDiskSize(peer))
    .reduce((room, { sizes }) => (sizes.maxSize > 0 ? Math.min(room, sizes.maxSize) : room), Infinity);

/** A node that has detached may attach again, so its size is unknown unless it has reported it. */
const isAccountedFor = (peer: PeerDevice): boolean =>
  !wantsBitmap(peer) || (tellsItsSize(peer) && peer.sizes.maxSize > 0);

/** Does some node have a disk for this device whose size is unknown now? `reached`: the nodes that agreed to a size. */
export function misses(device: Device, { superblock }: BackingDevice, reached: NodeMask): boolean {
  return superblock.peers.some(({ flags }, nodeId) => {
    if (nodeId === superblock.nodeId || hasNode(reached, nodeId)) return false;
    const peer = device.peerDeviceOf(nodeId);
    if (peer !== undefined && isAccountedFor(peer)) return false;
    return (flags & PeerFlag.DEVICE_SEEN) !== 0;
  });
}

export const sharesData = ({ now }: PeerDevice): boolean =>
  now.repl > ReplicationState.Off && now.pdsk >= DiskState.Outdated;

/**
 * Our disk grows only when a peer does. While it is blank, some peers would hold it to the old size. Later its meta-data still lack the
 * disks that it has never met, and one of these may be why the peers have not grown.
 */
function followsPeers(device: Device): boolean {
  const { peerDevices } = device;
  if (!isRealUuid(currentUuidOf(device)))
    return peerDevices.some((peer) => peer.now.repl > ReplicationState.Off && isRealUuid(peer.peerUuid));
  return peerDevices.some(tellsDiskSize) && !peerDevices.every(isAccountedFor);
}

/**
 * The possible size of the device, from our disk, the disks of connected peers, the last agreed size and the configured size.
 * `agreedElsewhere` is the size in use on a peer with a disk, which may have agreed on it with absent nodes. Connected nodes are assumed to
 * have space for it too, since their last report may predate the growth of their disks.
 */
export function determineSize(device: Device, assumePeerHasSpace = false, agreedElsewhere = 0): number {
  const { backing } = device;
  if (backing === undefined) return device.size;
  const user = device.diskOptions?.size ?? 0;
  // A size from a handshake that was aborted is not stored yet, and a disk that has failed cannot store it.
  const keepsSize =
    device.now.disk >= DiskState.Outdated || backing.leaving || device.peerDevices.some(sharesData);
  const inUse = keepsSize ? device.size : 0;
  const effectiveSize = Math.max(
    backing.sizeToPersist ?? backing.superblock.effectiveSize,
    inUse,
    agreedElsewhere,
  );
  const there = device.peerDevices.filter(tellsDiskSize);
  const room = there.map(({ sizes }) => (sizes.maxSize > 0 ? Math.max(sizes.maxSize, agreedElsewhere) : 0));
  const possible = smallest([backing.maxSectors, ...room]);
  const free = assumePeerHasSpace || !(misses(device, backing, NO_NODES) || followsPeers(device));
  const size = free ? possible : smallest([effectiveSize, possible]);
  return user > 0 ? Math.min(user, size) : size;
}

/**
 * The largest size in use on a connected Primary or peer with a disk; 0 if there is none. Such peers may have been resized, together with
 * nodes that are absent now, while we were diskless.
 */
export const sizeOfPeers = ({ peerDevices }: Device): number =>
  Math.max(0, ...peerDevices.filter(tellsItsSize).map(sizeInUse));

/** A diskless Primary reports no new size after a resize. We took part in that resize, so our own size is used. */
function sizeInUse({ sizes, connection, device }: PeerDevice): number {
  if (sizes.dSize > 0) return sizes.cSize;
  return connection.now.peerRole === Role.Primary ? device.size : 0;
}

/** The size that all UpToDate peers have reported in use, which is the size of the volume; 0 if there is no such peer. */
export const servedSize = ({ peerDevices }: Device): number =>
  smallest(peerDevices.filter(({ now }) => now.pdsk === DiskState.UpToDate).map(({ sizes }) => sizes.cSize));

const UNITS = ['KB', 'MB', 'GB', 'TB', 'PB', 'EB'] as const;

/** `16 MB (16344 KB)`. */
export function sizeText(sectors: number): string {
  const kib = Math.floor(sectors / 2);
  let value = kib;
  let unit = 0;
  while (value >= 10000 && unit < UNITS.length - 1) {
    value = Math.floor((value + 512) / 1024);
    unit++;
  }
  return `${value} ${UNITS[unit] ?? 'KB'} (${kib} KB)`;
}
