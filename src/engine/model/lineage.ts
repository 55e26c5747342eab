/** How data generations relate, as far as their UUIDs tell. */
import { type PeerSlot09, type Superblock09 } from '../../metadata/superblock-09';
import { PeerFlag } from '../../metadata/superblock-flags';

const PRIMARY_BIT = 1n;
/** Without the bit that says "was Primary when set". */
export const withoutPrimaryBit = (uuid: bigint): bigint => uuid & ~PRIMARY_BIT;
export const sameUuid = (a: bigint, b: bigint): boolean => withoutPrimaryBit(a) === withoutPrimaryBit(b);
/** A bitmap UUID is not older if it equals the current one, as after a Primary sent that UUID to both us and the node (engine.md 4.6). */
export const isOlder = (uuid: bigint, present: bigint): boolean => uuid !== 0n && !sameUuid(uuid, present);

/** The entry of a node that exists: peers are told of its bitmap UUID. */
export const isAnnounced = ({ flags }: PeerSlot09): boolean =>
  (flags & (PeerFlag.HAVE_BITMAP | PeerFlag.NODE_EXISTS)) !== 0;

/** A disk's current and former UUIDs, from its own meta-data or as a peer reports them. */
export interface Lineage {
  readonly currentUuid: bigint;
  readonly historyUuids: readonly bigint[];
  /** By node id: the UUID since which that node may lack writes. */
  readonly bitmapUuids: readonly bigint[];
}
export const lineageOf = ({ currentUuid, historyUuids, peers }: Superblock09): Lineage => ({
  currentUuid,
  historyUuids,
  bitmapUuids: peers.map(({ bitmapUuid }) => bitmapUuid),
});

/** `uuid` is among the history UUIDs or the bitmap UUIDs. */
export function remembers(lineage: Omit<Lineage, 'currentUuid'>, uuid: bigint): boolean {
  const isIt = (former: bigint): boolean => former !== 0n && sameUuid(former, uuid);
  return lineage.historyUuids.some(isIt) || lineage.bitmapUuids.some(isIt);
}
/** Is this the current UUID of these data, a former one, or one that they never had? */
export function relationTo(lineage: Lineage, uuid: bigint): 'same' | 'former' | 'unknown' {
  if (sameUuid(lineage.currentUuid, uuid)) return 'same';
  return remembers(lineage, uuid) ? 'former' : 'unknown';
}

/** The peer has sent its UUIDs, and this is its current one. */
export const reportsUuid = ({ uuids }: { readonly uuids: Lineage | undefined }, uuid: bigint): boolean =>
  uuids !== undefined && sameUuid(uuids.currentUuid, uuid);
