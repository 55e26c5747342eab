/** The size of a device (engine.md 9.9). All sizes in sectors. */
import { ConnectionState, DiskState, Role } from '../../control/contract/states';
import { PeerFlag } from '../../metadata/superblock-flags';
import { type BackingDevice } from '../disk/backing-device';
import { type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { hasNode, NO_NODES, type NodeMask } from '../node-mask';

/** Smallest of the sizes that are known; 0 = none is. */
export const smallest = (sizes: readonly number[]): number => {
  const known = sizes.filter((size) => size > 0);
  return known.length === 0 ? 0 : Math.min(...known);
};

/** Its sizes count while it is there, also when it has lost its disk meanwhile; what it once had does not bind it. */
export const tellsItsSize = (peer: PeerDevice): boolean =>
  peer.session.haveSizes && (peer.inHandshake || peer.connection.now.cstate >= ConnectionState.Connected);

/** What the disks can hold that peers have detached and may attach again, as they told of it last; Infinity = there are none. */
export const roomOnDetachedDisks = ({ peerDevices }: Device): number =>
  peerDevices
    .filter((peer) => peer.now.pdsk <= DiskState.Diskless && wantsBitmap(peer) && tellsItsSize(peer))
    .reduce((room, { sizes }) => (sizes.maxSize > 0 ? Math.min(room, sizes.maxSize) : room), Infinity);

/** Has somebody a disk for this device whose size is not known now? `reached`: nodes that agreed to a size. */
export function misses(device: Device, { superblock }: BackingDevice, reached: NodeMask): boolean {
  return superblock.peers.some(({ flags }, nodeId) => {
    if (nodeId === superblock.nodeId || hasNode(reached, nodeId)) return false;
    const peer = device.peerDevices.find((candidate) => candidate.peerNodeId === nodeId);
    if (peer !== undefined && !wantsBitmap(peer)) return false;
    // A node that is diskless at the moment may attach again; unless it has ever told its size, that is not known.
    if (peer !== undefined && tellsItsSize(peer) && peer.sizes.maxSize > 0) return false;
    return (flags & PeerFlag.DEVICE_SEEN) !== 0;
  });
}

/**
 * What the device can be now: own disk, disks of peers that are there, the last agreed size, the configured size.
 * `agreedElsewhere`: the size of a peer with a disk, who may have agreed on it with nodes that are not here. Nodes that are here have
 * room for it as well: what they told us may be from before their disks grew.
 */
export function determineSize(device: Device, assumePeerHasSpace = false, agreedElsewhere = 0): number {
  const { backing } = device;
  if (backing === undefined) return device.size;
  const user = device.diskOptions?.size ?? 0;
  // A size from a handshake that was aborted is not stored yet.
  const inUse = device.now.disk >= DiskState.Outdated ? device.size : 0;
  const effectiveSize = Math.max(
    backing.sizeToPersist ?? backing.superblock.effectiveSize,
    inUse,
    agreedElsewhere,
  );
  const there = device.peerDevices.filter((peer) => wantsBitmap(peer) && tellsItsSize(peer));
  const room = there.map(({ sizes }) => (sizes.maxSize > 0 ? Math.max(sizes.maxSize, agreedElsewhere) : 0));
  const possible = smallest([backing.maxSectors, ...room]);
  const free = assumePeerHasSpace || !misses(device, backing, NO_NODES);
  const size = free ? possible : smallest([effectiveSize, possible]);
  return user > 0 && user <= size ? user : size;
}

/**
 * The largest size that a connected Primary or peer with a disk works with, 0 = there is none: such peers may have grown with nodes that
 * are away now, while we had no disk.
 */
export const sizeOfPeers = ({ peerDevices }: Device): number =>
  Math.max(0, ...peerDevices.filter(tellsItsSize).map(sizeInUse));

/** A diskless Primary tells no new size after a resize, but we have taken part in that. */
function sizeInUse({ sizes, connection, device }: PeerDevice): number {
  if (sizes.dSize > 0) return sizes.cSize;
  return connection.now.peerRole === Role.Primary ? device.size : 0;
}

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
