/** The device has grown: the new storage is resynced from one node to the others (engine.md 9.9). */
import { DiskState, ReplicationState, Role } from '../../../control/contract/states';
import { resyncsInTurns } from '../../facts/resync-in-turns';
import { logLine } from '../../model/object-log';
import { type PeerDevice } from '../../model/objects';
import { type DeviceChange, type PeerDeviceChange } from '../../model/state-change';
import { reconcile } from '../../reconcile/reconcile';
import { agreeOnResync } from '../../twopc/agree-on-resync';

/** The better disk is the source: an Outdated one would make an UpToDate peer wait for it, and three of them could deadlock. */
function leads({ device, connection, resource, now }: PeerDevice): boolean {
  const { role } = resource.now;
  const { peerRole } = connection.now;
  if (role !== peerRole) return role === Role.Primary;
  const { disk } = device.now;
  if (disk !== now.pdsk) return disk > now.pdsk;
  // DRBD 8.4 does not ask for it.
  return connection.capabilities.speaks84 || resource.nodeId < connection.peerNodeId;
}
const isIdle = ({ now }: PeerDevice): boolean => now.repl === ReplicationState.Established;

/**
 * The device grew with an attach: the new area is out of sync; the diskful Primary is the source. The peer has it already, perhaps, and
 * knows of nothing: it is asked to follow.
 */
function resyncGrownArea(peerDevice: PeerDevice): void {
  if (resyncsInTurns(peerDevice.resource)) return void reconcile(peerDevice.device);
  logLine(peerDevice, 'info', 'Resync of new storage after online grow');
  if (peerDevice.device.now.disk < DiskState.Inconsistent) return;
  const repl = leads(peerDevice) ? ReplicationState.WFBitMapS : ReplicationState.WFBitMapT;
  agreeOnResync(
    peerDevice,
    repl,
    'resize',
    () => undefined,
    () => isIdle(peerDevice),
  );
}

/** As above, but known only since the sizes were exchanged: the source asks for it, so that any peer follows. */
export function syncNewStorage(peerDevice: PeerDevice): void {
  const { device, now, resource } = peerDevice;
  if (resyncsInTurns(resource)) return void reconcile(device);
  const bothHaveDisks = device.now.disk >= DiskState.Inconsistent && now.pdsk >= DiskState.Inconsistent;
  // A resync that runs takes the new blocks with it, they are set out of sync on both sides.
  if (!bothHaveDisks || !isIdle(peerDevice) || !leads(peerDevice)) return;
  logLine(peerDevice, 'info', 'Resync of new storage after online grow');
  // Until its turn comes our disk may have become the target of another one.
  const stillLeads = (): boolean =>
    isIdle(peerDevice) && device.now.disk > DiskState.Inconsistent && leads(peerDevice);
  agreeOnResync(peerDevice, ReplicationState.WFBitMapS, 'online-grow', () => undefined, stillLeads);
}

// --- while a peer connects or a disk is being attached, nothing can be resynced

/** Both had agreed on the first `known` sectors. What is beyond counts as different, on both sides. */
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
  const { Established } = ReplicationState;
  if (
    peerDevice.resyncAfterNegotiation &&
    node.new.disk > DiskState.Negotiating &&
    peer.new.pdsk > DiskState.Negotiating &&
    peer.new.repl >= Established
  ) {
    peerDevice.resyncAfterNegotiation = false;
    // A resync takes the new blocks with it.
    if (peer.new.repl === Established) resyncGrownArea(peerDevice);
  }
  if (peerDevice.session.newStorageAtConnect && peer.new.repl >= Established) {
    peerDevice.session.newStorageAtConnect = false;
    if (peer.new.repl === Established) syncNewStorage(peerDevice);
  }
}
