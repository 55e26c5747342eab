/**
 * The blocks that a verify has found different, by node id. They count as out of sync, but are kept apart from the bitmap: its bits
 * have a newer side, and every resync copies them. Here either disk may be the damaged one, so a block moves to the bitmap only when a
 * side has been chosen (facts/verify-choice.ts).
 */
import { type Superblock09 } from '../../metadata/superblock-09';
import { MOST_STORED_FINDINGS, type StoredFinding } from '../../metadata/verify-findings';
import { type BitRange, DeviceBitmap } from './device-bitmap';

export class DifferingBlocks {
  /** A bitmap with one slot for each node that has differed. */
  private readonly byNode = new Map<number, DeviceBitmap>();

  constructor(
    private readonly superblock: Superblock09,
    private readonly sectors: number,
  ) {
    const stored = superblock.verifyFindings ?? [];
    for (const finding of stored) this.add(finding.node, finding);
    if (stored.length > MOST_STORED_FINDINGS && stored.every(({ from }) => from * 8 < sectors)) this.store();
  }

  count(node: number): number {
    return this.byNode.get(node)?.count(0) ?? 0;
  }
  add(node: number, { from, end }: BitRange): void {
    const bitmap = this.byNode.get(node) ?? new DeviceBitmap(this.sectors, 1, 4096);
    this.byNode.set(node, bitmap);
    bitmap.setBits(0, from, Math.min(end, bitmap.bits));
  }
  /** True if any of the blocks had differed. */
  remove(node: number, { from, end }: BitRange): boolean {
    const bitmap = this.byNode.get(node);
    return bitmap !== undefined && bitmap.clearBits(0, from, Math.min(end, bitmap.bits)) > 0;
  }

  runsOf(node: number): Iterable<BitRange> {
    return this.byNode.get(node)?.runs(0) ?? [];
  }
  /** Those of the blocks of `node` that are set in a slot of `bitmap`. */
  *within(node: number, bitmap: DeviceBitmap, slot: number): Generator<BitRange> {
    for (const { from, end } of this.runsOf(node)) yield* bitmap.runs(slot, from, end);
  }
  /** In some block our disk differs from that of `node` and from another one. */
  differsFromTwo(node: number): boolean {
    return [...this.byNode].some(
      ([other, bitmap]) => other !== node && this.within(node, bitmap, 0).next().done !== true,
    );
  }
  /** Sets the blocks in the bitmap, so that the next resync with `node` copies them. */
  copyTo(bitmap: DeviceBitmap, slot: number, node: number): void {
    for (const { from, end } of this.runsOf(node)) bitmap.setBits(slot, from, end);
  }

  /** Updates the superblock in memory; false if it had and has no findings. Without room, a node's last range covers all the rest. */
  store(): boolean {
    const nodes = [...this.byNode.keys()].filter((node) => this.count(node) > 0);
    if (nodes.length === 0 && this.superblock.verifyFindings === undefined) return false;
    const share = Math.floor(MOST_STORED_FINDINGS / nodes.length);
    const findings = nodes.flatMap((node) => {
      const runs: StoredFinding[] = [];
      for (const { from, end } of this.runsOf(node))
        runs.push({ node, from: runs.length < share ? from : (runs.pop()?.from ?? from), end });
      return runs;
    });
    if (findings.length > 0) this.superblock.verifyFindings = findings;
    else delete this.superblock.verifyFindings;
    return true;
  }
}
