/*
 * Node-id entries without a peer, which carry the "day 0" bitmap UUID (metadata.md 3).
 */
import { type MetaRecord } from '../metadata/meta-record';
import { type PeerSlot09 } from '../metadata/superblock-09';

export const unusedEntries = ({ peers }: Readonly<MetaRecord>, ownId: number): readonly PeerSlot09[] =>
  peers.filter(({ bitmapIndex, flags }, node) => node !== ownId && bitmapIndex === -1 && flags === 0);

/** The lowest bit tells the role. */
export const bareUuid = ({ bitmapUuid }: PeerSlot09): bigint => bitmapUuid & ~1n;

/** The entry whose UUID counts: the one that most have, other than 0, and among equally many the oldest. */
export function dayZeroEntry(record: Readonly<MetaRecord>, ownId = record.nodeId): PeerSlot09 | undefined {
  const entries = unusedEntries(record, ownId);
  const votes = (entry: PeerSlot09): number =>
    entries.filter((other) => bareUuid(other) === bareUuid(entry)).length;
  const [best] = entries
    .filter((entry) => bareUuid(entry) !== 0n)
    .toSorted((one, two) => votes(two) - votes(one) || Number(one.bitmapDagtag - two.bitmapDagtag));
  return best ?? entries[0];
}
