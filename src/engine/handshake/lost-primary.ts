/**
 * After the loss of a Primary, the remaining nodes may have received different amounts of its last writes. The node that is further in its
 * write stream resyncs the other (engine.md 5.13).
 */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { NO_VOLUME } from '../../wire/features';
import { type PacketOf } from '../../wire/packets';
import { UUID_FLAG } from '../../wire/uuids110';
import { allOfSome } from '../all-of-some';
import { currentUuidOf, hasReconcileHold, isKnownDisk, isSetTo } from '../facts/data-trust';
import {
  actsAsEstablished,
  isInResync,
  isStable,
  isSyncSource,
  isVerify,
  peerSays,
  weakNodes,
} from '../facts/derived';
import { bothHaveDisks } from '../facts/peer-devices';
import { sameUuid } from '../model/lineage';
import { outOfSyncBits, slotOf, superblockOf, writeBitmap } from '../model/meta-data';
import { logLine } from '../model/object-log';
import {
  type Connection,
  type Device,
  type LostPrimary,
  type PeerDevice,
  type Resource,
  wantsBitmap,
} from '../model/objects';
import {
  committedDevice,
  committedState,
  type DeviceChange,
  type PeerDeviceChange,
} from '../model/state-change';
import { whenStateOrAfter } from '../model/waiters';
import { hasNode, nodeBit, type NodeMask } from '../node-mask';
import { clearSlot } from '../out-of-sync/clear-bits';
import { sendCurrentUuid, sendUuids } from '../send/announce';
import { requestPing } from '../send/keep-alive';
import { notePosition } from '../state/peer-reports';
import { changeState } from '../state/transaction';
import { askCluster } from '../twopc/ask-cluster';
import { leaveIfDiskHangs } from '../twopc/hanging-disk';
import { uuidAt } from '../uuid/uuid-entries';
import { expectBitmap } from './expect-bitmap';

/** Milliseconds between two checks for a disk that hangs. */
const LOOK = 1000;

/** *In commit.* The other peers are told only after the connection's cleanup, since the Primary's last writes may not be on disk yet. */
export function noteLostPrimary(lost: Connection, lostBeforeBy: NodeMask): void {
  const peers = lost.resource.devices.flatMap(({ peerDevices }) => peerDevices);
  const inSync = peers.filter((peer) => outOfSyncBits(peer) === 0);
  lost.lostPrimary = {
    stage: 'untold',
    lostBeforeBy,
    inSync: new Map(inSync.map((peer) => [peer, peer.device.size])),
  };
}

/** *In commit.* Once either disk is lost, equal dagtags no longer show that this peer has the lost Primary's writes. */
export function noteFailedDisk(node: DeviceChange, { peerDevice, new: now }: PeerDeviceChange): void {
  if (bothHaveDisks(node.new.disk, now.pdsk)) return;
  for (const { lostPrimary } of peerDevice.resource.connections) lostPrimary?.inSync.delete(peerDevice);
}

/** *In commit.* True if that ends a reconciliation. */
export function endReconciliation({ peerDevice, old, new: now }: PeerDeviceChange): boolean {
  const isOver = isInResync(old.repl) && !isInResync(now.repl);
  const isSource =
    isSyncSource(now.repl) && !isSyncSource(old.repl) && peerDevice.reconciliation === 'awaiting-peer';
  if (peerDevice.reconciliation === undefined || !(isOver || isSource)) return false;
  peerDevice.reconciliation = undefined;
  return true;
}

/** Called after a connection's cleanup: tells the others of a lost Primary, and stops waiting for the lost node. */
export function afterLoss(lost: Connection): void {
  const { lostPrimary } = lost;
  const isUntold = lostPrimary?.stage === 'untold';
  if (isUntold) tellOthersOfLostPrimary(lost, lostPrimary);
  // The lost node's report of its position is no longer awaited.
  if (forgetPending(lost.peerDevices) || isUntold) settled(lost.resource);
}

/** Tells the peers our position in the lost Primary's write stream. One that seems detached may be attaching, and wait for it. */
function tellOthersOfLostPrimary(lost: Connection, primary: LostPrimary): void {
  primary.stage = 'told';
  for (const other of lost.resource.connections) {
    if (other === lost || other.now.cstate !== ConnectionState.Connected) continue;
    const diskful = other.peerDevices.filter(({ now }) => isKnownDisk(now.pdsk));
    if (!other.peerDevices.some(wantsBitmap)) continue;
    const hasToldBefore = hasNode(primary.lostBeforeBy, other.peerNodeId);
    for (const peerDevice of diskful) {
      const { device } = peerDevice;
      // From a Primary, this packet must carry the UUID that it writes under.
      const least = lost.resource.now.role === Role.Primary ? DiskState.UpToDate : DiskState.Inconsistent;
      const own = device.now.disk >= least ? currentUuidOf(device) : 0n;
      const uuid = own || device.exposedUuid;
      sendCurrentUuid(peerDevice, uuid, weakNodes(committedDevice(device), 'old'));
      if (peerDevice.reconciliation !== 'resync')
        peerDevice.reconciliation =
          device.backing !== undefined && !hasToldBefore ? 'awaiting-peer' : undefined;
    }
    other.link.sendData({
      type: 'P_PEER_DAGTAG',
      volume: NO_VOLUME,
      dagtag: lost.lastDagtag,
      nodeId: lost.peerNodeId,
    });
  }
}

/** Reconciliation is no longer needed: a Primary resyncs all nodes itself, and if it was demoted, the handshake has settled it. */
export function primaryCameBack(connection: Connection): void {
  const { resource, lostPrimary } = connection;
  connection.lostPrimary = undefined;
  if (lostPrimary === undefined && connection.now.peerRole !== Role.Primary) return;
  if (forgetPending(resource.connections.flatMap(({ peerDevices }) => peerDevices))) settled(resource);
}

export function onPeerDagtag(connection: Connection, packet: PacketOf<'P_PEER_DAGTAG'>): void {
  const { resource, link } = connection;
  const lost = resource.connectionTo(packet.nodeId);
  // Handling this packet during a handshake would need a feature that we do not offer.
  if (connection.now.cstate !== ConnectionState.Connected) return;
  if (lost === undefined) {
    // Our position in that Primary's writes was deleted with its connection.
    settle(connection);
    return letPeerCompare(connection);
  }
  const { attempt } = link;
  link.pauseData();
  const isOver = (): boolean => attempt.isOver || !link.up;
  const goOn = (): void => {
    if (isOver()) return;
    if (lost.lostPrimary !== undefined) lost.lostPrimary.lostBeforeBy |= nodeBit(connection.peerNodeId);
    comparePositions(connection, lost, packet.dagtag);
    // We were not connected with that Primary, and the peer waits for our position in its stream.
    if (lost.lostPrimary?.stage !== 'told') letPeerCompare(connection);
    resource.host.actions.resumeReading(connection);
  };
  // A Primary does not wait for the cleanup, which may wait for a two-phase commit whose packets are queued behind this one.
  const isGone = (): boolean =>
    lost.now.cstate < ConnectionState.Connected && (lost.link.phase !== 'cleanup' || resource.isPrimary);
  const mayGoOn = (): boolean => isGone() || isOver();
  // The cleanup waits for that Primary's last writes to our disk.
  const awaitLoss = (): void =>
    whenStateOrAfter(resource, LOOK, mayGoOn, () => {
      if (mayGoOn()) return goOn();
      leaveIfDiskHangs(connection);
      awaitLoss();
    });
  if (lost.now.cstate !== ConnectionState.Connected) return awaitLoss();
  // Checks that the Primary is really gone: a reply to the ping means that only the others have lost it.
  requestPing(lost, () => {
    if (isOver() || lost.now.cstate !== ConnectionState.Connected) return awaitLoss();
    letPeerCompare(connection);
    resource.host.actions.resumeReading(connection);
  });
}

/**
 * Only the peer has lost that Primary, or only the peer was connected to it. If we are stable, we offer a comparison of UUIDs, which tells
 * the peer whether we lack any write.
 */
function letPeerCompare({ peerDevices, resource }: Connection): void {
  const state = committedState(resource);
  for (const peerDevice of peerDevices) {
    const stable = isStable(state, committedDevice(peerDevice.device), 'new');
    if (stable && actsAsEstablished(peerDevice.now.repl)) sendUuids(peerDevice, UUID_FLAG.GOT_STABLE);
  }
}

type Direction = 'source' | 'target' | 'equal' | 'incomparable';

function byUuids(peerDevice: PeerDevice): Direction {
  const { device, uuids, resource } = peerDevice;
  if (uuids === undefined) return 'incomparable';
  const superblock = superblockOf(device);
  if (sameUuid(superblock.currentUuid, uuids.currentUuid)) return 'equal';
  if (isSetTo(slotOf(superblock, peerDevice.peerNodeId).bitmapUuid, uuids.currentUuid)) return 'source';
  const theirs = uuidAt(uuids.bitmapUuids, resource.nodeId);
  return isSetTo(theirs, superblock.currentUuid) ? 'target' : 'incomparable';
}

/** Each side decides by itself, and a kernel module does not reconcile during a verify. */
const isComparable = (peer: PeerDevice): boolean =>
  (isVerify(peer.now.repl) ? peerSays(peer, UUID_FLAG.FROM_UDRBD) : !isInResync(peer.now.repl)) &&
  (peer.device.now.disk === DiskState.Consistent || peer.device.now.disk === DiskState.UpToDate);

/** The directions of all volumes as one; `incomparable` also if they contradict each other. */
function commonDirection(peerDevices: readonly PeerDevice[]): Direction {
  const [first = 'equal', ...others] = new Set(peerDevices.map(byUuids).filter((one) => one !== 'equal'));
  return others.length > 0 ? 'incomparable' : first;
}

function comparePositions(connection: Connection, lost: Connection, dagtag: number): void {
  const offset = lost.lastDagtag - dagtag;
  const { peerDevices } = connection;
  const withDisks = peerDevices.filter(
    ({ device, now }) => device.now.disk > DiskState.Diskless && now.pdsk > DiskState.Diskless,
  );
  const text = `'${lost.name}' disappeared (o=${offset}), no reconciliation since one diskless`;
  if (withDisks.length < peerDevices.length) logLine(connection, 'info', text);
  if (!allOfSome(withDisks, isComparable)) return settle(connection);
  let direction = commonDirection(withDisks);
  if (direction === 'incomparable') return settle(connection);
  if (direction === 'equal') {
    if (offset === 0) return withoutResync(connection, lost, withDisks);
    direction = offset > 0 ? 'source' : 'target';
  }
  // The peer gets no position from us, so it would not join this resync.
  if (lost.lostPrimary === undefined) return settle(connection);
  resync(connection, lost, withDisks, direction, offset);
  if (direction === 'target') notePosition(lost, dagtag);
}

function resync(
  connection: Connection,
  lost: Connection,
  peerDevices: readonly PeerDevice[],
  direction: 'source' | 'target',
  offset: number,
): void {
  logLine(connection, 'info', `Reconciliation resync because '${lost.name}' disappeared. (o=${offset})`);
  for (const peerDevice of peerDevices) peerDevice.reconciliation = 'resync';
  const repl = direction === 'source' ? ReplicationState.WFBitMapS : ReplicationState.WFBitMapT;
  changeState(connection.resource, { tag: 'receive-peer-dagtag', verbose: true }, () => {
    for (const peerDevice of peerDevices) peerDevice.next.repl = repl;
  });
  const refused = peerDevices.filter(({ now }) => now.repl !== repl);
  for (const peerDevice of refused) peerDevice.reconciliation = 'awaiting-peer';
  if (refused.length < peerDevices.length) expectBitmap(connection, peerDevices);
  if (refused.length > 0) settle(connection);
}

function withoutResync(connection: Connection, lost: Connection, peerDevices: readonly PeerDevice[]): void {
  logLine(connection, 'info', `No reconciliation resync even though '${lost.name}' disappeared. (o=0)`);
  for (const peerDevice of peerDevices) {
    const { device, bitmapSlot } = peerDevice;
    // Bits that are older than the Primary's last writes, or stand for new storage, are yet to be resynced.
    if (bitmapSlot < 0 || lost.lostPrimary?.inSync.get(peerDevice) !== device.size) continue;
    clearSlot(device, bitmapSlot);
    writeBitmap(device);
  }
  settle(connection);
}

/** No reconciliation is pending any more with this peer, or for this volume. */
export function settle({ peerDevices, resource }: Connection | Device): void {
  if (forgetPending(peerDevices)) settled(resource);
}
function forgetPending(peerDevices: readonly PeerDevice[]): boolean {
  const pending = peerDevices.filter(({ reconciliation }) => reconciliation === 'awaiting-peer');
  for (const peerDevice of pending) peerDevice.reconciliation = undefined;
  return pending.length > 0;
}
/** Starts the two-phase commit that makes a Consistent disk UpToDate again, unless another reconciliation is pending. */
function settled(resource: Resource): void {
  const doubted = resource.devices.filter((device) => device.now.disk === DiskState.Consistent);
  if (doubted.length === 0 || doubted.some(hasReconcileHold)) return;
  askCluster(resource, 'lost-peer');
}
