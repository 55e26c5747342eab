/**
 * Ours alone, in the reserved words of each peer's entry in a v09 superblock (metadata.md 2.1): how far two disks have seen each other get.
 * A kernel module and udrbd 0.2 write zeros there, which mean "not known".
 */
import { viewOf } from './field-table';
import { NODE_SLOTS } from './superblock-flags';

export interface Stamp {
  /** Counts up while this disk is written to and that peer is connected. */
  readonly given: number;
  /** The highest `given` that the peer's disk has reported to us. */
  readonly seen: number;
  /** Another node has found this disk restored since `given` last counted up, so it has been resynced. */
  readonly wasSetBack: boolean;
}
export const NO_STAMP: Stamp = { given: 0, seen: 0, wasSetBack: false };

/** In the padding: the reserved words hold stamps. */
const [TAG_OFFSET, TAG] = [1516, 0x75737470];
const WAS_SET_BACK = 2 ** 31;
const placeOf = (node: number): number => 136 + 32 * node;

/** By node id; undefined if there is none. */
export function decodeStamps(superblock: Uint8Array): readonly Stamp[] | undefined {
  const view = viewOf(superblock);
  if (view.getUint32(TAG_OFFSET) !== TAG) return undefined;
  return Array.from({ length: NODE_SLOTS }, (_, node): Stamp => {
    const [given, seen] = [view.getUint32(placeOf(node)), view.getUint32(placeOf(node) + 4)];
    if (given === 0 && seen === 0) return NO_STAMP;
    return { given: given % WAS_SET_BACK, seen, wasSetBack: given >= WAS_SET_BACK };
  });
}

export function encodeStamps(stamps: readonly Stamp[], superblock: Uint8Array): void {
  const view = viewOf(superblock);
  view.setUint32(TAG_OFFSET, TAG);
  for (const [node, { given, seen, wasSetBack }] of stamps.entries()) {
    view.setUint32(placeOf(node), given + (wasSetBack ? WAS_SET_BACK : 0));
    view.setUint32(placeOf(node) + 4, seen);
  }
}

/** Of two encoded superblocks. */
export function differOnlyInStamps(one: Uint8Array, two: Uint8Array): boolean {
  const isStamp = (at: number): boolean =>
    at >= placeOf(0) && at < placeOf(NODE_SLOTS) - 24 && (at - placeOf(0)) % 32 < 8;
  return one.some((byte, at) => byte !== two[at]) && one.every((byte, at) => byte === two[at] || isStamp(at));
}
