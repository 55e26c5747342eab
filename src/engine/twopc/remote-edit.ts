/** What the changes of a two-phase commit do to the state of a node (engine.md 5.4, 6.4, 7.3). */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { NO_VOLUME } from '../../wire/features';
import { hasReconcileHold } from '../facts/data-trust';
import { disksOutdatedBy } from '../facts/left-in-order';
import { atMostOutdated } from '../facts/derived';
import { type ChangeOptions } from '../model/change-options';
import {
  asDiskState,
  asReplicationState,
  asRole,
  changedField,
  type ChangeWord,
} from '../model/change-words';
import { type Connection, type PeerDevice, type PeerDeviceState, type Resource } from '../model/objects';
import { type StagedPeerState, stagedState } from '../model/session';
import { type ChangePhase, type ClusterOutcome, type RemoteTransaction } from '../model/twopc-state';
import { hasNode, NO_NODES, type NodeMask } from '../node-mask';
import { noteFarPrimaries } from '../state/note-far-primaries';
import { raiseDisk } from '../state/raise-disk';

/** The Primaries that a COMMIT names, and whether none of them has accessible data. */
type Agreed = { readonly primaryNodes: NodeMask; readonly areIncapable: boolean };

/** The initiator, if it connects to this node. */
export const joiningPeer = ({ isConnect, affected }: RemoteTransaction): Connection | undefined =>
  isConnect ? affected : undefined;

export const remoteOptions = ({ affected }: RemoteTransaction): ChangeOptions => ({
  tag: affected ? 'remote' : 'far-away',
  ignOutdFail: affected !== undefined,
});

/** `agreed` is given for the commit, and missing for the prepare. */
export function editRemoteChange(remote: RemoteTransaction, agreed?: Agreed): void {
  const { resource, affected, word } = remote;
  if (remote.packet.mask === 0) editEmpty(remote, agreed);
  else if (affected === undefined) editFarAway(remote, agreed);
  else if (!remote.isConnect) editNeighbour(remote, affected);
  else editConnect(affected, asRole(changedField(word, 'peer')), agreed ? 'commit' : 'prepare', agreed);
  if (agreed) noteFarPrimaries(resource, agreed.primaryNodes, agreed.areIncapable);
}

/** The connect itself, on either side: staged values of all volumes (engine.md 5.4). */
export function editConnect(
  connection: Connection,
  announcedRole: Role,
  phase: ChangePhase,
  outcome: Pick<ClusterOutcome, 'primaryNodes'> | undefined,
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
function editEmpty({ resource, packet }: RemoteTransaction, agreed: Agreed | undefined): void {
  const isRival = hasNode(agreed?.primaryNodes ?? NO_NODES, packet.initiatorNodeId);
  const outdates = resource.isPrimary && agreed?.areIncapable !== true && !isRival;
  const connection = resource.connectionTo(packet.initiatorNodeId);
  if (outdates && connection !== undefined && connection.now.cstate < ConnectionState.Connected)
    for (const { next } of connection.peerDevices) next.pdsk = atMostOutdated(next.pdsk);
  if (agreed) becomeUpToDate(resource);
}
/** Consistent disks become UpToDate again, unless a diskless Primary or a reconciliation forbids it (engine.md 6.4). */
export function becomeUpToDate(resource: Resource): void {
  if (resource.devices.some(hasReconcileHold)) return;
  for (const device of resource.devices)
    if (device.next.disk === DiskState.Consistent) raiseDisk(device, 'cluster');
}

/** The peer that will become Outdated in a resync that two other nodes are about to start. */
export function foreseenTarget({ resource, packet }: RemoteTransaction): PeerDevice | undefined {
  const conn = changedField(packet, 'conn');
  const { WFBitMapS, WFBitMapT, StartingSyncS, StartingSyncT } = ReplicationState;
  const device = resource.volume(packet.volume);
  if (conn === WFBitMapT || conn === StartingSyncT) return device?.peerDeviceOf(packet.initiatorNodeId);
  return conn === WFBitMapS || conn === StartingSyncS ? device?.peerDeviceOf(packet.targetNodeId) : undefined;
}

function editFarAway(edit: RemoteTransaction, agreed: Agreed | undefined): void {
  const { resource, packet, word } = edit;
  if (agreed) {
    const initiator = resource.connectionTo(packet.initiatorNodeId);
    if (initiator?.now.cstate === ConnectionState.Connected) editPeerRole(initiator, word);
  } else if (resource.isPrimary) {
    // The Primary refuses a resync that would cost it quorum, or its last data.
    const target = foreseenTarget(edit);
    if (target) target.next.pdsk = atMostOutdated(target.next.pdsk);
  }
}

function editPeerRole({ next }: Connection, word: ChangeWord): void {
  const role = changedField(word, 'peer');
  if (role !== undefined) next.peerRole = asRole(role);
}

/** A leaving node requests Outdated for all volumes; a disk in a worse state, or none, stays as it is. */
const outdatedOr = (word: number, disk: DiskState): DiskState =>
  word === DiskState.Outdated && disk < DiskState.Outdated ? disk : asDiskState(word);

/** A peer may lower our disk state, but never make it UpToDate. */
export function editDisks({ device, next }: PeerDevice, word: ChangeWord): void {
  const [disk, peerDisk] = [changedField(word, 'disk'), changedField(word, 'peerDisk')];
  if (disk !== undefined && disk !== DiskState.UpToDate)
    device.next.disk = outdatedOr(disk, device.next.disk);
  if (peerDisk !== undefined) next.pdsk = outdatedOr(peerDisk, next.pdsk);
}

/** A change of our direct neighbour: role, disk, connection, replication. */
function editNeighbour(edit: RemoteTransaction, connection: Connection): void {
  const { word, packet } = edit;
  editPeerRole(connection, word);
  const conn = changedField(word, 'conn');
  if (conn === ConnectionState.TearDown) connection.next.cstate = ConnectionState.TearDown;
  for (const peerDevice of connection.peerDevices) {
    if (packet.volume !== NO_VOLUME && packet.volume !== peerDevice.device.vnr) continue;
    editDisks(peerDevice, word);
    if (conn === ConnectionState.TearDown && changedField(word, 'peerDisk') === DiskState.Outdated)
      for (const behind of disksOutdatedBy(peerDevice)) behind.next.pdsk = DiskState.Outdated;
    if (conn !== undefined && packet.volume !== NO_VOLUME) peerDevice.next.repl = asReplicationState(conn);
  }
}
