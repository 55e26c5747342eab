/** Sanitize: what a peer's state says about our own disk and about the trust in its disk (engine.md 2.3, S15-S23). */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { FEATURE } from '../../wire/features';
import { UUID_FLAG } from '../../wire/uuids110';
import {
  currentUuidOf,
  fencingAcceptsAll,
  hasNewerUuidThan,
  hasReconcileHold,
  hasSeenNewerData,
  isDetached,
  isStale,
  mayReturnToUpToDate,
  diskStateFromMetadata,
} from '../facts/data-trust';
import {
  actsAsEstablished,
  gainsPrimary,
  getsEstablished,
  isOrBecomesSyncTarget,
  peerSays,
} from '../facts/derived';
import { waitsForBitmapResync } from '../facts/equal-uuids';
import { missesPrimary } from '../facts/far-primaries';
import { reportedBitmapUuid } from '../facts/node-data';
import { ceases, goes } from '../facts/transitions';
import { isOlder, reportsUuid, sameUuid } from '../model/lineage';
import { outOfSyncBits } from '../model/meta-data';
import {
  type DeviceChange,
  type OpenChange,
  type OpenDeviceChange,
  type OpenPeerDeviceChange,
  type PeerDeviceChange,
} from '../model/state-change';
import { adoptDiskState, raiseDisk } from './raise-disk';
import { type TransactionNotes } from './transaction-notes';

export const isPeerStable = (peer: PeerDeviceChange): boolean => peerSays(peer.peerDevice, UUID_FLAG.STABLE);
const hasGotStable = (peer: PeerDeviceChange): boolean => peerSays(peer.peerDevice, UUID_FLAG.GOT_STABLE);
const hasPeersCurrentUuid = (node: DeviceChange, peer: PeerDeviceChange): boolean =>
  reportsUuid(peer.peerDevice, currentUuidOf(node.device));
/** Some peer has data that we lack, whatever another peer reports. */
const awaitsResync = ({ peers }: DeviceChange): boolean =>
  peers.some((peer) => isOrBecomesSyncTarget(peer.new.repl));

/**
 * S18. A peer with another UUID does not make our data current: a comparison follows (engine.md 5.11). Nor does a peer
 * that has not heard of a diskless Primary with a later UUID.
 */
export function upgradeFromOutdated(node: OpenDeviceChange, peer: OpenPeerDeviceChange): void {
  const connects = peer.old.repl < ReplicationState.Established;
  // The peer has called itself stable before this commit told both of us of a far Primary.
  if (connects && missesPrimary(node.device.resource)) return;
  if (
    actsAsEstablished(peer.new.repl) &&
    node.new.disk === DiskState.Outdated &&
    peer.new.pdsk >= DiskState.Consistent &&
    peer.peerDevice.session.uuidsReceived &&
    isPeerStable(peer) &&
    hasPeersCurrentUuid(node, peer) &&
    (connects || hasGotStable(peer) || peer.old.pdsk === DiskState.Outdated || hasAttachedEqual(peer)) &&
    !awaitsResync(node) &&
    !waitsForBitmapResync(peer) &&
    mayReturnToUpToDate(node, 'new')
  ) {
    adoptDiskState(node.device, peer.new.pdsk, 'equal-peer');
  }
}
/** The peer's attach has ended, and neither side has bits set: without this rule we would stay Outdated beside it. */
function hasAttachedEqual({ peerDevice, old, new: now }: OpenPeerDeviceChange): boolean {
  const attached = old.pdsk === DiskState.Negotiating || old.pdsk === DiskState.Consistent;
  if (!attached || now.pdsk !== DiskState.UpToDate || peerDevice.uuids?.dirtyBits !== 0) return false;
  return outOfSyncBits(peerDevice) === 0;
}

/** S19 to S21: our disk becomes UpToDate beside an UpToDate peer, or when a resync was aborted before it began. */
export function upgradeOwnDisk(node: OpenDeviceChange, peer: OpenPeerDeviceChange): void {
  const brokenOff = goes(peer, 'repl', ReplicationState.WFBitMapT, ReplicationState.Off);
  if (brokenOff && node.new.disk === DiskState.Outdated && !awaitsResync(node)) {
    const good = node.peers.some(
      (other) =>
        other.new.pdsk === DiskState.UpToDate && isPeerStable(other) && hasPeersCurrentUuid(node, other),
    );
    if (good) raiseDisk(node.device, 'meta-data');
  }
  if (node.new.disk !== DiskState.Consistent) return;
  if ((getsEstablished(peer) || endsDoubt(node, peer)) && raiseDisk(node.device, 'meta-data')) return;
  if (goes(peer, 'pdsk', DiskState.Consistent, DiskState.UpToDate) && isPeerStable(peer))
    raiseDisk(node.device, 'equal-peer');
}

/** A diskless Primary with other data is demoted, or the last disk that could have been newer has connected or been attached. */
function endsDoubt(node: OpenDeviceChange, { link, new: { pdsk } }: OpenPeerDeviceChange): boolean {
  const isDemoted = goes(link, 'peerRole', Role.Primary, Role.Secondary);
  if (isDemoted && pdsk === DiskState.Diskless) return !mayReturnToUpToDate(node, 'old');
  return ceases((side) => hasSeenNewerData(node, side) || !fencingAcceptsAll(node, side));
}

/**
 * With fencing a disk stays Consistent while a third node is away that may have newer data. A Primary with our UUID has
 * ruled that out, and would otherwise write without us under the same UUID.
 */
export function upgradeBesidePrimary(node: OpenDeviceChange, peer: OpenPeerDeviceChange): void {
  if (node.new.disk !== DiskState.Consistent || !actsAsEstablished(peer.new.repl)) return;
  if (!gainsPrimary(peer.link) || peer.new.pdsk !== DiskState.UpToDate || !hasPeersCurrentUuid(node, peer))
    return;
  if (peer.peerDevice.connection.options.fencing === 'dont-care' || hasReconcileHold(node.device)) return;
  raiseDisk(node.device, 'equal-peer');
}

/** If the peer is a Primary that has just connected with no disk or a detaching one: whether it exposes our data or other data. */
export function meetsDisklessPrimary(
  node: DeviceChange,
  peer: PeerDeviceChange,
): 'our-data' | 'other-data' | undefined {
  const connects = goes(peer.link, 'peerRole', Role.Unknown, Role.Primary);
  if (!connects || !isDetached(peer.new.pdsk) || node.new.disk < DiskState.Negotiating) return undefined;
  return hasPeersCurrentUuid(node, peer) && !awaitsResync(node) ? 'our-data' : 'other-data';
}

/** S22: when a diskless Primary connects, its exposed UUID decides whether our disk is UpToDate. */
export function compareWithDisklessPrimary(
  node: OpenDeviceChange,
  peer: OpenPeerDeviceChange,
  notes: TransactionNotes,
): void {
  const met = meetsDisklessPrimary(node, peer);
  const { device, old, new: next } = node;
  // An Inconsistent disk, partly resynced or invalidated, can have an equal UUID too.
  const disk = next.disk === DiskState.Negotiating ? diskStateFromMetadata(node, 'new') : next.disk;
  const mayBeRaised = old.disk < DiskState.UpToDate && disk !== DiskState.Inconsistent;
  if (met === 'our-data' && mayBeRaised && raiseDisk(device, 'diskless-primary'))
    notes.log(device, 'Upgrading local disk to D_UP_TO_DATE since current UUID matches.');
  if (met === 'other-data' && next.disk === DiskState.UpToDate) {
    next.disk = DiskState.Consistent;
    notes.log(device, 'Downgrading local disk to D_CONSISTENT since current UUID differs.');
  }
}

/**
 * S23: a diskless node trusts an UpToDate peer only if it has the exposed UUID. That includes a node whose disk has just failed: the
 * connecting peer may have been about to become its sync target.
 */
export function distrustPeerDisk(
  change: OpenChange,
  node: OpenDeviceChange,
  peer: OpenPeerDeviceChange,
  goodPeer: boolean,
): void {
  const { peerDevice } = peer;
  if (!isDetached(node.new.disk) || peer.new.pdsk !== DiskState.UpToDate) return;

  const { peerUuid } = peerDevice;
  const { exposedUuid } = node.device;
  const skipsUuids = (peerDevice.connection.agreedFeatures & FEATURE.RS_SKIP_UUID) !== 0;
  const doubt = skipsUuids
    ? (goodPeer || exposedUuid !== 0n) &&
      peer.old.pdsk !== DiskState.UpToDate &&
      !sameUuid(exposedUuid, peerUuid)
    : peer.old.pdsk === DiskState.DUnknown &&
      change.new.role === Role.Primary &&
      !sameUuid(currentUuidOf(node.device), peerUuid);
  if (doubt) peer.new.pdsk = DiskState.Consistent;
}

/**
 * A node without UpToDate data may connect peers that cannot see each other. The one with the older current UUID still reports
 * UpToDate. As Primary we would read old blocks from it, and cause a split brain.
 */
export function distrustOlderPeer(node: OpenDeviceChange, peer: OpenPeerDeviceChange): void {
  const { isPrimary } = node.device.resource;
  if (!reliesOnPeer(node, peer) || peer.new.pdsk !== DiskState.UpToDate) return;
  const { peerUuid, peerNodeId } = peer.peerDevice;
  // Without an older bitmap UUID for the peer, its report of the same new UUID may just be on its way.
  const isLeftBy = ({ new: { pdsk }, peerDevice: other }: OpenPeerDeviceChange): boolean =>
    pdsk === DiskState.UpToDate &&
    (!isPrimary || reportsUuid(other, node.device.exposedUuid)) &&
    hasNewerUuidThan(other, peerUuid) &&
    isOlder(reportedBitmapUuid(other.uuids, peerNodeId), other.peerUuid);
  if (peerUuid !== 0n && node.peers.some(isLeftBy)) peer.new.pdsk = DiskState.Outdated;
}

/** A disk that is not UpToDate counts as no disk, except during a resync with this peer, whose handshake has compared the UUIDs. */
const reliesOnPeer = ({ new: { disk } }: OpenDeviceChange, peer: OpenPeerDeviceChange): boolean =>
  isDetached(disk) || (isStale(disk) && actsAsEstablished(peer.new.repl));

/** The end of S21: clears the peer's GOT_STABLE flag once it has been acted on. */
export function consumeGotStable(peer: OpenPeerDeviceChange, notes: TransactionNotes): void {
  const { uuids } = peer.peerDevice;
  if (uuids !== undefined && hasGotStable(peer)) notes.atCommit(() => (uuids.flags &= ~UUID_FLAG.GOT_STABLE));
}
