/** Which slots of the bitmap can be copied for a node that has another node's UUID (engine.md 4.8, 5.7). */
import { isSetTo } from '../facts/data-trust';
import { slotOf, superblockOf } from '../model/meta-data';
import { type Device } from '../model/objects';

/**
 * Indexes of the slots with the same bitmap UUID as that of node `from`, its own first, but not the one of node `to`.
 * Nodes with equal UUIDs need not hold the same data: the last writes may have reached only one, and we do not know
 * from which of them `to` took its data.
 */
export function slotsWithSameUuid(device: Device, from: number, to: number): readonly number[] {
  const superblock = superblockOf(device);
  const { bitmapIndex, bitmapUuid } = slotOf(superblock, from);
  if (bitmapIndex < 0) return [];
  const others = superblock.peers.filter(
    (other, node) =>
      node !== from && node !== to && other.bitmapIndex >= 0 && isSetTo(other.bitmapUuid, bitmapUuid),
  );
  return [bitmapIndex, ...others.map((other) => other.bitmapIndex)];
}
