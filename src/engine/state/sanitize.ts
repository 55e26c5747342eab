/** Sanitize: the implications of an edit, in the order of engine.md 2.3. Later rules see the effect of earlier ones. */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { isDetached, isStale } from '../facts/data-trust';
import {
  hasAccessibleData,
  isDemotion,
  isFailure,
  isOpenForWriting,
  isPrimaryWithoutData,
  isSuspended,
  primaryLacksData,
} from '../facts/derived';
import { distantNodes, settleFarPrimaries } from '../facts/far-primaries';
import { mayHaveBecomeUpToDate } from '../facts/absent-disk';
import { awaitsFirstPeer, computeQuorum } from '../facts/quorum-view';
import { becomes, ceases, goes, goesFrom } from '../facts/transitions';
import { type ChangeOptions } from '../model/change-options';
import { reportsUuid } from '../model/lineage';
import { type Resource } from '../model/objects';
import {
  type OpenChange,
  type OpenDeviceChange,
  type OpenLinkChange,
  type OpenPeerDeviceChange,
  type Side,
} from '../model/state-change';
import { NO_NODES } from '../node-mask';
import { clampByReplication } from './repl-clamp';
import { settleAttachNegotiation } from './sanitize-attach';
import {
  compareWithDisklessPrimary,
  consumeGotStable,
  distrustOlderPeer,
  distrustPeerDisk,
  upgradeBesidePrimary,
  upgradeFromOutdated,
  upgradeOwnDisk,
} from './sanitize-disk';
import { pauseOtherPeers, pauseSyncSource, selectSyncTarget, settleReplication } from './sanitize-resync';
import { TransactionNotes } from './transaction-notes';

export function sanitize(change: OpenChange, options: ChangeOptions): TransactionNotes {
  const notes = new TransactionNotes();
  // The role of a disconnected peer is unknown, and the end of a connection turns replication off for all its volumes.
  for (const link of change.links)
    if (link.new.cstate < ConnectionState.Connected) link.new.peerRole = Role.Unknown;
  for (const { link, new: state } of change.devices.flatMap(({ peers }) => peers))
    if (goesFrom(link, 'cstate', ConnectionState.Connected)) state.repl = ReplicationState.Off;
  const maybeCrashedPrimary = change.links.some((link) => isMaybeCrashedPrimary(link, options));
  settleFarPrimaries(change);
  for (const node of change.devices) {
    sanitizeDevice(change, node, options, notes);
    if (maybeCrashedPrimary) doubtAfterLostPrimary(change, node);
  }
  sanitizeResource(change, options);
  return notes;
}

function isMaybeCrashedPrimary(link: OpenLinkChange, options: ChangeOptions): boolean {
  if (link.old.peerRole !== Role.Primary) return false;
  const { cstate } = link.new;
  if (cstate === ConnectionState.Disconnecting) return options.hard === true;
  return isFailure(cstate);
}

/**
 * Omits S27, by which the loss of one peer ends an attach negotiation with the state from the meta-data. The other peers may hold newer
 * data, and S4 does the same when no peer is left to answer.
 */
function sanitizeDevice(
  change: OpenChange,
  node: OpenDeviceChange,
  options: ChangeOptions,
  notes: TransactionNotes,
): void {
  // A diskless device cannot be detached or outdated.
  const { old, new: next } = node;
  if (goes(node, 'disk', DiskState.Diskless, DiskState.Detaching)) next.disk = old.disk;
  if (options.ignOutdFail === true && old.disk < DiskState.Outdated && next.disk === DiskState.Outdated)
    next.disk = old.disk;
  settleAttachNegotiation(node, notes);
  const goodPeer = node.peers.some(
    (peer) => peer.new.pdsk === DiskState.UpToDate && reportsUuid(peer.peerDevice, node.device.exposedUuid),
  );
  for (const peer of node.peers) sanitizeLink(change, node, peer);
  // The loss of one peer can put the others in doubt.
  for (const peer of node.peers) if (peer.old.repl === ReplicationState.Off) sanitizeLink(change, node, peer);
  selectSyncTarget(node);
  for (const peer of node.peers) {
    pauseSyncSource(node, peer);
    pauseOtherPeers(node, peer);

    clampByReplication(node, peer);
    // A diskless peer has no disk to lose.
    if (peer.old.pdsk === DiskState.Diskless && isDetached(peer.new.pdsk)) peer.new.pdsk = DiskState.Diskless;
    upgradeFromOutdated(node, peer);
    upgradeOwnDisk(node, peer);
    upgradeBesidePrimary(node, peer);
    consumeGotStable(peer, notes);
    compareWithDisklessPrimary(node, peer, notes);
    distrustPeerDisk(change, node, peer, goodPeer);
    settleReplication(change, node, peer);
  }
  for (const peer of node.peers) distrustOlderPeer(node, peer);
  settleQuorum(node, notes, options);
}

/** What ends with a connection or a disk, S6 to S10. */
function sanitizeLink(change: OpenChange, node: OpenDeviceChange, peer: OpenPeerDeviceChange): void {
  const state = peer.new;
  if (state.repl < ReplicationState.Established) sanitizeAbsentPeer(change, peer);
  const isAlone = peer.link.new.cstate === ConnectionState.StandAlone;
  if (isAlone && node.new.disk === DiskState.Diskless && change.new.role === Role.Secondary)
    state.resyncSuspDependency = false;
  if (state.repl > ReplicationState.Established && Math.min(node.new.disk, state.pdsk) <= DiskState.Failed) {
    // A resync requested without a connection is left as it is, so that the rules refuse it.
    if (peer.old.repl >= ReplicationState.Established || peer.link.new.cstate === ConnectionState.Connected)
      state.repl = ReplicationState.Established;
    state.resyncActive = false;
  }
}

function sanitizeAbsentPeer(change: OpenChange, peer: OpenPeerDeviceChange): void {
  const state = peer.new;
  state.resyncSuspPeer = false;
  if (!isStale(state.pdsk) || mayHaveBecomeUpToDate(peer)) state.pdsk = DiskState.DUnknown;
  if (peer.old.repl >= ReplicationState.Established) state.resyncActive = false;
  const needsFencing = (side: Side): boolean =>
    change[side].role === Role.Primary && peer[side].pdsk === DiskState.DUnknown;
  if (peer.peerDevice.connection.options.fencing === 'resource-and-stonith' && becomes(needsFencing))
    peer.link.new.suspFencing = true;
}

/** Computes quorum. With `quorum off` the result is only logged, not enforced. */
function settleQuorum(node: OpenDeviceChange, notes: TransactionNotes, options: ChangeOptions): void {
  const { device } = node;
  const decision = computeQuorum(node, 'new', options);
  node.new.quorum = decision.have;
  node.new.countedDisks = decision.countedDisks;
  if (decision.byTiebreaker && decision.have && !(node.old.byTiebreaker && node.old.quorum))
    notes.log(device, 'Would lose quorum, but using tiebreaker logic to keep');
  node.new.byTiebreaker = decision.byTiebreaker;
  node.new.haveQuorum = decision.have || !device.resource.usesQuorum;
  // What the meta-data say of the absent disks stays, and counts once a peer has connected.
  if ((decision.have || device.restoreQuorum) && awaitsFirstPeer(node, 'new')) {
    node.new.haveQuorum = false;
    return;
  }
  if (decision.have) return;
  if (!device.resource.usesQuorum) {
    if (node.old.quorum) notes.log(device, 'Would have lost quorum (not enforced, quorum disabled)');
    return;
  }
  forgetOutdated(node);
  node.new.haveQuorum = node.new.disk === DiskState.UpToDate && device.restoreQuorum;
  if (node.new.haveQuorum) notes.log(device, 'Restored quorum from before reboot');
}

/**
 * While we have no quorum, others may have it and resync a disk that left as Outdated, so that disk is a voter again. Otherwise a node that
 * loses its last peer, or gains one without quorum, would regard itself as the only voter left. Under `quorum all` no other node can have
 * continued.
 */
function forgetOutdated(node: OpenDeviceChange): void {
  const { disk } = node.new;
  if (disk === DiskState.Attaching || node.device.resource.options.quorum === 'all') return;
  for (const { new: state } of node.peers)
    if (state.repl === ReplicationState.Off && state.pdsk <= DiskState.Outdated)
      state.pdsk = DiskState.DUnknown;
}

/** S28: the lost Primary may have written what we do not have. */
function doubtAfterLostPrimary(change: OpenChange, node: OpenDeviceChange): void {
  if (change.links.some((link) => link.new.peerRole === Role.Primary)) return;
  if (node.new.disk !== DiskState.UpToDate || change.old.role !== Role.Secondary) return;
  if (!isSoleAuthority(node)) node.new.disk = DiskState.Consistent;
}

/** The lost Primary had no good disk, and no remaining peer has one. */
const isSoleAuthority = ({ peers }: OpenDeviceChange): boolean =>
  peers.every(({ link, old, new: { pdsk } }) => {
    const isLost = link.old.peerRole === Role.Primary && link.new.cstate < ConnectionState.Connected;
    return isLost ? old.pdsk <= DiskState.Outdated : pdsk < DiskState.Consistent;
  });

/** There are members that we are not directly connected to: we cannot tell whether they have outdated themselves. */
const hasDistantMembers = (resource: Resource): boolean =>
  (resource.members & distantNodes(resource)) !== NO_NODES;

/** S29 to S33: the reasons for which I/O is suspended. */
function sanitizeResource(change: OpenChange, options: ChangeOptions): void {
  const { resource } = change;
  const state = change.new;
  const suspendsWithoutData = resource.options.onNoDataAccessible === 'suspend-io';
  if (change.devices.every((node) => hasAccessibleData(node, 'new'))) {
    state.awaitsOutdating ||=
      state.role === Role.Primary &&
      primaryLacksData(change, 'old') &&
      suspendsWithoutData &&
      hasDistantMembers(resource);
    state.suspNoData = state.awaitsOutdating;
  }
  const losesData = change.devices.some((node) =>
    becomes((side) => isPrimaryWithoutData(change, node, side)),
  );
  if (losesData && suspendsWithoutData) state.suspNoData = true;
  state.suspQuorum =
    resource.options.onNoQuorum === 'suspend-io' && change.devices.some((node) => !node.new.haveQuorum);
  const resumes = !change.old.suspUuid && ceases((side) => isSuspended(change, side));
  if (resumes && change.devices.some((node) => node.device.newUuid.isNeeded)) state.suspUuid = true;
  if (options.fsIgnOpeners === true && isDemotion(change) && resource.devices.some(isOpenForWriting))
    state.failIo = true;
}
