/** A split brain under quorum: writes have completed on one side only, and that side alone can have quorum with an UpToDate disk. */
import { wasForcedWithout } from '../../contract/membership';
import { isExclusive } from '../../contract/quorum';
import { DiskState, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { authoritativeNodes, hasUpToDatePeerDisk } from '../facts/derived';
import { hasWrittenApart, NO_COPY } from '../facts/positions';
import { wantsBitmap } from '../model/objects';
import { committedDevice, committedState } from '../model/state-change';
import { has } from './compare-uuids';
import { type View } from './handshake-view';
import { type Side } from './split-brain';

const bothLetQuorumDecide = ({ peerDevice, peer }: View): boolean =>
  peerDevice.resource.usesQuorum && has(peer, UUID_FLAG.FROM_UDRBD);

/** A kernel module lets quorum decide only between stable nodes with equal bitmap UUIDs, and does not try again. */
export const waitsForQuorum = (view: View): boolean => !view.attach && bothLetQuorumDecide(view);

/** A side wins by quorum. Between udrbd nodes that need a majority it must also be UpToDate; a kernel module ignores the disk state. */
function serves({ peerDevice: { resource, device }, peer }: View, quorum: boolean, disk: DiskState): boolean {
  const disks = device.peerDevices.filter(wantsBitmap).length + 1;
  const needsDisk = isExclusive(resource.options.quorum, disks) && has(peer, UUID_FLAG.FROM_UDRBD);
  return quorum && (disk === DiskState.UpToDate || !needsDisk);
}
const weServe = (view: View): boolean =>
  serves(view, view.peerDevice.device.now.haveQuorum, view.ownDiskAsSeen);
const peerServes = (view: View): boolean => serves(view, view.peerDevice.session.peerQuorate, view.peerDisk);

/**
 * The side without quorum has had it, and has completed writes that the other side lacks. That side has quorum all the same, so its
 * nodes were restored from snapshots, unless an operator has forced it.
 */
function hasLoserWritten(view: View): boolean {
  const { session, votersReport, resource, peerNodeId } = view.peerDevice;
  const self = { copy: session.toldPosition, list: session.toldVoters?.membership, node: resource.nodeId };
  const peer = { copy: session.reportedPosition, list: votersReport?.membership, node: peerNodeId };
  const [winner, loser] = weServe(view) ? [self, peer] : [peer, self];
  if (winner.list && loser.list && wasForcedWithout(winner.list, loser.list, loser.node)) return false;
  return hasWrittenApart(loser.copy ?? NO_COPY, winner.copy ?? NO_COPY);
}

export function sideByQuorum(view: View): Side {
  if (!view.peerDevice.resource.usesQuorum || view.attach || weServe(view) === peerServes(view))
    return 'undecided';
  if (hasLoserWritten(view)) return 'undecided';
  return weServe(view) ? 'source' : 'target';
}

/** Quorum or `--discard-my-data` names a victim, and no victim is connected to a Primary of its own, which would outdate the source. */
export function hasStableLoser(view: View): boolean {
  const { self, peer } = view;
  const outvoted = { source: peer, target: self, undecided: undefined }[sideByQuorum(view)];
  const losers = [self, peer].filter((node) => node === outvoted || has(node, UUID_FLAG.DISCARD_MY_DATA));
  return losers.length > 0 && (losers.every((node) => has(node, UUID_FLAG.STABLE)) || sharesPrimary(view));
}

/** Both sides of the split brain are connected to the same Primary, which accepted them while it had no disk to compare UUIDs with. */
export function sharesPrimary({ peerDevice: { device, resource, uuids }, self, peer }: View): boolean {
  const primaries = authoritativeNodes(committedState(resource), committedDevice(device), 'old');
  return ((self.flags | peer.flags) & UUID_FLAG.STABLE) === 0n && uuids?.nodeMask === primaries;
}

/** Neither side of the split brain wins by quorum yet, but a third disk can give quorum to one. */
export const isDecidedLater = (view: View): boolean =>
  waitsForQuorum(view) &&
  !weServe(view) &&
  !peerServes(view) &&
  view.peerDevice.device.peerDevices.filter(wantsBitmap).length > 1;

/** A Primary with quorum attaches its disk beside an Outdated peer. If that peer's data have diverged, the other disks resync it. */
export function attachesBesideLoser(view: View): boolean {
  const { resource, device, session } = view.peerDevice;
  if (!view.attach || !bothLetQuorumDecide(view)) return false;
  if (view.peerRole === Role.Primary) return session.peerQuorate && view.ownDiskAsSeen === DiskState.Outdated;
  const hasSource = hasUpToDatePeerDisk(device);
  return resource.isPrimary && device.now.haveQuorum && hasSource && view.peerDisk === DiskState.Outdated;
}
