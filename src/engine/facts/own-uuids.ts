/** The UUIDs that this node presents in a comparison (engine.md 5.4). */
import { DiskState, ReplicationState } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { reportsUuid } from '../model/lineage';
import { hasUnstoredUuid } from '../model/meta-data';
import { type Device, type PeerDevice, type Resource } from '../model/objects';
import { hasWritesInLog } from './unflushed-writes';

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
  resource.isPrimary && peer.now.repl === ReplicationState.PausedSyncT && reportsUuid(peer, exposedUuid);
export const resolvedCurrentUuid = (device: Device, towards: PeerDevice): bigint =>
  resolvedCurrent(device, towards).uuid;

/** Our UUIDs, or whether we are stable, have changed since they were last sent to the peer (engine.md 2.7 step 4a). */
export function announcedUuidsChanged(peerDevice: PeerDevice, isStable: boolean): boolean {
  const { device, announced, connection } = peerDevice;
  if (device.backing === undefined || device.now.disk < DiskState.Negotiating)
    return device.exposedUuid !== announced.currentUuid;
  const saidStable = (announced.uuidFlags & UUID_FLAG.STABLE) !== 0n;
  if (saidStable !== isStable && !connection.capabilities.speaks84) return true;
  const bitmap = peerDevice.slot?.bitmapUuid ?? 0n;
  return resolvedCurrentUuid(device, peerDevice) !== announced.currentUuid || bitmap !== announced.bitmapUuid;
}

/** No handshake may compare a UUID that is about to be replaced, or is not stored yet. */
export const isChangingUuid = (resource: Resource): boolean =>
  resource.devices.some((device) => isStoringUuid(device) || isAboutToCreateUuid(device));

/** The disk may fail before the UUID is stored. A disk that we have given up may never respond, so its UUID no longer counts. */
export const isStoringUuid = (device: Device): boolean =>
  hasUnstoredUuid(device) || (device.newUuid.isBeingStored && device.now.disk >= DiskState.Negotiating);

/** A peer was lost with writes in flight, and a peer that connects now does not get them. */
const isAboutToCreateUuid = ({ newUuid, hasData, now, resource }: Device): boolean =>
  newUuid.isNeeded && hasData && now.haveQuorum && !resource.isSuspended && hasWritesInLog(resource);
