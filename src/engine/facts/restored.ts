/**
 * The gate for restored disks: a copy is never overwritten from, or passed over for, one that is behind it, unless an operator says so.
 * It judges our own data by each report of a peer, before any UUIDs are compared (docs/internals/positions.md).
 */
import { DiskState } from '../../contract/states';
import { positionIn } from '../../metadata/timeline';
import { type Device, type PeerDevice } from '../model/objects';
import { type PositionReport } from '../model/position-report';
import { NOTHING_CONFIRMED } from '../model/positions';
import { type ConfirmedPosition } from '../ports';
import { hasPrimaryPeer } from './derived';
import { hasOwnData } from './node-data';
import {
  connectedCopies,
  type Copy,
  copyOnDisk,
  currentPosition,
  diskRecordOf,
  exposedCopy,
  isBelow,
  NO_COPY,
  seesAllDisks,
  standingOf,
} from './positions';
import { lineageOf, relationTo } from '../model/lineage';

export type Verdict =
  /** UUIDs and bitmaps decide. */
  | 'compare'
  /** Our disk becomes Inconsistent, and all its blocks are resynced. */
  | 'give-up'
  /** Only a vote knows better. Our disk stays unchanged, but is not UpToDate while another disk is missing. */
  | 'doubt'
  /** Only a vote knows better, and no disk is missing: all were restored. */
  | 'accept'
  /** Our data lack writes, and cannot be given up: they are in use, or have writes of their own. The nodes do not connect. */
  | 'stay-apart'
  /** The peer's data lack writes. The nodes connect once the peer has acted on that. */
  | 'await-peer';

export const discardsData = ({ connection, device }: PeerDevice): boolean =>
  connection.discardMyData ||
  (device.backing?.isToBeDiscarded === true && device.now.disk <= DiskState.Negotiating);

/** The peer has seen this very disk store a later step. That also shows the restore of a sync target, which is at no position. */
function hasLostSteps(device: Device, { yourDisk }: PositionReport): boolean {
  const record = diskRecordOf(device);
  return record?.identity === yourDisk.identity && record.lastStep < yourDisk.lastStep;
}

/** The position of a disk connected to us that the peer's disk is behind, if there is one. */
export function nearbyPosition(peer: PeerDevice): ConfirmedPosition {
  const theirs = peer.session.reportedPosition ?? NO_COPY;
  const ahead = connectedCopies(peer.device, peer)
    .map(({ timeline }) => positionIn(timeline, theirs.currentUuid))
    .find((position) => isBelow(theirs, position));
  return ahead ?? NOTHING_CONFIRMED;
}

/** Our UUIDs would make us the source of the peer's resync, although the data that we had or were getting lack its writes. */
export function leadsPastPeer(device: Device, report: PositionReport): boolean {
  const superblock = device.backing?.superblock;
  const ours = positionIn(superblock?.diskRecord?.timeline ?? [], report.currentUuid);
  if (superblock === undefined || ours === undefined) return false;
  const isFormer = relationTo(lineageOf(superblock), report.currentUuid) === 'former';
  return isFormer && ours.reached < (currentPosition(report)?.confirmed ?? 0);
}

function judgeInconsistentDisk(device: Device, report: PositionReport): Verdict {
  if (leadsPastPeer(device, report)) return connectedCopies(device).length > 0 ? 'stay-apart' : 'give-up';
  return hasLostSteps(device, report) ? 'give-up' : 'compare';
}

/** `isConsistent`: our disk's meta-data say so. */
export function judgeOwnDisk(peer: PeerDevice, isConsistent: boolean): Verdict {
  const { device, resource, session } = peer;
  const report = session.reportedPosition;
  if (report === undefined) return 'compare';
  if (!isConsistent) return judgeInconsistentDisk(device, report);
  const own = copyOnDisk(device);
  const theirs = standingOf(report, own);
  const hasOurUuid = theirs === 'intact' && positionIn(report.timeline, own.currentUuid) !== undefined;
  const isBehind = isBelow(own, report.nearby) || (hasOurUuid && hasLostSteps(device, report));
  const ours = isBehind ? 'behind' : standingOf(own, report);
  const isInUse = resource.isPrimary && hasOwnData(device);
  if (ours === 'intact' && theirs === 'intact') {
    if (!isBelow(own, report.known) || device.now.disk !== DiskState.UpToDate) return 'compare';
    if (seesAllDisks(device, peer)) return 'accept';
    return isInUse || hasPrimaryPeer(resource) ? 'stay-apart' : 'doubt';
  }
  if (!isInUse && (discardsData(peer) || (ours === 'behind' && !report.discards))) return 'give-up';
  return ours === 'intact' || report.discards ? 'await-peer' : 'stay-apart';
}

/** For a Primary that serves its peers' data. */
export function judgeExposedData(peer: PeerDevice): Verdict {
  const { device, resource, session } = peer;
  const theirs: Copy = session.reportedPosition ?? NO_COPY;
  // A second Primary rightly takes the data further without us.
  if (!resource.isPrimary || hasOwnData(device) || peer.connection.options.allowTwoPrimaries)
    return 'compare';
  return standingOf(exposedCopy(device), theirs) === 'intact' ? 'compare' : 'stay-apart';
}

/** The peer's disk is behind what we know, and our report has yet to tell it so. Or it must not meet another peer's disk by way of ours. */
export function mustPeerWait(peer: PeerDevice, peerDisk: DiskState): boolean {
  const theirs = peer.session.reportedPosition ?? NO_COPY;
  const isForked = (other: Copy): boolean =>
    [standingOf(other, theirs), standingOf(theirs, other)].includes('forked');
  return (
    nearbyPosition(peer) !== NOTHING_CONFIRMED ||
    (peerDisk === DiskState.UpToDate && isBelow(theirs, peer.device.positions.known)) ||
    connectedCopies(peer.device, peer).some(isForked)
  );
}
