/** What we say of ourselves when UUIDs are compared (engine.md 5.4). */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { sameUuid } from '../model/lineage';
import { type Device, type PeerDevice } from '../model/objects';

/**
 * Our current UUID, or that of the third node that we are being synced from: the one that we will have. A source that
 * waits for its turn may never resync us, but a Primary already reads and writes there, so a peer with our disk's old
 * data must not take itself for in sync.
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
const worksOn = ({ resource, exposedUuid }: Device, { now, uuids }: PeerDevice): boolean =>
  resource.now.role === Role.Primary &&
  now.repl === ReplicationState.PausedSyncT &&
  uuids !== undefined &&
  sameUuid(uuids.currentUuid, exposedUuid);
export const resolvedCurrentUuid = (device: Device, towards: PeerDevice): bigint =>
  resolvedCurrent(device, towards).uuid;

/** Something was changed since the peer was last told (engine.md 2.7 step 4a). */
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
