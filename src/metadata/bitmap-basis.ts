/**
 * The basis of a peer's bitmap is the UUID since which it covers every change. Mostly the bitmap UUID says so. Where it does not, unused bits
 * of the peer's flags hold a hash of the basis. The hash includes the current and the bitmap UUID, since a kernel module leaves these bits as
 * they are: what does not match exactly one of the disk's UUIDs counts as unknown.
 */
import { type PeerSlot09, type Superblock09 } from './superblock-09';
import { BASIS_TAG, DeviceFlag, UUID_JUST_CREATED } from './superblock-flags';

/** `pending`: the UUID that this disk will have when it is UpToDate again. Without an entry only the bitmap UUID counts. */
export type Basis = bigint | 'pending';
/** By node id. */
export type Bases = (Basis | undefined)[];

const TAG_SHIFT = BigInt(31 - Math.clz32(BASIS_TAG & -BASIS_TAG));
const TAGS = BigInt(BASIS_TAG) >> TAG_SHIFT;

/** Never 0, and in its place. The lowest bit of a UUID is no part of the name. */
function tagOf(basis: Basis, { currentUuid }: Superblock09, { bitmapUuid }: PeerSlot09): number {
  const uuid = basis === 'pending' ? 0n : basis >> 1n;
  return Number((((uuid + 5n * (currentUuid >> 1n) + 11n * (bitmapUuid >> 1n)) % TAGS) + 1n) << TAG_SHIFT);
}

/** What holds without a tag. */
function impliedBasis({ flags, currentUuid }: Superblock09, { bitmapUuid }: PeerSlot09): Basis {
  if ((flags & DeviceFlag.CONSISTENT) === 0 || currentUuid === UUID_JUST_CREATED) return 'pending';
  return bitmapUuid || currentUuid;
}

export const isSameBasis = (one: Basis, two: Basis): boolean =>
  one === two || (one !== 'pending' && two !== 'pending' && one >> 1n === two >> 1n);

/** 0 if the other meta-data say the same. */
export function basisTag(superblock: Superblock09, slot: PeerSlot09, basis: Basis | undefined): number {
  if (basis === undefined || slot.bitmapIndex < 0 || isSameBasis(basis, impliedBasis(superblock, slot)))
    return 0;
  return tagOf(basis, superblock, slot);
}

/** The superblock as it is to be stored. */
export function withBases(superblock: Superblock09, bases: Readonly<Bases>): Superblock09 {
  const peers = superblock.peers.map((slot, node) => {
    const tag = basisTag(superblock, slot, bases[node]);
    return tag === 0 ? slot : { ...slot, flags: (slot.flags | tag) >>> 0 };
  });
  return { ...superblock, peers };
}

/** Takes the tags out of a superblock that was just read. */
export function takeBases(superblock: Superblock09): Bases {
  const { currentUuid, historyUuids, peers } = superblock;
  const uuids = [currentUuid, ...historyUuids, ...peers.map(({ bitmapUuid }) => bitmapUuid)];
  const candidates: Basis[] = [...new Set(uuids.map((uuid) => uuid & ~1n))].filter((uuid) => uuid !== 0n);
  return peers.map((slot) => {
    const tag = slot.flags & BASIS_TAG;
    slot.flags = (slot.flags & ~BASIS_TAG) >>> 0;
    if (slot.bitmapIndex < 0) return undefined;
    if (tag === 0) return impliedBasis(superblock, slot);
    const matching = [...candidates, 'pending' as const].filter(
      (basis) => tagOf(basis, superblock, slot) === tag,
    );
    return matching.length === 1 ? matching[0] : 'pending';
  });
}
