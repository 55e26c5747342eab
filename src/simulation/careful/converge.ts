import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { DETACH_IN_TURN } from '../../engine/data/reads/read-errors';
import { type CheckedCluster } from '../checker/checked-cluster';
import { type CheckedNode } from '../checker/checked-node';
import {
  attachRequest,
  connectRequest,
  deviceRequest,
  disconnectRequest,
  peerDeviceRequest,
  resourceOptionsRequest,
  roleRequest,
} from '../cluster/requests';

/** No more faults: everything is healed, started and connected; then it must become quiet by itself. */
export function converge(cluster: CheckedCluster): void {
  for (const one of cluster.nodes) {
    for (const two of one.peers) {
      one.linkTo(two).jitter = 0.3;
      cluster.heal(one, two);
    }
    if (one.alive) one.machine.crashSoon(Infinity, 'power-lost');
    one.disk.mend();
  }
  cluster.world.run(100);
  for (const node of cluster.nodes) if (!node.alive) node.start();
  // A disk that has failed its reads is detached only in its node's turn, also if it is repaired by then.
  const lastDetach = cluster.world.now() + cluster.nodes.length * DETACH_IN_TURN;
  let demoting = false;
  const hasConverged = (): boolean => {
    for (const node of cluster.aliveNodes) {
      if (demoting && node.isPrimary) demote(cluster, node);
      else repair(cluster, node, demoting);
    }
    // A `down` that was under way when the last fault had ended stops its host in the end.
    for (const node of cluster.nodes) if (!node.alive) node.start();
    if (cluster.world.now() < lastDetach) return false;
    return cluster.isInSync && cluster.nodes.every((node) => node.pending === 0 && !node.application.isBusy);
  };
  // A Primary may be in the way of a resync (engine.md 5.9 step 9): then the operator gives that up.
  if (!cluster.world.runUntil(hasConverged, 60_000, 5)) {
    cluster.histogram.count('all demoted in order to converge');
    growToLargest(cluster);
    demoting = true;
    cluster.world.runUntil(hasConverged, 10_000, 5);
    forceNewest(cluster);
  }
  cluster.waitFor('convergence', hasConverged);
  // Barriers, peer acks and lazy writes of meta-data.
  cluster.world.run(20_000);
  if (!cluster.usesQuorum || !cluster.nodes.some(({ isPrimary }) => isPrimary) || !hasBitsSet(cluster))
    return;
  // A sync target does not count for quorum meanwhile: under a Primary that may be refused.
  cluster.histogram.count('demoted so that out-of-sync blocks are resynced');
  demoting = true;
  cluster.waitFor('the last resync', () => hasConverged() && !hasBitsSet(cluster));
  cluster.world.run(20_000);
}
const hasBitsSet = (cluster: CheckedCluster): boolean =>
  cluster.nodes.some((node) => node.peers.some((peer) => node.outOfSyncBits(peer) > 0));
/** A disk that is smaller than what its peers have agreed on without it is not taken back before it has grown, too. */
function growToLargest({ nodesWithDisks }: CheckedCluster): void {
  const largest = Math.max(...nodesWithDisks.map(({ disk }) => disk.medium.size));
  for (const { disk } of nodesWithDisks)
    if (disk.medium.size < largest) disk.grow(largest - disk.medium.size);
}
/** The operator has time: an attach that fails again and again may come in between. */
function demote(cluster: CheckedCluster, node: CheckedNode): void {
  if (node.pending > 0) return;
  // Without a disk it waits for the data that it lost last (engine.md 9.1, code 150): with its role these are given up.
  const hasData = node.dataSource !== undefined;
  if (!hasData) cluster.positions.diverged = true;
  // What a Primary without quorum or data will never get done is failed by force.
  const waitsInVain = !hasData && node.application.waitsToClose;
  if (waitsInVain || (cluster.usesQuorum && node.application.inFlight > 0)) {
    node.run([roleRequest('secondary', true)]);
  } else node.application.close(() => node.run([roleRequest('secondary')]));
}
/**
 * Two disks that were lost at the same moment count each other as the better one and are both Outdated. An operator
 * who knows which holds everything says so. Any will do if they were synced while Outdated: a crashed Primary that had
 * given up its disk is the source under protocol A and B (engine.md 5.7 crashed-primary, 11.1 WAS_UP_TO_DATE).
 */
function forceNewest(cluster: CheckedCluster): void {
  if (cluster.nodes.some((node) => node.diskIsUpToDate || node.pending > 0)) return;
  const newest =
    cluster.nodes.find(
      (node) =>
        cluster.positions.isNewest(node.name) && node.peers.every((peer) => node.knowsGenerationOf(peer)),
    ) ?? anyOfOneGeneration(cluster);
  if (newest === undefined) return;
  cluster.histogram.count('all disks Outdated: one forced');
  const alone = newest.peers.map((peer) => disconnectRequest(peer));
  const forced = [roleRequest('primary', true), roleRequest('secondary')];
  // A number of votes is not to be had alone, not even by force.
  const unbound = cluster.usesQuorum
    ? [
        resourceOptionsRequest({ quorum: 'off' }),
        ...forced,
        resourceOptionsRequest(cluster.settings.resource),
      ]
    : forced;
  newest.run([...alone, ...unbound]);
}
/**
 * Every disk is connected to every other and of one generation. If bits are set nevertheless, nobody can tell which is right: then any disk is as good
 * as the next, and what the others hold is given up.
 */
function anyOfOneGeneration(cluster: CheckedCluster): CheckedNode | undefined {
  const withDisks = cluster.nodesWithDisks;
  if (new Set(withDisks.map((node) => node.disk.currentUuid ?? node.name)).size !== 1) return undefined;
  const views = withDisks.flatMap((node) =>
    withDisks.filter((peer) => peer !== node).map((peer) => node.viewOf(peer)),
  );
  if (!views.every((view) => view?.repl === ReplicationState.Established)) return undefined;
  if (views.some((view) => (view?.outOfSyncBits ?? 0) > 0)) cluster.positions.diverged = true;
  return withDisks[0];
}
/**
 * What an operator does who finds a node diskless or StandAlone. Connecting comes first: a Primary may only attach
 * the data that it has lost last, or older data when a peer has these (engine.md 9.1, code 150).
 */
function repair(cluster: CheckedCluster, node: CheckedNode, hasWaited: boolean): void {
  if (node.pending > 0 || node.engine === undefined) return;
  const paused = node.peers.find((peer) => node.viewOf(peer)?.isPausedByUser === true);
  const disconnected = node.peers.find((peer) => node.standsAlone(peer));
  if (!node.engine.hasDisk && !node.layout.diskless && disconnected === undefined) {
    if (hasWaited && isLeftBehind(cluster, node)) giveUpData(cluster, node);
    else node.attach();
  } else if (node.engine.suspendedByUser) node.run([deviceRequest('resume-io')]);
  else if (paused !== undefined) node.run([peerDeviceRequest('resume-sync', paused)]);
  else if (disconnected !== undefined)
    node.ask(connectRequest(disconnected, hasWaited && isRefusedWithoutData(cluster, node)));
}
/**
 * DRBD counts the votes of hosts, not of disks: two have written without the only disk that had the last writes (docs/internals/known-issues.md).
 * That is a split brain, and one side of it has to go.
 */
const isLeftBehind = (cluster: CheckedCluster, node: CheckedNode): boolean =>
  cluster.usesQuorum && !cluster.requiresCopies && !node.isPrimary && node.attachAnswer === 150;
function giveUpData(cluster: CheckedCluster, node: CheckedNode): void {
  cluster.histogram.count('left behind by a quorum without its disk: given up');
  cluster.positions.diverged = true;
  const peers = node.peers;
  node.attachAnswer = undefined;
  node.run([
    ...peers.map((peer) => disconnectRequest(peer)),
    attachRequest(node.layout.disk),
    ...peers.map((peer) => connectRequest(peer, true)),
  ]);
}
/**
 * An invalidated disk may have had the last generation, and another one been promoted since: a split brain without data to lose. A peer
 * that was connected all along does not sync it either.
 */
const isRefusedWithoutData = (cluster: CheckedCluster, node: CheckedNode): boolean =>
  node.diskState === DiskState.Inconsistent &&
  cluster.positions.isVoid(node.name) &&
  node.peers.every((peer) => {
    const view = node.viewOf(peer);
    const isConnected = view?.cstate === ConnectionState.Connected;
    return (
      !isConnected || view.repl === ReplicationState.Established || peer.diskState === DiskState.Inconsistent
    );
  });
