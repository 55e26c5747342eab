/** The UUIDs that this node presents in a comparison (engine.md 5.4). */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { reportsUuid } from '../model/lineage';
import { type Device, type PeerDevice } from '../model/objects';

/**
 * Our current UUID or, during a resync from a third node, that node's: the one that we will have. A paused resync may never run, so its
 * source does not count, except on a Primary that already reads and writes there: a peer with our disk's old data must not regard itself as
 * in sync with that Primary.
 */
export function resolvedCurrent(
  device: Device,
  towards: PeerDevice,
): { readonly uuid: bigint; readonly syncTarget: boolean } {
  const own = device.backing?.superblock.currentUuid ?? device.exposedUuid;
  const source =
    device.peerDevices.find((peer) => peer !== towards && peer.now.repl === ReplicationState.SyncTarget) ??
    device.peerDevices.find((peer) => peer !== towards && worksOn(device, peer));
  if (source?.uuids === undefined) return { uuid: own, syncTarget: false };
  return { uuid: source.uuids.currentUuid, syncTarget: true };
}
const worksOn = ({ resource, exposedUuid }: Device, peer: PeerDevice): boolean =>
  resource.now.role === Role.Primary &&
  peer.now.repl === ReplicationState.PausedSyncT &&
  reportsUuid(peer, exposedUuid);
export const resolvedCurrentUuid = (device: Device, towards: PeerDevice): bigint =>
  resolvedCurrent(device, towards).uuid;

/** Our UUIDs have changed since they were last sent to the peer (engine.md 2.7 step 4a). */
export function announcedUuidsChanged(peerDevice: PeerDevice): boolean {
  const { device } = peerDevice;
  if (device.backing === undefined || device.now.disk < DiskState.Negotiating) {
    return device.exposedUuid !== peerDevice.announced.currentUuid;
  }
  const bitmap = device.backing.superblock.peers[peerDevice.peerNodeId]?.bitmapUuid ?? 0n;
  return (
    resolvedCurrentUuid(device, peerDevice) !== peerDevice.announced.currentUuid ||
    bitmap !== peerDevice.announced.bitmapUuid
  );
}
