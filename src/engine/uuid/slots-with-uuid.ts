/** Which slots of the bitmap can be copied for a node that has another node's UUID (engine.md 4.8, 5.7). */
import { sameUuid } from '../model/lineage';
import { superblockOf } from '../model/meta-data';
import { type Device } from '../model/objects';

/**
 * Indexes of the slots with the same bitmap UUID as that of node `from`, its own first, but not the one of node `to`.
 * Nodes with equal UUIDs need not hold the same data: the last writes may have reached only one, and we do not know
 * from which of them `to` took its data.
 */
export function slotsWithSameUuid(device: Device, from: number, to: number): readonly number[] {
  const { peers } = superblockOf(device);
  const { bitmapIndex, bitmapUuid } = peers[from] ?? { bitmapIndex: -1, bitmapUuid: 0n };
  if (bitmapIndex < 0) return [];
  const others = peers.filter(
    (other, node) =>
      node !== from &&
      node !== to &&
      other.bitmapIndex >= 0 &&
      other.bitmapUuid !== 0n &&
      sameUuid(other.bitmapUuid, bitmapUuid),
  );
  return [bitmapIndex, ...others.map((other) => other.bitmapIndex)];
}
