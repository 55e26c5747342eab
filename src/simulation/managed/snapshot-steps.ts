/** A virtual machine gets a snapshot while it runs, and is set back to it later, with its disks and its votes. */
import { areOutdated, stampsGivenBy } from '../checker/stored-stamps';
import { onHost, type Steps } from '../history/steps';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { canDestroyDisk, isDispensable } from './member-steps';

interface Snapshot {
  readonly node: ManagedNode;
  readonly disks: readonly Uint8Array[];
  /** By volume, then by the peer's node id. */
  readonly stamps: readonly (readonly number[])[];
  readonly restoreVotes: () => void;
  isUsed: boolean;
}
/** One in a history: a majority that is set back together cannot know that. */
const snapshots = new WeakMap<ManagedCluster, Snapshot>();

const canTakeSnapshot = (node: ManagedNode): boolean => !node.layout.diskless && !snapshots.has(node.cluster);

function snapshot(node: ManagedNode): boolean {
  if (!canTakeSnapshot(node)) return false;
  snapshots.set(node.cluster, {
    node,
    disks: node.disks.map(({ medium }) => medium.readNow(0, medium.size)),
    stamps: node.disks.map((_, volume) => stampsGivenBy(node, volume)),
    restoreVotes: node.machine.votes.snapshot(),
    isUsed: false,
  });
  return true;
}

/** The promise begins when every other node has stored a later stamp, about two seconds after the next write. */
const isWitnessed = ({ node, stamps }: Snapshot): boolean =>
  stamps.every((given, volume) => areOutdated(given, node, volume));

export function canSetBack(node: ManagedNode): boolean {
  const taken = snapshots.get(node.cluster);
  if (taken?.node !== node || taken.isUsed) return false;
  const hasGrown = node.disks.some(({ medium }, volume) => medium.size !== taken.disks[volume]?.length);
  return !hasGrown && isWitnessed(taken) && !node.hasBadDisk && canDestroyDisk(node);
}

/** Powers the node off first. */
function setBack(node: ManagedNode): boolean {
  const taken = snapshots.get(node.cluster);
  if (taken === undefined || !canSetBack(node)) return false;
  if (node.alive) node.stop('power-lost');
  if (!isDispensable(node)) return true;
  taken.isUsed = node.needsFullSync = true;
  for (const [volume, bytes] of taken.disks.entries()) node.disks[volume]?.medium.writeNow(0, bytes);
  taken.restoreVotes();
  return true;
}

export const snapshotSteps: Steps<ManagedCluster> = onHost<ManagedCluster>({ snapshot, 'set-back': setBack });
