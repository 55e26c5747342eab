/**
 * What has to be on stable storage whenever a write or a flush completes under protocol C (docs/architecture.md). Where that is broken,
 * some further faults lose the write, so the search does not have to hit upon them.
 */
import { lineageOf, relationTo } from '../../engine/model/lineage';
import { type Superblock09 } from '../../metadata/superblock-09';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { type ManagedNode } from './managed-node';
import { volumeOf, type Write } from './write-ledger';
import { resourceName } from '../cluster/requests';

/** One disk, as a power cut would leave it. */
interface Stored {
  readonly node: ManagedNode;
  readonly superblock: Superblock09;
  readonly hasWrite: boolean;
}

const UP_TO_DATE = DeviceFlag.CONSISTENT | DeviceFlag.WAS_UP_TO_DATE;
const saysUpToDate = ({ superblock }: Stored): boolean => (superblock.flags & UP_TO_DATE) === UP_TO_DATE;

const isNewer = ({ superblock }: Stored, { superblock: other }: Stored): boolean =>
  relationTo(lineageOf(other), superblock.currentUuid) === 'unknown' ||
  relationTo(lineageOf(superblock), other.currentUuid) === 'former';

/** What is wrong with the disks now that this write is flushed, or has completed. `excused` may have acknowledged it and lost their cache since. */
export function brokenBy(
  primary: ManagedNode,
  write: Write,
  excused: readonly ManagedNode[] | 'flushed',
): string | undefined {
  const isFlushed = excused === 'flushed';
  const members = primary.cluster.nodes.filter(({ absence }) => absence !== 'removed');
  const nodes = members.filter(({ layout }) => !layout.diskless);
  const holders = nodes.filter((node) => node.holds(write, isFlushed ? 'stored' : 'now'));
  if (holders.length === nodes.length) return undefined;
  const what = `write ${write.id} ${isFlushed ? 'is flushed' : 'has completed'}`;
  // An unflushed write may be lost with the caches that had it.
  if (holders.length === 0) return isFlushed ? `${what}, and is on no stable storage` : undefined;
  const disks = nodes.flatMap((node) => {
    const superblock = node.disks[volumeOf(write)]?.storedSuperblock;
    return superblock === undefined ? [] : { node, superblock, hasWrite: holders.includes(node) };
  });
  for (const behind of disks.filter(
    (disk) => !disk.hasWrite && saysUpToDate(disk) && (isFlushed || !excused.includes(disk.node)),
  )) {
    const lacks = `${what}, ${behind.node.letter} lacks it and says UpToDate`;
    if (!disks.some((disk) => disk.hasWrite && isNewer(disk, behind))) {
      return `${lacks}, and no disk that has it has a newer current UUID`;
    } else if (isFlushed && primary.layout.resource.quorum === 'majority') {
      const voters = blindVoters(primary, behind, disks, volumeOf(write));
      if (voters.includes(behind.node) && 2 * voters.length > members.length)
        return `${lacks}, and the majority ${voters.map(({ letter }) => letter).join(' ')} knows no newer UUID`;
    }
  }
  return undefined;
}

/** By its disk, or by its stored vote. */
function knowsBetter(node: ManagedNode, behind: Stored, disks: readonly Stored[], heard: bigint): boolean {
  const own = disks.find((disk) => disk.node === node);
  if (own !== undefined && (own.hasWrite || isNewer(own, behind))) return true;
  return heard > 1n && relationTo(lineageOf(behind.superblock), heard) === 'unknown';
}

function blindVoters(
  primary: ManagedNode,
  behind: Stored,
  disks: readonly Stored[],
  volume: number,
): ManagedNode[] {
  // A tiebreaker keeps quorum, and never grants it.
  const hasVote = (node: ManagedNode): boolean =>
    !node.layout.diskless ||
    (behind.node.diskIsUpToDate &&
      behind.node.device?.now.haveQuorum === true &&
      node.isEstablished(behind.node));
  return primary.peers.filter((node) => {
    const heard = node.machine.votes.recall(resourceName, volume);
    return hasVote(node) && !knowsBetter(node, behind, disks, heard);
  });
}
