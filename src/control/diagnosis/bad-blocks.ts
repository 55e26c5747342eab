/** Blocks that this node's disk cannot give, and that no peer had a copy of. */
import { DiskState } from '../contract/states';
import { BLOCK, type Range } from '../scrub/findings';
import { type Case, type Finding, ofVolume, Weight } from './finding';
import { zeroingStep } from './repair-steps';
import { blocksText } from './scrub-findings';

/** Ranges that a text names. */
const MOST_NAMED = 8;

export const blocksOf = (ranges: readonly Range[]): number =>
  ranges.reduce((sum, { length }) => sum + Math.ceil(length / BLOCK), 0);

/** `2 blocks (offset+length in bytes: 16384+8192)`. */
export function badBlocksText(ranges: readonly Range[]): string {
  const named = ranges.slice(0, MOST_NAMED).map(({ offset, length }) => `${offset}+${length}`);
  return `${blocksText(blocksOf(ranges))} (offset+length in bytes: ${named.join(', ')}${ranges.length > MOST_NAMED ? ', and more' : ''})`;
}

/** Only then can a scrub tell that no disk has the block. */
function seesAllDisks({ resource }: Case, volume: number): boolean {
  const disks = [
    ...resource.devices,
    ...resource.connections.flatMap(({ peerDevices }) => peerDevices),
  ].filter((one) => one.volume === volume && one.info.intentionalDiskless !== true);
  return disks.length > 1 && disks.every(({ info }) => info.disk === DiskState.UpToDate);
}

export const badBlockFindings = (subject: Case): readonly Finding[] =>
  (subject.facts?.volumes ?? []).flatMap(({ volume, badBlocks }) => {
    if (badBlocks === undefined) return [];
    const isAll = seesAllDisks(subject, volume);
    return {
      id: 'bad-blocks',
      weight: Weight.Broken,
      title: `bad blocks${ofVolume(subject, volume)}`,
      shared: `bad blocks${ofVolume(subject, volume)}`,
      meaning: `The disk${ofVolume(subject, volume)} cannot give ${badBlocksText(badBlocks)}, and no peer had a copy. A disk has failed to read them: look at its health.`,
      data: `Reads of these blocks fail until they are written. All other blocks are served.${isAll ? '' : ' They are repaired if a disk that has them connects.'}`,
      steps: isAll ? [zeroingStep(subject, volume, badBlocks)] : [],
    };
  });
