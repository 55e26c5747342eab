/**
 * A Primary without data of its own is at the generation of the disks that it works on, whatever its slot says: only a resync sets a slot
 * right. Frozen somewhere, it would take what another Primary has written under that name for its own, and go on.
 */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { wantsBitmap } from '../objects';
import { type DeviceChange, type PeerDeviceChange } from './state-change';

/** It is away, its slot counts from an older generation, and yet it may be Primary at ours. */
export function mayWorkOnOurGeneration(node: DeviceChange, peer: PeerDeviceChange): boolean {
  const { peerDevice, link, old } = peer;
  const { bitmapUuid = 0n } = node.device.backing?.superblock.peers[peerDevice.peerNodeId] ?? {};
  if (link.new.peerRole !== Role.Unknown || bitmapUuid === 0n) return false;
  const wasSeenAtWork = link.old.peerRole === Role.Primary && old.pdsk < DiskState.UpToDate;
  return wasSeenAtWork || (!wantsBitmap(peerDevice) && rejoins(node));
}

/** We have not seen who was Primary meanwhile. */
function rejoins({ device, old, new: now, peers }: DeviceChange): boolean {
  if (device.resource.now.role === Role.Primary || now.disk !== DiskState.UpToDate) return false;
  return (
    old.disk !== DiskState.UpToDate ||
    peers.some((peer) => peer.old.repl === ReplicationState.Off && peer.new.repl !== ReplicationState.Off)
  );
}
