/**
 * Decides when to request a new current UUID before the next write (engine.md 2.6 steps 6 and 7, 4.4): at a promotion, and whenever a disk
 * with our current UUID, ours or a peer's, will miss a Primary's next write because it is lost, detached or outdated. facts/node-data.ts
 * decides whether the UUID is then created.
 */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { getsWrites, hasAccessibleData, isPromotion } from '../facts/derived';
import { isAbsentAndInSync, isKnownToBeOlder, isLostDiskCurrent } from '../facts/node-data';
import { ceases, diskFails, goes, goesTo } from '../facts/transitions';
import { hasYetToConfirmUuid } from '../facts/unflushed-writes';
import { type Device, type Resource } from '../model/objects';
import { type DeviceChange, type PeerDeviceChange, type StateChange } from '../model/state-change';

const PEER_HAS_DATA: readonly DiskState[] = [
  DiskState.Inconsistent,
  DiskState.Consistent,
  DiskState.UpToDate,
];
const losesData = (from: DiskState, to: DiskState): boolean =>
  PEER_HAS_DATA.includes(from) && !PEER_HAS_DATA.includes(to);

/** The new role counts: a node that is demoted in the same change writes no more. */
const isPrimary = (change: StateChange): boolean => change.new.role === Role.Primary;

function peerMissesNextWrite(change: StateChange, node: DeviceChange, peer: PeerDeviceChange): boolean {
  const { peerDevice } = peer;
  const from = peer.old.pdsk;
  const to = peer.new.pdsk;
  if (goesTo(peer, 'repl', ReplicationState.Ahead)) return true;
  // The peer only confirms that it is Behind. Requesting a UUID would needlessly make the first write after the resync wait for a ping.
  if (peer.new.repl === ReplicationState.Ahead && to === DiskState.Outdated && isKnownToBeOlder(peerDevice))
    return false;
  if (!isPrimary(change)) return false;
  const hasData = hasAccessibleData(node, 'old') || hasAccessibleData(node, 'new');
  const stopsGettingWrites =
    ceases((side) => getsWrites(peerDevice, peer[side], node[side])) && !isKnownToBeOlder(peerDevice);
  // Only UpToDate peers confirm a UUID. Without this one, a majority may not have stored it (uuid/await-cluster.ts).
  const neverConfirms =
    change.resource.usesQuorum &&
    from === DiskState.UpToDate &&
    to !== from &&
    hasYetToConfirmUuid(peerDevice);
  if ((losesData(from, to) || stopsGettingWrites || neverConfirms) && hasData) return true;
  return (
    from === DiskState.DUnknown &&
    (to === DiskState.Diskless || to === DiskState.Failed || to === DiskState.Outdated) &&
    peerDevice.slot?.bitmapUuid === 0n &&
    node.new.disk === DiskState.UpToDate
  );
}

function asksForNewUuid(change: StateChange, node: DeviceChange): boolean {
  if (node.peers.some((peer) => peerMissesNextWrite(change, node, peer))) return true;
  if (isPrimary(change) && hasAccessibleData(node, 'new')) {
    // Our disk was lost while no other disk was known to be UpToDate.
    if (!hasAccessibleData(node, 'old') && isLostDiskCurrent(node.device)) return true;
    if (diskFails(node) || ceases((side) => node[side].disk >= DiskState.Inconsistent)) return true;
    // A write has failed under `on-io-error pass_on`, and we may crash before the disk has stored that it is Inconsistent.
    if (goes(node, 'disk', DiskState.UpToDate, DiskState.Inconsistent)) return true;
  }
  return isPromotion(change);
}

export function noteNeededUuids(change: StateChange): void {
  for (const node of change.devices) if (asksForNewUuid(change, node)) node.device.newUuid.need();
}

/** Requests a UUID if an absent disk counts as in sync, whatever the cause: a new peer, say, or a report that cleared a bitmap UUID. */
export function needUuidForAbsentDisks({ now, devices }: Resource): void {
  if (now.role !== Role.Primary) return;
  for (const device of devices)
    if (!device.newUuid.isNeeded && device.peerDevices.some(isAbsentAndInSync)) device.newUuid.need();
}

/** The UUID has been created, or is not needed. A report that came meanwhile may have made the next one necessary. */
export function withdrawNeededUuid(device: Device): void {
  device.newUuid.withdraw();
  needUuidForAbsentDisks(device.resource);
}
