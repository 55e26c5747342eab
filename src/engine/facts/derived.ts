/** Values derived from state (engine.md 1.5). `side` picks the old or the new half of a change. */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { reportsUuid, sameUuid } from '../model/lineage';
import {
  type Connection,
  type Device,
  type DeviceState,
  type PeerDevice,
  type PeerDeviceState,
  type Resource,
} from '../model/objects';
import {
  type DeviceChange,
  type LinkChange,
  type PeerDeviceChange,
  type Side,
  type StateChange,
} from '../model/state-change';
import { complement, nodesOf, NO_NODES, nodeBit, type NodeMask } from '../node-mask';
import { awaitsPrecedence } from './far-primaries';
import { becomes, goesFrom, goesTo } from './transitions';

/** I/O of the resource is suspended for any reason. */
export function isSuspended(change: StateChange, side: Side): boolean {
  const { suspUser, suspNoData, suspQuorum, suspUuid } = change[side];
  return suspUser || suspNoData || suspQuorum || suspUuid || isSuspendedByFencing(change, side);
}

export const isSuspendedByFencing = ({ links }: StateChange, side: Side): boolean =>
  links.some((link) => link[side].suspFencing);

export const hasUpToDatePeerDisk = ({ peerDevices }: Device): boolean =>
  peerDevices.some(({ now }) => now.pdsk === DiskState.UpToDate);

/** Our disk or a peer's is UpToDate. */
export const hasUpToDateDisk = (device: Device): boolean =>
  device.now.disk === DiskState.UpToDate || hasUpToDatePeerDisk(device);

/** This device can be read and written somewhere. */
export function hasAccessibleData(node: DeviceChange, side: Side): boolean {
  if (node[side].disk === DiskState.UpToDate) return true;
  return node.peers.some(
    (peer) => peer[side].pdsk === DiskState.UpToDate && peer.peerDevice.connection.options.allowRemoteRead,
  );
}

export const isPrimaryWithoutData = (change: StateChange, node: DeviceChange, side: Side): boolean =>
  change[side].role === Role.Primary && !hasAccessibleData(node, side);
/** We are Primary, and some volume has no access to UpToDate data. */
export const primaryLacksData = (change: StateChange, side: Side): boolean =>
  change.devices.some((node) => isPrimaryWithoutData(change, node, side));

/**
 * A peer has returned with the UUID that this diskless device exposes, and is about to report UpToDate; quorum returns a moment before
 * that. A peer that is still Outdated in its first state after the connect stays Outdated, and is not waited for.
 */
const awaitsData = (node: DeviceChange): boolean =>
  !hasAccessibleData(node, 'new') &&
  node.peers.some(
    ({ peerDevice, new: { repl, pdsk } }) =>
      actsAsEstablished(repl) &&
      (pdsk === DiskState.Consistent ||
        (pdsk === DiskState.Outdated && peerDevice.session.lastReplState < ReplicationState.Established)) &&
      sameUuid(peerDevice.peerUuid, node.device.exposedUuid),
  );

/**
 * Every new application request fails at once with EIO. Without quorum, `on-no-quorum` decides even if the data are inaccessible too. The
 * kernel module fails requests in that case although `on-no-quorum` says to suspend them.
 */
export function failsRequests(change: StateChange, node: DeviceChange): boolean {
  const { options } = change.resource;
  if (change.new.failIo) return true;
  if (!node.new.haveQuorum) return options.onNoQuorum === 'io-error';
  if (hasAccessibleData(node, 'new') || awaitsData(node)) return false;
  // An operator may have resumed I/O without data.
  return options.onNoDataAccessible === 'io-error' || !isSuspended(change, 'new');
}

/**
 * New application requests wait, because the state is about to change. Unlike in the kernel module, they also wait while a peer attaches: a
 * write after its UUID comparison and before it is UpToDate would never be resynced to it.
 */
export function isUnstableForIo(node: DeviceChange): boolean {
  const { disk } = node.new;
  if (disk === DiskState.Attaching || disk === DiskState.Negotiating || awaitsData(node)) return true;
  if (awaitsPrecedence(node.device.resource)) return true;
  const { WFBitMapT, WFSyncUUID, Behind } = ReplicationState;
  return node.peers.some(({ peerDevice, new: { repl, pdsk } }) => {
    if (actsAsEstablished(repl)) return pdsk === DiskState.Negotiating || peerDevice.session.peerAttaching;
    return repl === WFBitMapT || repl === WFSyncUUID || repl === Behind;
  });
}

export const isInconsistentSource = ({ repl }: PeerDeviceState, { disk }: DeviceState): boolean =>
  isSyncSource(repl) && disk <= DiskState.Inconsistent;

/** What is reported as `resync-suspended: dependency` and sent as `aftr_isp`. */
export const combinedDependency = (state: PeerDeviceState, device: DeviceState): boolean =>
  state.resyncSuspDependency || state.resyncSuspOtherConnection || isInconsistentSource(state, device);

/** The resync has to wait whatever this device's other resyncs do. */
export const isResyncHeldBack = (state: PeerDeviceState): boolean =>
  state.resyncSuspUser || state.resyncSuspPeer || state.resyncSuspMaxParallel || state.resyncSuspDependency;

export const resyncSuspended = (state: PeerDeviceState, device: DeviceState): boolean =>
  isResyncHeldBack(state) || combinedDependency(state, device);

const isPrimaryNeighbour = (peer: PeerDeviceChange, side: Side): boolean =>
  peer[side].repl >= ReplicationState.Established && peer.link[side].peerRole === Role.Primary;

/** We are stable if we are Primary or no established neighbour is: no other node is changing our data. */
export const isStable = (change: StateChange, node: DeviceChange, side: Side): boolean =>
  authoritativeNodes(change, node, side) === NO_NODES;

/** The established Primary neighbours, if we are not stable because of them. */
export function authoritativeNodes(change: StateChange, node: DeviceChange, side: Side): NodeMask {
  if (change[side].role === Role.Primary) return NO_NODES;
  return nodesOf(node.peers.filter((peer) => isPrimaryNeighbour(peer, side)).map((peer) => peer.peerDevice));
}

/** Nodes that cannot be said to hold current data of this device: all but ourselves and usable peers. */
export function weakNodes(node: DeviceChange, side: Side): NodeMask {
  const { resource } = node.device;
  let strong = node[side].disk === DiskState.UpToDate ? nodeBit(resource.nodeId) : NO_NODES;
  for (const peer of node.peers) {
    const { pdsk, repl } = peer[side];
    if (getsBitsOnly(peer[side])) continue;
    // A Consistent peer takes no new UUID until it is known to be UpToDate. An absent peer keeps the state Inconsistent, but gets no writes.
    const getsWrites =
      pdsk === DiskState.UpToDate || (pdsk === DiskState.Inconsistent && repl !== ReplicationState.Off);
    if (getsWrites || pdsk === DiskState.Negotiating) strong |= nodeBit(peer.peerDevice.peerNodeId);
  }
  return complement(strong);
}

/** A resync with us as target: running or paused. */
export const isSyncTarget = (repl: number): boolean =>
  repl === ReplicationState.SyncTarget || repl === ReplicationState.PausedSyncT;
/** A resync with us as source: running or paused. */
export const isSyncSource = (repl: number): boolean =>
  repl === ReplicationState.SyncSource || repl === ReplicationState.PausedSyncS;
/** A requested full sync is being prepared. */
export const isStartingSync = (repl: number): boolean =>
  repl === ReplicationState.StartingSyncS || repl === ReplicationState.StartingSyncT;
export const isBitmapExchange = (repl: number): boolean =>
  repl === ReplicationState.WFBitMapS || repl === ReplicationState.WFBitMapT;
/** We are sync target, Behind, or about to become sync target. */
export const isOrBecomesSyncTarget = (repl: ReplicationState): boolean =>
  isSyncTarget(repl) ||
  repl === ReplicationState.StartingSyncT ||
  repl === ReplicationState.WFBitMapT ||
  repl === ReplicationState.Behind;
/** The same, or waiting for DRBD 8.4's P_SYNC_UUID. */
export const isOrBecomesAnyTarget = (repl: ReplicationState): boolean =>
  isOrBecomesSyncTarget(repl) || repl === ReplicationState.WFSyncUUID;

/** The peer may be SyncSource already, while our before-resync-target handler still runs. */
export const hasBitmapOfSource = ({ now, session }: PeerDevice): boolean =>
  now.repl === ReplicationState.WFBitMapT && session.peerBitmap.isReceived;

export const isOrBecomesSyncSource = (repl: number): boolean =>
  isSyncSource(repl) || repl === ReplicationState.WFBitMapS || repl === ReplicationState.Ahead;
/** The peer is sent P_OUT_OF_SYNC in place of our writes, unless it has reported Inconsistent (`shouldReplicate`). */
export const getsBitsOnly = ({ repl, pdsk }: PeerDeviceState): boolean =>
  (repl === ReplicationState.PausedSyncS && pdsk > DiskState.Inconsistent) ||
  repl === ReplicationState.Ahead ||
  repl === ReplicationState.WFBitMapS ||
  repl === ReplicationState.StartingSyncS;

/** Congestion has stopped replication, and a resync is to follow. */
export const isAheadOrBehind = (repl: ReplicationState): boolean => repl >= ReplicationState.Ahead;
/** SyncSource..PausedSyncT without the verify states: a resync, running or paused. */
export const isSync = (repl: ReplicationState): boolean => isSyncTarget(repl) || isSyncSource(repl);
export const isVerify = (repl: number): boolean =>
  repl === ReplicationState.VerifyS || repl === ReplicationState.VerifyT;
/** A verify only reads, and may take hours. So nothing waits for it, and a resync that becomes due takes its place. */
export const actsAsEstablished = (repl: number): boolean =>
  repl === ReplicationState.Established || isVerify(repl);
/** Any stage of a resync, Ahead and Behind included. */
export const isInResync = (repl: number): boolean => repl > ReplicationState.Established && !isVerify(repl);
export const isRunningSync = (repl: ReplicationState): boolean =>
  repl === ReplicationState.SyncSource || repl === ReplicationState.SyncTarget;
export const isPausedSync = (repl: ReplicationState): boolean =>
  repl === ReplicationState.PausedSyncS || repl === ReplicationState.PausedSyncT;
/** Timeout..TearDown: the transient reasons of a disconnect. */
export const isDisconnectReason = (cstate: ConnectionState): boolean =>
  cstate >= ConnectionState.Timeout && cstate <= ConnectionState.TearDown;
/** The connection has failed; TearDown is the peer's orderly disconnect. */
export const isFailure = (cstate: ConnectionState): boolean =>
  cstate >= ConnectionState.Timeout && cstate < ConnectionState.TearDown;

/**
 * Writes are replicated to a peer in this state (engine.md 10.3). Unlike in the kernel module, an Inconsistent peer gets them while we
 * prepare its resync too: another source may end its own at any moment, and give it our current UUID.
 */
export function shouldReplicate(state: Readonly<PeerDeviceState>): boolean {
  if (state.pdsk === DiskState.UpToDate) return true;
  if (state.pdsk !== DiskState.Inconsistent || !state.replication) return false;
  return state.repl >= ReplicationState.Established && state.repl < ReplicationState.Ahead;
}

export const isConnected = (connection: Connection): boolean =>
  connection.now.cstate === ConnectionState.Connected && connection.link.up;

/** Replies to P_FLUSH_REQUESTS are outstanding, or a deferred action may still send it, so the resync cannot end yet. */
export const awaitsFlush = ({ io, transaction }: Resource): boolean =>
  io.flushExpected.size > 0 || transaction.deferred.length > 0;

export const isOpenReadOnly = ({ openCount, writable }: Device): boolean => openCount > 0 && !writable;

export const isOpenForWriting = ({ openCount, writable }: Device): boolean => openCount > 0 && writable;

export const isPromotion = (change: StateChange): boolean => goesTo(change, 'role', Role.Primary);
export const isDemotion = (change: StateChange): boolean => goesFrom(change, 'role', Role.Primary);

/** The peer is promoted, or connects as Primary. */
export const gainsPrimary = (link: LinkChange): boolean => goesTo(link, 'peerRole', Role.Primary);
export const losesPrimary = (link: LinkChange): boolean => goesFrom(link, 'peerRole', Role.Primary);

export const hasAttached = (node: DeviceChange): boolean =>
  node.old.disk === DiskState.Attaching && node.new.disk >= DiskState.Negotiating;

export const hasPrimaryPeer = ({ connections }: Resource): boolean =>
  connections.some(({ now }) => now.peerRole === Role.Primary);

/** Tests a flag of the UUID packet that the peer sent last. */
export const peerSays = ({ uuids }: PeerDevice, flag: bigint): boolean =>
  ((uuids?.flags ?? 0n) & flag) !== 0n;

/** A diskless node stays diskless. */
export const atMostOutdated = (disk: DiskState): DiskState =>
  disk > DiskState.Outdated ? DiskState.Outdated : disk;

export const getsEstablished = (peer: PeerDeviceChange): boolean =>
  goesFrom(peer, 'repl', ReplicationState.Off);

export const hasDisk = ({ repl, pdsk }: PeerDeviceState): boolean =>
  repl > ReplicationState.Off && pdsk >= DiskState.Inconsistent;
/** The peer connects with a disk, or attaches one. */
export const gainsDisk = (peer: PeerDeviceChange): boolean => becomes((side) => hasDisk(peer[side]));

/** A Primary also writes to a peer that has returned with its exposed UUID and is about to report UpToDate: no UUID would show a gap. */
export const getsWrites = (peerDevice: PeerDevice, peer: PeerDeviceState, { disk }: DeviceState): boolean =>
  shouldReplicate(peer) ||
  (actsAsEstablished(peer.repl) &&
    (peer.pdsk === DiskState.Consistent ||
      (peer.pdsk === DiskState.Outdated && disk === DiskState.Diskless)) &&
    reportsUuid(peerDevice, peerDevice.device.exposedUuid));
