/** Ours alone, in the unused half of a v09 superblock (metadata.md 2.1): the blocks that a verify or a scrub has found different. */
import { viewOf } from './field-table';
import { NODE_SLOTS } from './superblock-flags';

/** Blocks of 4 KiB, `from`..`end`-1, in which the disk of `node` differs. */
export interface StoredFinding {
  readonly node: number;
  readonly from: number;
  readonly end: number;
}

/**
 * Blocks of 4 KiB in which the disks differ, and no write has begun since. The activity log's extents are resynced without them, or a
 * crash would decide which version is kept.
 */
export type DisputedBlocks = Omit<StoredFinding, 'node'>;

export const MOST_STORED_FINDINGS = 64;
/** Earlier releases also filled the last two sectors, which are now those of disk-record.ts and lost-sectors.ts. */
const MOST_READ_FINDINGS = 128;
const OFFSET = 2048;
/** Each entry stands alone, so a torn write leaves valid ones: the tag plus the node id, then two numbers of 48 bits. */
const ENTRY_BYTES = 16;
const TAG = 0x75766600;
/** These entries follow the findings, as far as there is room. */
const DISPUTED_TAG = 0x75766700;

const getBlock = (view: DataView, at: number): number =>
  view.getUint16(at) * 2 ** 32 + view.getUint32(at + 2);
function setBlock(view: DataView, at: number, block: number): void {
  view.setUint16(at, Math.floor(block / 2 ** 32));
  view.setUint32(at + 2, block % 2 ** 32);
}

export function decodeFindings(superblock: Uint8Array): StoredFinding[] {
  const view = viewOf(superblock);
  const findings: StoredFinding[] = [];
  for (let at = OFFSET; findings.length < MOST_READ_FINDINGS; at += ENTRY_BYTES) {
    const node = view.getUint32(at) - TAG;
    if (node < 0 || node >= NODE_SLOTS) break;
    findings.push({ node, from: getBlock(view, at + 4), end: getBlock(view, at + 10) });
  }
  return findings;
}

export function encodeFindings(findings: readonly StoredFinding[], superblock: Uint8Array): void {
  const view = viewOf(superblock);
  findings.forEach(({ node, from, end }, index) => {
    const at = OFFSET + index * ENTRY_BYTES;
    view.setUint32(at, TAG + node);
    setBlock(view, at + 4, from);
    setBlock(view, at + 10, end);
  });
}

export function decodeDisputed(superblock: Uint8Array, findings: number): DisputedBlocks[] {
  const view = viewOf(superblock);
  const disputed: DisputedBlocks[] = [];
  for (let index = findings; index < MOST_READ_FINDINGS; index++) {
    const at = OFFSET + index * ENTRY_BYTES;
    if (view.getUint32(at) !== DISPUTED_TAG) break;
    disputed.push({ from: getBlock(view, at + 4), end: getBlock(view, at + 10) });
  }
  return disputed;
}

export function encodeDisputed(
  disputed: readonly DisputedBlocks[],
  findings: number,
  superblock: Uint8Array,
): void {
  const view = viewOf(superblock);
  disputed.slice(0, Math.max(0, MOST_STORED_FINDINGS - findings)).forEach(({ from, end }, index) => {
    const at = OFFSET + (findings + index) * ENTRY_BYTES;
    view.setUint32(at, DISPUTED_TAG);
    setBlock(view, at + 4, from);
    setBlock(view, at + 10, end);
  });
}
