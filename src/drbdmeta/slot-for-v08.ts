/** v08 has one bitmap slot. Which of the slots of v09 that is, for create-md and convert-dump. */
import { type MetaRecord } from '../metadata/meta-record';
import { ownerOf } from '../metadata/slot-owners';
import { counted } from './room-for-data';
import { refuse, type Tool } from './tool';

export const bitsOf = (mask = 0): number[] => [...Array(32).keys()].filter((bit) => (mask >>> bit) & 1);

export const ownerLine = (node: number, slot: number): string =>
  `  peer node id ${node} owns bitmap slot ${slot}\n`;

/** The one that is named, or else the only one that a peer owns. */
export function slotForV08(
  { options }: Tool,
  record: Readonly<MetaRecord>,
  what: 'meta data' | 'dump',
): number | undefined {
  const { peers, bmMaxPeers } = record;
  const named = bitsOf(options.bitmapSlots);
  if (named.some((slot) => slot >= bmMaxPeers))
    refuse(
      10,
      `--bitmap-slots: this ${what} has ${counted(bmMaxPeers, 'bitmap slot')}, numbered 0 to ${bmMaxPeers - 1}\n`,
    );
  for (const node of bitsOf(options.peers)) {
    const slot = peers[node]?.bitmapIndex ?? -1;
    named.push(slot >= 0 ? slot : refuse(10, `--peers: peer node id ${node} has no bitmap slot\n`));
  }
  const option = options.bitmapSlots ? '--bitmap-slots' : '--peers';
  if (named.length > 1)
    refuse(10, `${option}: ${named.length} named, but only 1 bitmap slot survives the conversion\n`);
  const owned = peers.flatMap(({ bitmapIndex: slot }, node) => (slot < 0 ? [] : [{ node, slot }]));
  if (named.length === 1 || owned.length <= 1) return named[0] ?? owned[0]?.slot;
  return refuse(
    10,
    `This ${what} has ${owned.length} bitmap slots in use, the conversion keeps 1:\n` +
      owned.map(({ node, slot }) => ownerLine(node, slot)).join('') +
      'Name the peer to keep with --peers, or its slot with\n--bitmap-slots.  "drbdmeta dump-md" shows what each slot tracks.\n',
  );
}

export function slotText(record: Readonly<MetaRecord>, slot: number): string {
  const owner = ownerOf(record, slot);
  return owner < 0
    ? `bitmap slot ${slot}, which no peer owns`
    : `bitmap slot ${slot} of peer node id ${owner}`;
}

export function droppedBitsText(record: Readonly<MetaRecord>, slot: number): string {
  const owner = ownerOf(record, slot);
  const whose = owner < 0 ? slotText(record, slot) : `peer node id ${owner} (bitmap slot ${slot})`;
  return `dropping the out-of-sync bits of ${whose}\n`;
}
