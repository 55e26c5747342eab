/** The device has grown: the new storage is resynced from one node to the others (engine.md 9.9). */
import { DiskState, ReplicationState, Role } from '../../../contract/states';
import { actsAsEstablished } from '../../facts/derived';
import { logLine } from '../../model/object-log';
import { type PeerDevice } from '../../model/objects';
import { type DeviceChange, type PeerDeviceChange } from '../../model/state-change';
import { reconcile } from '../../reconcile/reconcile';
import { resyncsInTurns } from '../../size/cluster-resize';
import { agreeOnResync } from '../../twopc/agree-on-resync';

/** Whether we are the source. The Primary is, else the better disk: Outdated sources would stall UpToDate peers, and three could deadlock. */
function leads({ device, connection, resource, now }: PeerDevice): boolean {
  const { role } = resource.now;
  const { peerRole } = connection.now;
  if (role !== peerRole) return role === Role.Primary;
  const { disk } = device.now;
  if (disk !== now.pdsk) return disk > now.pdsk;
  // A DRBD 8.4 peer never requests this resync.
  return connection.capabilities.speaks84 || resource.nodeId < connection.peerNodeId;
}
const isIdle = ({ now }: PeerDevice): boolean => actsAsEstablished(now.repl);

/**
 * Resyncs an area that the device gained with an attach; the diskful Primary is the source. The peer may already have the new size and see
 * no reason to resync, so it is asked in a two-phase commit.
 */
function resyncGrownArea(peerDevice: PeerDevice): void {
  if (resyncsInTurns(peerDevice.resource)) return void reconcile(peerDevice.device);
  logLine(peerDevice, 'info', 'Resync of new storage after online grow');
  if (peerDevice.device.now.disk < DiskState.Inconsistent) return;
  const repl = leads(peerDevice) ? ReplicationState.WFBitMapS : ReplicationState.WFBitMapT;
  const isStillIdle = (): boolean => isIdle(peerDevice);
  agreeOnResync(peerDevice, repl, 'resize', () => undefined, isStillIdle);
}

/** As above, for growth that the exchange of sizes revealed. Only the source requests the resync, so that any peer follows. */
export function syncNewStorage(peerDevice: PeerDevice): void {
  const { device, now, resource } = peerDevice;
  if (resyncsInTurns(resource)) return void reconcile(device);
  const bothHaveDisks = device.now.disk >= DiskState.Inconsistent && now.pdsk >= DiskState.Inconsistent;
  // A running resync includes the new blocks, since they are set out of sync on both sides.
  if (!bothHaveDisks || !isIdle(peerDevice) || !leads(peerDevice)) return;
  logLine(peerDevice, 'info', 'Resync of new storage after online grow');
  // Before the two-phase commit runs, our disk may have become the target of another resync.
  const stillLeads = (): boolean =>
    isIdle(peerDevice) && device.now.disk > DiskState.Inconsistent && leads(peerDevice);
  agreeOnResync(peerDevice, ReplicationState.WFBitMapS, 'online-grow', () => undefined, stillLeads);
}

// --- while a peer connects or a disk is being attached, nothing can be resynced

/** Both sides had agreed on the first `known` sectors. Everything beyond is set out of sync, on both sides. */
export function expectNewStorage(peerDevice: PeerDevice, known: number): void {
  const { device, bitmapSlot } = peerDevice;
  if (known === 0 || known >= device.size || bitmapSlot < 0) return;
  peerDevice.session.newStorageAtConnect = true;
  device.backing?.bitmap.setRange(bitmapSlot, known, device.size - known);
}
export function resyncAfterNegotiation(peerDevice: PeerDevice, isWanted: boolean): void {
  peerDevice.resyncAfterNegotiation = isWanted;
}
/** After every change of state. */
export function syncPostponedStorage(node: DeviceChange, peer: PeerDeviceChange): void {
  const { peerDevice } = peer;
  if (peer.new.repl < ReplicationState.Established) return;
  if (
    peerDevice.resyncAfterNegotiation &&
    node.new.disk > DiskState.Negotiating &&
    peer.new.pdsk > DiskState.Negotiating
  ) {
    peerDevice.resyncAfterNegotiation = false;
    // A running resync includes the new blocks.
    if (actsAsEstablished(peer.new.repl)) resyncGrownArea(peerDevice);
  }
  if (peerDevice.session.newStorageAtConnect) {
    peerDevice.session.newStorageAtConnect = false;
    if (actsAsEstablished(peer.new.repl)) syncNewStorage(peerDevice);
  }
}
