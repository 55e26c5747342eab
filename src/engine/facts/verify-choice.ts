/** Which side wins in blocks that a verify found different. Nothing is resynced until the operator decides. */
import { DiskState, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { type PeerDevice } from '../model/objects';
import { peerSays } from './derived';
import { hasThirdNode } from './equal-uuids';

export const differingBlocks = ({ device, peerNodeId }: PeerDevice): number =>
  device.backing?.differing.count(peerNodeId) ?? 0;

/**
 * The side that this node chooses while connecting. A lost link or a reboot is no choice, but only udrbd tells that from `disconnect`.
 * A Primary that differs from two disks chooses none: it is likely the damaged one.
 */
export function chosenAtConnect(peerDevice: PeerDevice): 'ours' | 'theirs' | undefined {
  const { connection, device, resource, peerNodeId } = peerDevice;
  if (differingBlocks(peerDevice) === 0) return undefined;
  if (connection.discardMyData) return 'theirs';
  if (connection.hasExtensions && !connection.operatorChooses) return undefined;
  if (!resource.isPrimary || device.now.disk !== DiskState.UpToDate) return undefined;
  return device.backing?.differing.differsFromTwo(peerNodeId) ? undefined : 'ours';
}

export const peerDiscards = (peerDevice: PeerDevice): boolean =>
  peerSays(peerDevice, UUID_FLAG.DISCARD_MY_DATA);

/** A kernel peer keeps a verify's findings in its bitmap. True if it has no other bits set, and has not chosen a side either. */
export function peerBitsAwaitChoice(peerDevice: PeerDevice, peerRole: Role): boolean {
  if (peerDevice.uuids?.dirtyBits !== differingBlocks(peerDevice) || peerDiscards(peerDevice)) return false;
  return peerRole !== Role.Primary || hasThirdNode(peerDevice);
}

/** A side is chosen, and the bitmaps are about to be exchanged. */
export function resyncDifferingBlocks({ device: { backing }, bitmapSlot, peerNodeId }: PeerDevice): void {
  if (bitmapSlot >= 0) backing?.differing.copyTo(backing.bitmap, bitmapSlot, peerNodeId);
}
