/**
 * What has to be on stable storage whenever a write or a flush completes under protocol C (docs/architecture.md). Where that is broken,
 * some further faults lose the write, so the search does not have to hit upon them.
 */
import { isByConfiguration, join, type Seat, seatOf } from '../../contract/membership';
import { ConnectionState } from '../../contract/states';
import { absentNodes } from '../../engine/disk/superblock-writer';
import { hasPrimaryPeer } from '../../engine/facts/derived';
import { hasNode } from '../../engine/node-mask';
import { lineageOf, relationTo, sameUuid } from '../../engine/model/lineage';
import { type Superblock09 } from '../../metadata/superblock-09';
import { DeviceFlag, UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { missingBy, type When, type Write } from './ledger';
import { sectorBytes, sectorsPerBlock } from './tagged-sectors';
import { resourceName } from '../cluster/requests';
import { isDay0 } from '../../engine/facts/node-data';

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
  const when = isFlushed ? 'stored' : 'now';
  const disks = storedDisks(primary, write, when);
  const lacking = disks.filter(({ node, hasWrite }) => !hasWrite && (isFlushed || !excused.includes(node)));
  const broken = (): string | undefined => {
    // An unflushed write may be lost with the caches that had it.
    if (!disks.some(({ hasWrite }) => hasWrite)) return isFlushed ? 'is on no stable storage' : undefined;
    // The same if only a sync target still has it. The disk that has acknowledged it must have the newer UUID all the same.
    // Zeros do not show that a disk has got the write: it may have had them all along.
    const isShown = write.bytes !== undefined && disks.some((disk) => disk.hasWrite && saysUpToDate(disk));
    const isLost = !isFlushed && !isShown;
    const asAcknowledged = disks.map((disk) =>
      isLost && excused.includes(disk.node) ? { ...disk, hasWrite: true } : disk,
    );
    for (const behind of lacking) {
      const wrong =
        takenForCurrent(primary, behind, asAcknowledged, isFlushed ? write.volume : undefined) ??
        uncovered(behind, disks, write, when);
      if (wrong !== undefined) return `${behind.node.letter} lacks it, and ${wrong}`;
    }
    return twoQuorums(primary, disks, write.volume);
  };
  const wrong = broken();
  return wrong && `write ${write.id} ${isFlushed ? 'is flushed' : 'has completed'}, ${wrong}`;
}

const storedDisks = (any: ManagedNode, write: Write, when: When): Stored[] =>
  membersOf(any).flatMap((node) => {
    const superblock = node.layout.diskless ? undefined : node.disks[write.volume]?.stored.superblock;
    return superblock ? { node, superblock, hasWrite: node.holds(write, when) } : [];
  });

const membersOf = ({ cluster }: ManagedNode): ManagedNode[] =>
  cluster.nodes.filter(({ absence }) => absence !== 'removed');
const lettersOf = (nodes: readonly ManagedNode[]): string => nodes.map(({ letter }) => letter).join(' ');

const withDisks = (nodes: readonly ManagedNode[]): ManagedNode[] =>
  nodes.filter(({ layout }) => !layout.diskless);

/** By the memberships that these nodes have stored, which they tell each other when they meet; without one, by the first one's drbd.conf. */
function isMajority(first: ManagedNode, some: readonly ManagedNode[], volume: number): boolean {
  const { sets } = some
    .map(({ machine }) => machine.votes.recall(resourceName, volume).membership)
    .reduce(join);
  return sets.every((set) => {
    const seatOfNode = (node: ManagedNode): Seat => {
      if (!isByConfiguration(set)) return seatOf(set, node.nodeId);
      if (node !== first && !first.peers.includes(node)) return 'none';
      return node.layout.diskless ? 'diskless' : 'disk';
    };
    const lead = (seat: Seat): number => {
      const count = (nodes: readonly ManagedNode[]): number =>
        nodes.filter((node) => seatOfNode(node) === seat).length;
      return 2 * count(some) - count(first.cluster.nodes);
    };
    // Diskless nodes only break a tie between the disks.
    return (lead('disk') || lead('diskless')) > 0;
  });
}

/** `flushedVolume`: undefined while the write is not flushed, when no majority has to know of it. */
function takenForCurrent(
  primary: ManagedNode,
  behind: Stored,
  disks: readonly Stored[],
  flushedVolume: number | undefined,
): string | undefined {
  if (!saysUpToDate(behind)) return undefined;
  if (!disks.some((disk) => disk.hasWrite && isNewer(disk, behind)))
    return 'says UpToDate, and no disk that has it has a newer current UUID';
  if (flushedVolume === undefined || primary.layout.resource.quorum !== 'majority') return undefined;
  if (flushedVolume === 0 && hasVotesAlready(behind.node))
    return 'could be promoted if the Primary failed now';
  const voters = blindVoters(primary, behind, disks, flushedVolume);
  return voters.includes(behind.node) && isMajority(behind.node, voters, flushedVolume)
    ? `says UpToDate, and the majority ${lettersOf(voters)} knows no newer UUID`
    : undefined;
}

/** A stored vote refuses only a node that connects. A connected one is stopped by a disk with the newer UUID, which may fail first. */
function hasVotesAlready(node: ManagedNode): boolean {
  const { device, peers } = node;
  if (!node.diskIsUpToDate || node.isPrimary || device?.now.haveQuorum !== true) return false;
  if (device.resource.twopc.remoteActive || hasPrimaryPeer(device.resource)) return false;
  const neighbours = peers.filter((peer) => isConnected(node, peer) && isConnected(peer, node));
  return isMajority(node, [node, ...neighbours], 0);
}

export const isConnected = (one: ManagedNode, two: ManagedNode): boolean =>
  one.viewOf(two)?.cstate === ConnectionState.Connected;

/** A resync from a disk that has the write would not copy it: neither side has its bits, nor its extent in the activity log. */
function uncovered(behind: Stored, disks: readonly Stored[], write: Write, when: When): string | undefined {
  if (sameUuid(behind.superblock.currentUuid, UUID_JUST_CREATED)) return undefined;
  const blockOf = (first: number): number =>
    Math.floor((write.offset / sectorBytes + first - write.first) / sectorsPerBlock);
  const blocks = [
    ...new Set(behind.node.cluster.ledger.sectorsThatLack(behind.node, write, when).map(blockOf)),
  ];
  const unknownTo = (one: Stored, other: Stored, some: readonly number[]): readonly number[] => {
    const isBlank = other === behind && !saysUpToDate(behind) && isDay0(behind.superblock);
    const dayZero = isBlank ? behind.superblock.currentUuid : undefined;
    const stored = one.node.disks[write.volume]?.stored;
    const bits = some.length > 0 ? stored?.areOutOfSync(other.node.nodeId, some, dayZero) : [];
    return some.filter((_, index) => bits?.[index] !== true);
  };
  const source = disks.find(
    (disk) =>
      disk.hasWrite &&
      saysUpToDate(disk) &&
      unknownTo(behind, disk, unknownTo(disk, behind, blocks)).length > 0,
  );
  return source && `neither it nor ${source.node.letter} has stored that it is out of sync`;
}

export function storedTwoQuorums({ nodesWithDisks }: ManagedCluster): string | undefined {
  const disks = nodesWithDisks.flatMap((node) => {
    const { superblock } = node.disk.stored;
    return superblock ? { node, superblock, hasWrite: false } : [];
  });
  const wrong = disks[0] && twoQuorums(disks[0].node, disks, 0);
  return wrong && `the cluster has settled, ${wrong}`;
}

/** One disk has stored that others do not vote, and those could have quorum among themselves. */
function twoQuorums(primary: ManagedNode, disks: readonly Stored[], volume: number): string | undefined {
  if (primary.layout.resource.quorum !== 'majority') return undefined;
  const leftOutBy = ({ node, superblock }: Stored): Stored[] =>
    (node.machine.votes.recall(resourceName, volume).uuid & 1n) !== 0n
      ? []
      : disks.filter((other) => other.node !== node && hasNode(absentNodes(superblock), other.node.nodeId));
  for (const one of disks.filter(saysUpToDate)) {
    const others = leftOutBy(one);
    // A minority keeps quorum only while it stays together: a node counts all disks again when it attaches or loses quorum.
    const isLost = (disk: Stored): boolean =>
      disk !== one && !others.includes(disk) && !isConnected(disk.node, one.node);
    if (2 * others.length > disks.length && disks.some(isLost)) continue;
    for (const rival of others.filter(saysUpToDate)) {
      const votes = (node: ManagedNode): boolean =>
        node === rival.node ||
        !knowsBetter(node, rival, disks, node.machine.votes.recall(resourceName, volume).uuid);
      const voters = others.map(({ node }) => node).filter(votes);
      const isEnough = disks.every((disk) => voters.includes(disk.node) || leftOutBy(rival).includes(disk));
      if (isEnough || (voters.length > 0 && isMajority(rival.node, voters, volume)))
        return `and both ${one.node.letter} and ${rival.node.letter} could get quorum, without each other`;
    }
  }
  return undefined;
}

/** By its disk, or by its stored vote. */
function knowsBetter(node: ManagedNode, behind: Stored, disks: readonly Stored[], heard: bigint): boolean {
  const own = disks.find((disk) => disk.node === node);
  if (own !== undefined && ((own.hasWrite && !behind.hasWrite) || isNewer(own, behind))) return true;
  return heard > 1n && relationTo(lineageOf(behind.superblock), heard) === 'unknown';
}

function blindVoters(
  primary: ManagedNode,
  behind: Stored,
  disks: readonly Stored[],
  volume: number,
): ManagedNode[] {
  const blind = membersOf(primary).filter((node) => {
    const heard = node.machine.votes.recall(resourceName, volume).uuid;
    // A node's disk may fail, and then its stored vote decides alone.
    return !knowsBetter(node, behind, heard > 1n ? [] : disks, heard);
  });
  // A tiebreaker that is getting a disk stays a tiebreaker until the membership has changed.
  const { sets } = behind.node.machine.votes.recall(resourceName, volume).membership;
  const blindDisks = withDisks(blind).filter(
    ({ nodeId }) => !sets.every((set) => seatOf(set, nodeId) === 'diskless'),
  );
  if (!behind.node.diskIsUpToDate || behind.node.device?.now.haveQuorum !== true) return blindDisks;
  // A tiebreaker keeps quorum, and never grants it. A node that is away cannot add to that: its connect waits until dead links are dropped.
  const connected = blind.filter((node) => node === behind.node || node.isEstablished(behind.node));
  return connected.length > blindDisks.length ? connected : blindDisks;
}

/** This disk has just become UpToDate. */
export function brokenByRaising(raised: ManagedNode): string | undefined {
  const write = missingBy(raised.cluster.ledger.lacksOn(raised)).find((one) => one.volume === 0);
  if (write === undefined) return undefined;
  const disks = storedDisks(raised, write, 'stored');
  const behind = disks.find(({ node }) => node === raised);
  const { superblock } = raised.device?.backing ?? {};
  if (behind === undefined || superblock === undefined) return undefined;
  return disks.some((disk) => disk.hasWrite && isNewer(disk, { ...behind, superblock }))
    ? undefined
    : `${raised.letter} becomes UpToDate without flushed write ${write.id}, and no disk that has it has a newer current UUID`;
}
