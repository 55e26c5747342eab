import { Violation } from '../cluster/violation';
import { type CheckedNode } from './checked-node';
import { describeLack, type When, type Write } from './ledger';
import { type Position } from './position';
import { sectorsPerBlock } from './tagged-sectors';

/** Every sector that was ever written holds what a disk at `position` may hold. */
export function checkMedium(node: CheckedNode, position: Position, occasion: string, when?: When): void {
  const { ledger, positions } = node.cluster;
  const [lack] = positions.diverged ? [] : ledger.lacksOn(node, ledger.upTo([position]), when);
  if (lack !== undefined) throw new Violation(`the disk of ${node.name} ${occasion}: ${describeLack(lack)}`);
}
export const holdsAll = (node: CheckedNode, position: Position): boolean =>
  node.cluster.ledger.lacksOn(node, node.cluster.ledger.upTo([position])).length === 0;

/** Every sector of this very write is there. */
export const holdsWrite = (node: CheckedNode, write: Write): boolean =>
  node.cluster.ledger.contentsOn(node, write).every((content) => content === write.content);

/** Has `node` set the bit of a block of the write for `peer`? */
export function isOutOfSync(node: CheckedNode, peer: CheckedNode, { first, count }: Write): boolean {
  const { claims } = node.disk;
  const index = claims?.superblock.peers[peer.nodeId]?.bitmapIndex ?? -1;
  if (claims === undefined || index < 0) return false;
  const last = Math.floor((first + count - 1) / sectorsPerBlock);
  for (let block = Math.floor(first / sectorsPerBlock); block <= last; block++)
    if (claims.isSet(index, block)) return true;
  return false;
}

/** The meta-data on the medium is what any tool would accept at this moment. */
export function checkMetadata(node: CheckedNode, when: string): void {
  const { superblock } = node.disk;
  if ('defect' in superblock) throw new Violation(`meta-data of ${node.name} ${when}: ${superblock.defect}`);
}
