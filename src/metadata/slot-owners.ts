/** Whom the bitmap slots belong to: a peer, the bookmark of `cbt-start`, or nobody (metadata.md 3). */
import { trackedSlot } from './bookmark';
import { type Superblock09 } from './superblock-09';

/** The peer's node id, or -1. */
export const ownerOf = ({ peers }: Readonly<Superblock09>, slot: number): number =>
  peers.findIndex(({ bitmapIndex }) => bitmapIndex === slot);

/** Ascending. They hold all changes since day 0. */
export function unusedSlots(superblock: Readonly<Superblock09>): number[] {
  const used = new Set([trackedSlot(superblock), ...superblock.peers.map(({ bitmapIndex }) => bitmapIndex)]);
  return [...Array(superblock.bmMaxPeers).keys()].filter((slot) => !used.has(slot));
}
