/** How data generations relate, as far as their UUIDs tell. */
import { type PeerSlot09, type Superblock09 } from '../../metadata/superblock-09';
import { PeerFlag } from '../../metadata/superblock-flags';

const PRIMARY_BIT = 1n;
/** Without the bit that says "was Primary when set". */
export const withoutPrimaryBit = (uuid: bigint): bigint => uuid & ~PRIMARY_BIT;
export const sameUuid = (a: bigint, b: bigint): boolean => withoutPrimaryBit(a) === withoutPrimaryBit(b);
/** A bitmap UUID may be the current one: that node had it when a Primary sent it to us, with the Primary's lowest bit (engine.md 4.6). */
export const isOlder = (uuid: bigint, present: bigint): boolean => uuid !== 0n && !sameUuid(uuid, present);

/** The entry of a node that exists: peers are told of its bitmap UUID. */
export const isAnnounced = ({ flags }: PeerSlot09): boolean =>
  (flags & (PeerFlag.HAVE_BITMAP | PeerFlag.NODE_EXISTS)) !== 0;

/** What a disk is at and has been at, by its own meta-data or as a peer tells it. */
export interface Lineage {
  readonly currentUuid: bigint;
  readonly historyUuids: readonly bigint[];
  /** By node id: since when that node may lack something. */
  readonly bitmapUuids: readonly bigint[];
}
export const lineageOf = ({ currentUuid, historyUuids, peers }: Superblock09): Lineage => ({
  currentUuid,
  historyUuids,
  bitmapUuids: peers.map(({ bitmapUuid }) => bitmapUuid),
});

/** It has this UUID, as its current one or as a former one. */
export function remembers(
  { historyUuids, bitmapUuids }: Omit<Lineage, 'currentUuid'>,
  uuid: bigint,
): boolean {
  const isIt = (former: bigint): boolean => former !== 0n && sameUuid(former, uuid);
  return historyUuids.some(isIt) || bitmapUuids.some(isIt);
}
/** Is this the current UUID of these data, a former one, or one that they never had? */
export function relationTo(lineage: Lineage, uuid: bigint): 'same' | 'former' | 'unknown' {
  if (sameUuid(lineage.currentUuid, uuid)) return 'same';
  return remembers(lineage, uuid) ? 'former' : 'unknown';
}
