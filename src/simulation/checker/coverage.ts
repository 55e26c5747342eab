/**
 * What two disks may differ in (engine.md 4, 11.2): if both hosts met now, every block that no resync would copy
 * must be the same on both. Where that is broken nothing seems wrong for a long time; it ends in two UpToDate disks that
 * differ.
 */
import { compareUuids, type ComparedNode } from '../../engine/handshake/compare-uuids';
import { type Cluster } from '../cluster/cluster';
import { type Node } from '../cluster/node';
import { type Ledger } from './ledger';
import { sectorsPerBlock } from './tagged-sectors';
import { type DiskClaims } from '../cluster/engine-view';
import { lineageOf, relationTo, sameUuid } from '../../engine/model/lineage';

const blockBytes = 4096;

interface Side {
  readonly node: Node;
  readonly claims: DiskClaims;
}
/** One host's bitmap towards a node. */
interface Slot {
  readonly claims: DiskClaims;
  readonly index: number;
}

const compared = ({ node, claims }: Side): ComparedNode => ({
  nodeId: node.nodeId,
  current: claims.superblock.currentUuid,
  bitmap: claims.superblock.peers.map((slot) => slot.bitmapUuid),
  history: claims.superblock.historyUuids,
  flags: 0n,
});
const slotFor = ({ claims }: Side, { node }: Side): Slot => ({
  claims,
  index: claims.superblock.peers[node.nodeId]?.bitmapIndex ?? -1,
});

/** The slots that name what would be synced. Undefined: everything would, or the hosts would not go on together. */
function decidingSlots(one: Side, two: Side): readonly Slot[] | undefined {
  const { strategy } = compareUuids({
    self: compared(one),
    peer: compared(two),
    protocol: 124,
    wireProtocol: 'C',
    resolveConflicts: false,
    sourceMissedEnd: false,
    peerMissedEnd: false,
  });
  const both = [slotFor(one, two), slotFor(two, one)];
  if (strategy.kind === 'no-sync') return both;
  if (strategy.kind !== 'source' && strategy.kind !== 'target') return undefined;
  const [source, target] = strategy.kind === 'source' ? [one, two] : [two, one];
  const inPlaceOfAll = hasBeenThroughBasis(source, target) ? both : undefined;
  if (strategy.how === 'set-bitmap') return inPlaceOfAll;
  if (!('node' in strategy)) return both;
  const standIns = slotsThatStandIn(source, target, strategy.node);
  // One that may lack something is set as a whole.
  if (standIns.some(({ claims, index }) => claims.isPartial(index))) return inPlaceOfAll;
  return [...standIns, ...both];
}
function hasBeenThroughBasis({ claims }: Side, target: Side): boolean {
  const basis = claims.bases[target.node.nodeId];
  return typeof basis === 'bigint' && relationTo(lineageOf(target.claims.superblock), basis) !== 'unknown';
}
/** The target's current UUID is the source's bitmap UUID for another node, not for the target (engine.md 5.9 step 12). */
function slotsThatStandIn({ claims }: Side, target: Side, nodeId: number): readonly Slot[] {
  const { peers } = claims.superblock;
  const generation = peers[nodeId]?.bitmapUuid ?? 0n;
  return peers
    .filter((slot, id) => id !== target.node.nodeId && sameUuid(slot.bitmapUuid, generation))
    .map(({ bitmapIndex }) => ({ claims, index: bitmapIndex }));
}

function isSameOnBoth(one: Node, two: Node, block: number): boolean {
  const read = ({ disk }: Node): Uint8Array => disk.medium.readNow(block * blockBytes, blockBytes);
  return Buffer.compare(read(one), read(two)) === 0;
}

function uncoveredIn(one: Side, two: Side, blocks: readonly number[]): string | undefined {
  const slots = decidingSlots(one, two);
  // Who has no slot for the other sets all of it.
  if (slots === undefined || slots.some(({ index }) => index < 0)) return undefined;
  // What only one of them has is new storage for the other, all of which counts as different (engine.md 9.9).
  const common = Math.min(one.claims.size, two.claims.size);
  for (const block of blocks) {
    if (block * (blockBytes / 512) >= common) continue;
    if (slots.some(({ claims, index }) => claims.isSet(index, block))) continue;
    if (one.claims.isUndecided(block) || two.claims.isUndecided(block)) continue;
    if (isSameOnBoth(one.node, two.node, block)) continue;
    return `block ${block} differs between ${one.node.name} and ${two.node.name}, and no bitmap would tell them`;
  }
  return undefined;
}

/** Of volume 0. To be asked while nothing is on its way. */
export function uncoveredDifference({ nodesWithDisks }: Cluster, ledger: Ledger): string | undefined {
  const blocks = [...ledger.blocks]
    .map((block) => ledger.placeOf({ first: block * sectorsPerBlock, count: sectorsPerBlock }))
    .flatMap(({ volume, offset }) => (volume === 0 ? offset / blockBytes : []));
  const sides = nodesWithDisks.flatMap((node) => {
    const { claims } = node.disk;
    return claims === undefined ? [] : { node, claims };
  });
  return sides
    .flatMap((one, index) => sides.slice(index + 1).map((two) => uncoveredIn(one, two, blocks)))
    .find((text) => text !== undefined);
}
