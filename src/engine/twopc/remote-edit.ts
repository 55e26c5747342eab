/** What the changes of a two-phase commit do to the state of a node (engine.md 5.4, 6.4, 7.3). */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../control/contract/states';
import { NO_VOLUME } from '../../wire/features';
import { hasReconcileHold, isDetached } from '../facts/data-trust';
import { disksOutdatedBy } from '../facts/left-in-order';
import { isStartingSync } from '../facts/derived';
import { changedField } from '../model/change-words';
import { sameUuid } from '../model/lineage';
import { type Connection, type PeerDevice, type PeerDeviceState, type Resource } from '../model/objects';
import { type StagedPeerState, stagedState } from '../model/session';
import { type ChangePhase, type ClusterOutcome, type RemoteEdit } from '../model/twopc-state';
import { hasNode, NO_NODES } from '../node-mask';
import { noteFarPrimaries } from '../state/note-far-primaries';
import { raiseDisk } from '../state/raise-disk';
import { asDiskState, asReplicationState, asRole } from './state-values';

export function editRemoteChange(
  edit: RemoteEdit,
  phase: ChangePhase,
  outcome: ClusterOutcome | undefined,
): void {
  const { resource, affected } = edit;
  if (edit.packet.mask === 0) editEmpty(edit, phase, outcome);
  else if (affected === undefined) editFarAway(edit, phase, outcome);
  else if (edit.isConnect) editConnect(affected, asRole(changedField(edit.word, 'peer')), phase, outcome);
  else editNeighbour(edit, affected);
  if (outcome !== undefined)
    noteFarPrimaries(resource, outcome.primaryNodes, edit.primariesIncapable === true);
}

/** The connect itself, on either side: staged values of all volumes (engine.md 5.4). */
export function editConnect(
  connection: Connection,
  announcedRole: Role,
  phase: ChangePhase,
  outcome: ClusterOutcome | undefined,
): void {
  connection.next.cstate = ConnectionState.Connected;
  connection.next.peerRole = announcedRole;
  if (phase === 'prepare') return;
  if (outcome !== undefined) {
    const primary = hasNode(outcome.primaryNodes, connection.peerNodeId);
    connection.next.peerRole = primary ? Role.Primary : Role.Secondary;
  }
  for (const { session, next, device, resource } of connection.peerDevices) {
    const staged = stagedState(session);
    if (staged?.repl === ReplicationState.Off) connection.next.cstate = ConnectionState.Disconnecting;
    else if (staged !== undefined) takeStaged(next, staged);
    // The peer had our current UUID, and has a newer one now (engine.md 4.6).
    if (session.hasLeftUsBehind && resource.next.role !== Role.Primary)
      device.next.disk = atMostOutdated(device.next.disk);
  }
}
export function takeStaged(next: PeerDeviceState, { repl, pdsk, resyncSuspPeer }: StagedPeerState): void {
  Object.assign(next, { repl, pdsk, resyncSuspPeer });
}

/** An empty change. A Primary with data regards an initiator that it is not connected to as Outdated (6.4). */
function editEmpty(
  { resource, packet, primariesIncapable }: RemoteEdit,
  phase: ChangePhase,
  outcome: ClusterOutcome | undefined,
): void {
  const isRival = hasNode(outcome?.primaryNodes ?? NO_NODES, packet.initiatorNodeId);
  const outdates = resource.now.role === Role.Primary && primariesIncapable !== true && !isRival;
  const connection = resource.connectionTo(packet.initiatorNodeId);
  if (outdates && connection !== undefined && connection.now.cstate < ConnectionState.Connected)
    for (const { next } of connection.peerDevices) next.pdsk = atMostOutdated(next.pdsk);
  if (phase === 'commit') becomeUpToDate(resource);
}
/** Consistent disks become UpToDate again, unless a diskless Primary or a reconciliation forbids it (engine.md 6.4). */
export function becomeUpToDate(resource: Resource): void {
  if (resource.devices.some(hasReconcileHold)) return;
  for (const device of resource.devices) {
    if (device.next.disk === DiskState.Consistent) raiseDisk(device, 'cluster');
  }
}

/** The peer that will become Outdated in a resync that two other nodes are about to start. */
export function foreseenTarget({ resource, packet }: RemoteEdit): PeerDevice | undefined {
  const conn = changedField(packet, 'conn');
  const { WFBitMapS, WFBitMapT, StartingSyncS, StartingSyncT } = ReplicationState;
  const isTarget = conn === WFBitMapT || conn === StartingSyncT;
  if (!isTarget && conn !== WFBitMapS && conn !== StartingSyncS) return undefined;
  const target = isTarget ? packet.initiatorNodeId : packet.targetNodeId;
  return resource.volume(packet.volume)?.peerDeviceOf(target);
}
/** A diskless Primary that can suspend I/O accepts a resync by bitmap: its peers try to resync their bits only once, after they connect. */
export function waitsForResyncOfPeers(edit: RemoteEdit): boolean {
  const target = foreseenTarget(edit);
  if (target === undefined || isStartingSync(changedField(edit.packet, 'conn') ?? 0)) return false;
  return isDetached(target.device.now.disk) && edit.resource.options.onNoQuorum === 'suspend-io';
}

function editFarAway(edit: RemoteEdit, phase: ChangePhase, outcome: ClusterOutcome | undefined): void {
  // The Primary refuses a resync that would cost it quorum, or its last data.
  const target = phase === 'prepare' && edit.resource.now.role === Role.Primary && foreseenTarget(edit);
  if (target) target.next.pdsk = atMostOutdated(target.next.pdsk);
  if (phase !== 'commit' || outcome === undefined) return;
  const connection = edit.resource.connectionTo(edit.packet.initiatorNodeId);
  if (connection?.now.cstate !== ConnectionState.Connected) return;
  const role = changedField(edit.word, 'peer');
  if (role !== undefined) connection.next.peerRole = asRole(role);
}

/** A diskless node stays diskless. */
export const atMostOutdated = (disk: DiskState): DiskState =>
  disk > DiskState.Outdated ? DiskState.Outdated : disk;

/** A leaving node requests Outdated for all volumes; a disk in a worse state, or none, stays as it is. */
export const outdatedOr = (word: number, disk: DiskState): DiskState =>
  word === DiskState.Outdated && disk < DiskState.Outdated ? disk : asDiskState(word);

/** A change of our direct neighbour: role, disk, connection, replication. */
function editNeighbour(edit: RemoteEdit, connection: Connection): void {
  const { word, packet } = edit;
  const role = changedField(word, 'peer');
  if (role !== undefined) connection.next.peerRole = asRole(role);
  const conn = changedField(word, 'conn');
  if (conn === ConnectionState.TearDown) connection.next.cstate = ConnectionState.TearDown;
  const volumes =
    packet.volume === NO_VOLUME
      ? connection.peerDevices
      : connection.peerDevices.filter((peer) => peer.device.vnr === packet.volume);
  const disk = changedField(word, 'disk');
  const peerDisk = changedField(word, 'peerDisk');
  for (const peerDevice of volumes) {
    // A peer may lower our disk state, but never make it UpToDate.
    if (disk !== undefined && disk !== DiskState.UpToDate)
      peerDevice.device.next.disk = outdatedOr(disk, peerDevice.device.next.disk);
    if (peerDisk !== undefined) peerDevice.next.pdsk = outdatedOr(peerDisk, peerDevice.next.pdsk);
    if (conn === ConnectionState.TearDown && peerDisk === DiskState.Outdated)
      for (const behind of disksOutdatedBy(peerDevice)) behind.next.pdsk = DiskState.Outdated;
    if (conn !== undefined && packet.volume !== NO_VOLUME) peerDevice.next.repl = asReplicationState(conn);
  }
}

/**
 * The initiator offers a resync, but does not know that we have taken another UUID since its last comparison. Its data are older, or a
 * pending comparison will decide.
 */
export function isOfferOfOtherData({ packet, word }: RemoteEdit, initiator: Connection): boolean {
  if (changedField(word, 'conn') !== ReplicationState.WFBitMapT) return false;
  return initiator.peerDevices.some(
    ({ device, uuids, now }) =>
      device.vnr === packet.volume &&
      now.repl === ReplicationState.Established &&
      device.now.disk === DiskState.UpToDate &&
      device.backing !== undefined &&
      uuids !== undefined &&
      !sameUuid(device.backing.superblock.currentUuid, uuids.currentUuid),
  );
}

/** A Primary writes to our disk and may have lost the initiator, whose resync would overwrite those writes with old data. */
export function isOfferOfOldData({ packet, word, resource }: RemoteEdit, initiator: Connection): boolean {
  const conn = changedField(word, 'conn');
  if (conn !== ReplicationState.WFBitMapT && conn !== ReplicationState.StartingSyncT) return false;
  const source = initiator.peerDevice(packet.volume);
  const hasOtherPrimary = resource.connections.some(
    (other) => other !== initiator && other.now.peerRole === Role.Primary,
  );
  return (
    hasOtherPrimary &&
    source?.device.now.disk === DiskState.UpToDate &&
    source.now.pdsk !== DiskState.UpToDate
  );
}
