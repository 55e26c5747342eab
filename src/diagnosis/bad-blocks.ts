/** Blocks that this node's disk cannot give, and that no peer had a copy of. */
import { type ConnectionSnapshot } from '../contract/snapshot';
import { DiskState, ReplicationState } from '../contract/states';
import { BLOCK, endOf, type Range, unpacked } from '../host-files/scrub/findings';
import { inTurn, onConnection } from './commands';
import {
  askCluster,
  type Case,
  type Finding,
  listed,
  ofVolume,
  peerName,
  type Step,
  Weight,
} from './finding';
import { checkingStep, missingDisks, zeroingStep } from './repair-steps';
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

/** They are connected, and no resync is running: it has ended when their lists of lost blocks were full. */
function stuckTargets({ resource }: Case, volume: number): readonly ConnectionSnapshot[] {
  return resource.connections.filter(({ peerDevices }) =>
    peerDevices.some(
      ({ info, ...one }) =>
        one.volume === volume &&
        info.disk === DiskState.Inconsistent &&
        info.replication === ReplicationState.Established,
    ),
  );
}

/** Empty unless bad blocks keep a resync from ending. */
export function unblockingSteps(subject: Case, volume: number, badBlocks: readonly Range[]): Step[] {
  const stuck = stuckTargets(subject, volume);
  const missing = missingDisks(subject, volume);
  if (stuck.length === 0 || missing.length > stuck.length) return [];
  const names = listed(stuck.map(peerName));
  const reconnect = stuck.flatMap((peer) => [
    onConnection(subject.resource.name, peer, 'disconnect'),
    onConnection(subject.resource.name, peer, 'connect'),
  ]);
  return [
    {
      ...zeroingStep(subject, volume, badBlocks),
      effect: `writes zeros to the blocks that ${names} has no room to list as lost; it reports the others, and exits with 2`,
    },
    { command: inTurn(...reconnect), effect: `resyncs ${names}; then ask again` },
  ];
}

/** Nothing can tell that no disk has a block while one is missing. A scrub that has seen the blocks has its own advice. */
function stepsFor(subject: Case, volume: number, badBlocks: readonly Range[]): Step[] {
  if (missingDisks(subject, volume).length > 0) return unblockingSteps(subject, volume, badBlocks);
  const found = subject.scrub?.find((one) => one.volume === volume)?.damaged.flatMap(unpacked) ?? [];
  const unseen = badBlocks.filter(
    (range) =>
      !found.some((one) => one.unreadable && one.offset <= range.offset && endOf(range) <= endOf(one)),
  );
  if (unseen.length === 0) return [];
  const hasPeers = subject.resource.connections.some(({ peerDevices }) =>
    peerDevices.some((one) => one.volume === volume && one.info.disk === DiskState.UpToDate),
  );
  return [...(hasPeers ? [checkingStep(subject, volume, unseen)] : []), zeroingStep(subject, volume, unseen)];
}

function ownBadBlocks(subject: Case, volume: number, badBlocks: readonly Range[]): Finding {
  const missing = missingDisks(subject, volume).filter((host) => host !== subject.host);
  const hope = ` They are repaired if ${listed(missing)} connects with UpToDate data there.`;
  const steps = stepsFor(subject, volume, badBlocks);
  return {
    id: 'bad-blocks',
    weight: Weight.Broken,
    title: `bad blocks${ofVolume(subject, volume)}`,
    shared: `bad blocks${ofVolume(subject, volume)}`,
    meaning: `The disk${ofVolume(subject, volume)} cannot give ${badBlocksText(badBlocks)}, and no peer had a copy, or the peers' copies differ. A disk has failed to read them: look at its health.`,
    data: `Reads of these blocks fail until they are written. All other blocks are served.${missing.length > 0 && steps.length === 0 ? hope : ''}`,
    steps,
  };
}

const peersBadBlocks = (subject: Case, volume: number, { offset, length }: Range): Finding => ({
  id: 'bad-blocks',
  weight: Weight.Broken,
  title: `bad blocks${ofVolume(subject, volume)}`,
  shared: `bad blocks${ofVolume(subject, volume)}`,
  meaning: `A read${ofVolume(subject, volume)} has failed, because every peer's disk has a bad block in it (offset+length in bytes: ${offset}+${length}).`,
  data: 'Reads of such blocks fail until they are written. The hosts with a disk list them all.',
  steps: [askCluster(subject)],
});

export const badBlockFindings = (subject: Case): readonly Finding[] =>
  (subject.facts?.volumes ?? []).flatMap(({ volume, badBlocks, badRead }) => {
    if (badBlocks !== undefined) return ownBadBlocks(subject, volume, badBlocks);
    return badRead === undefined ? [] : peersBadBlocks(subject, volume, badRead);
  });
