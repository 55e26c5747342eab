/** How our data stand to what other disks and votes show (docs/internals/positions.md). */
import { DiskState, ReplicationState } from '../../contract/states';
import { type DiskMark, type DiskRecord, UNKNOWN_DISK } from '../../metadata/disk-record';
import { DeviceFlag, PeerFlag } from '../../metadata/superblock-flags';
import { furthest, type Position, positionIn, type Timeline } from '../../metadata/timeline';
import { withoutPrimaryBit } from '../model/lineage';
import { type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { type ConfirmedPosition } from '../ports';
import { hasDisk } from './derived';

export const exchangesPositions = ({ connection }: PeerDevice): boolean =>
  connection.hasPositions && !connection.capabilities.speaks84;

export const diskRecordOf = ({ backing }: Device): DiskRecord | undefined => backing?.superblock.diskRecord;

/** The disk that our bitmap for this peer describes. */
export const recordedDiskOf = ({ device, peerNodeId }: PeerDevice): DiskMark =>
  diskRecordOf(device)?.peerDisks[peerNodeId] ?? UNKNOWN_DISK;

/** False also if the peer does not tell which disk it has. */
export function hasRecordedDisk(peer: PeerDevice): boolean {
  const identity = peer.session.reportedPosition?.disk.identity ?? 0;
  return identity !== 0 && identity === recordedDiskOf(peer).identity;
}

/** Data with their positions: those of a consistent disk, or those that a Primary without one exposes. */
export interface Copy {
  readonly currentUuid: bigint;
  readonly timeline: Timeline;
}
export const NO_COPY: Copy = { currentUuid: 0n, timeline: [] };

/** Also for a disk that is still being attached. */
export function copyOnDisk({ backing }: Device): Copy {
  if (backing === undefined || backing.leaving) return NO_COPY;
  const { flags, currentUuid, diskRecord } = backing.superblock;
  const timeline = (flags & DeviceFlag.CONSISTENT) === 0 ? [] : (diskRecord?.timeline ?? []);
  return { currentUuid: withoutPrimaryBit(currentUuid), timeline };
}

/** Another node may have made steps that we know of only through the disks that we use. */
export function exposedCopy(device: Device): Copy {
  const copies = connectedCopies(device);
  const timeline = device.positions.heard.map((own) =>
    copies.reduce((most, copy) => furthest(most, positionIn(copy.timeline, own.uuid)), own),
  );
  return { currentUuid: withoutPrimaryBit(device.exposedUuid), timeline };
}

export const currentPosition = ({ currentUuid, timeline }: Copy): Position | undefined =>
  positionIn(timeline, currentUuid);

/** The copy has that current UUID, but not the writes that every disk with it has had. */
export function isBelow(copy: Copy, mark: ConfirmedPosition | undefined): boolean {
  const own = currentPosition(copy);
  return own !== undefined && own.uuid === mark?.uuid && own.reached < mark.confirmed;
}

/**
 * `behind`: the copy is an earlier state of the other one, so it was restored or was resynced from a restored disk. `forked`: it has been
 * written to since. In both cases no bitmap records what it lacks. `intact`: UUIDs and bitmaps tell the whole difference.
 */
export type Standing = 'intact' | 'behind' | 'forked';

export function standingOf(copy: Copy, other: Copy): Standing {
  if (isBelow(copy, positionIn(other.timeline, copy.currentUuid))) return 'behind';
  // The copy's UUID is an older one of the other. A sync target may have heard of later ones, and ended its resync without them.
  const ageOf = (uuid: bigint): number => other.timeline.findIndex((position) => position.uuid === uuid);
  if (copy.currentUuid === other.currentUuid || ageOf(copy.currentUuid) > ageOf(other.currentUuid))
    return 'intact';
  const isShared = ({ uuid }: Position): boolean => positionIn(other.timeline, uuid) !== undefined;
  // A UUID that was withdrawn unused stays in the timeline, ahead of the one under which the writes went on.
  const lastShared = [positionIn(copy.timeline, other.currentUuid), copy.timeline.find(isShared)];
  const hasSkipped = (own: Position | undefined): boolean =>
    own !== undefined && own.reached < (positionIn(other.timeline, own.uuid)?.confirmed ?? 0);
  return lastShared.some(hasSkipped) ? 'forked' : 'intact';
}

/** Since the last UUID that both have had, writes have completed on the copy under a UUID of its own. */
export function hasWrittenApart(copy: Copy, other: Copy): boolean {
  const fork = copy.timeline.findIndex(({ uuid }) => positionIn(other.timeline, uuid) !== undefined);
  return fork > 0 && copy.timeline.slice(0, fork).some(({ confirmed }) => confirmed > 0);
}

/** Those of the connected peers whose disks are consistent. */
export const connectedCopies = ({ peerDevices }: Device, except?: PeerDevice): Copy[] =>
  peerDevices.flatMap((peer) =>
    peer !== except && peer.now.repl > ReplicationState.Off && peer.now.pdsk >= DiskState.Outdated
      ? (peer.session.reportedPosition ?? [])
      : [],
  );

/** A vote shows that our disk was restored. It stays in doubt while a disk is missing that may have the later writes. */
export const isBelowKnownPosition = (device: Device): boolean =>
  isBelow(copyOnDisk(device), device.positions.known);

/** Every other node that has a disk by drbd.conf or by our meta-data is connected with that disk, or is the one that is `connecting`. */
export function seesAllDisks(device: Device, connecting?: PeerDevice): boolean {
  const isHere = (peer: PeerDevice | undefined): boolean =>
    peer !== undefined &&
    (peer === connecting ? Boolean(peer.session.reportedPosition?.disk.identity) : hasDisk(peer.now));
  const slots = device.backing?.superblock.peers ?? [];
  return (
    device.peerDevices.filter(wantsBitmap).every(isHere) &&
    slots.every(
      ({ flags }, node) => (flags & PeerFlag.HAVE_BITMAP) === 0 || isHere(device.peerDeviceOf(node)),
    )
  );
}
