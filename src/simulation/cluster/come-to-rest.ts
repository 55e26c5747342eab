import { ConnectionState, DiskState, ReplicationState } from '../../control/contract/states';
import { type Cluster } from './cluster';
import { type ClusterNode } from './cluster-node';
import {
  attachRequest,
  connectRequest,
  discardMyDataRequest,
  disconnectRequest,
  peerDeviceRequest,
  resourceOptionsRequest,
  resumeRequest,
  roleRequest,
} from './requests';
import { isPaused, mendDisk } from './rare-deeds';
import { allInSync, waitFor } from './wait-for';

/** No more faults: everything is healed, started and connected; then it must become quiet by itself. */
export function comeToRest(cluster: Cluster): void {
  const { network } = cluster.world;
  for (const one of cluster.nodes) {
    for (const two of cluster.peersOf(one)) {
      const link = network.link(one.address, two.address);
      link.loss = 0;
      link.jitter = 0.3;
      network.heal(one.address, two.address);
    }
    if (one.alive) one.host.crashSoon(Infinity, 'power-lost');
    mendDisk(one);
  }
  cluster.world.run(100);
  for (const node of cluster.nodes) if (!node.alive) node.start();
  let demoting = false;
  const atPeace = (): boolean => {
    for (const node of cluster.aliveNodes) {
      if (demoting && node.isPrimary) demote(cluster, node);
      else mend(cluster, node, demoting);
    }
    // A `down` that was under way when the last fault had ended stops its host in the end.
    for (const node of cluster.nodes) if (!node.alive) node.start();
    return (
      allInSync(cluster) && cluster.nodes.every((node) => node.pending === 0 && !node.application.isBusy)
    );
  };
  // A Primary may be in the way of a resync (engine.md 5.9 step 9): then the operator gives that up.
  if (!cluster.world.runUntil(atPeace, 60_000, 5)) {
    cluster.histogram.count('all demoted for the sake of peace');
    giveRoom(cluster);
    demoting = true;
    cluster.world.runUntil(atPeace, 10_000, 5);
    forceNewest(cluster);
  }
  waitFor(cluster, 'peace', atPeace);
  // Barriers, peer acks and lazy writes of meta-data.
  cluster.world.run(20_000);
  if (!cluster.settings.quorum || !cluster.nodes.some(({ isPrimary }) => isPrimary) || !hasMarks(cluster))
    return;
  // Who is brought what is marked does not count for quorum meanwhile: under a Primary that may be refused.
  cluster.histogram.count('demoted for the sake of what is marked');
  demoting = true;
  waitFor(cluster, 'what is marked', () => atPeace() && !hasMarks(cluster));
  cluster.world.run(20_000);
}
const hasMarks = (cluster: Cluster): boolean =>
  cluster.nodes.some((node) =>
    cluster.peersOf(node).some((peer) => (node.viewOf(peer)?.outOfSyncBits ?? 0) > 0),
  );
/** A disk that is smaller than what its peers have agreed on without it is not taken back before it has grown, too. */
function giveRoom({ nodes }: Cluster): void {
  const sizes = nodes.filter((node) => !node.isDiskless).map((node) => node.metadata.medium.size);
  const largest = Math.max(...sizes);
  for (const node of nodes) {
    const { size } = node.metadata.medium;
    if (!node.isDiskless && size < largest) node.growDisk(largest - size);
  }
}
/** He has time: an attach that fails again and again may come in between. */
function demote(cluster: Cluster, node: ClusterNode): void {
  if (node.pending > 0) return;
  // Without a disk it waits for the data that it lost last (engine.md 9.1, code 150): with its role these are given up.
  const hasData = node.diskIsUpToDate || cluster.peersOf(node).some((peer) => node.seesUpToDate(peer));
  if (!hasData) cluster.positions.diverged = true;
  // What a Primary without quorum or data will never get done is failed by force.
  const waitsInVain = !hasData && node.application.waitsToClose;
  if (waitsInVain || (cluster.settings.quorum && node.application.inFlight > 0)) {
    node.run('secondary', [roleRequest('secondary', true)], () => undefined);
  } else node.application.close(() => node.run('secondary', [roleRequest('secondary')], () => undefined));
}
/**
 * Two disks that were lost at the same moment count each other as the better one and are both Outdated. An operator
 * who knows which holds everything says so. He takes any if they were synced while Outdated: a crashed Primary that had
 * given up its disk is the source under protocol A and B (engine.md 5.7 crashed-primary, 11.1 WAS_UP_TO_DATE).
 */
function forceNewest(cluster: Cluster): void {
  if (cluster.nodes.some((node) => node.diskIsUpToDate || node.pending > 0)) return;
  const newest =
    cluster.nodes.find(
      (node) =>
        cluster.positions.isNewest(node.name) &&
        cluster.peersOf(node).every((peer) => node.knowsGenerationOf(peer)),
    ) ?? anyOfOneGeneration(cluster);
  if (newest === undefined) return;
  cluster.histogram.count('all disks Outdated: one forced');
  const alone = cluster.peersOf(newest).map(disconnectRequest);
  const forced = [roleRequest('primary', true), roleRequest('secondary')];
  // A number of votes is not to be had alone, not even by force.
  const { quorum, resource } = cluster.settings;
  const unbound = quorum
    ? [resourceOptionsRequest({ quorum: 'off' }), ...forced, resourceOptionsRequest(resource)]
    : forced;
  newest.run('force', [...alone, ...unbound], () => undefined);
}
/**
 * Every disk is connected to every other and of one generation. What is marked nevertheless he cannot judge: then any disk is as good
 * as the next, and what the others hold is given up.
 */
function anyOfOneGeneration(cluster: Cluster): ClusterNode | undefined {
  const withDisks = cluster.nodes.filter((node) => !node.isDiskless);
  if (new Set(withDisks.map((node) => node.currentUuid ?? node.name)).size !== 1) return undefined;
  const views = withDisks.flatMap((node) =>
    withDisks.filter((peer) => peer !== node).map((peer) => node.viewOf(peer)),
  );
  if (!views.every((view) => view?.repl === ReplicationState.Established)) return undefined;
  if (views.some((view) => (view?.outOfSyncBits ?? 0) > 0)) cluster.positions.diverged = true;
  return withDisks[0];
}
/**
 * What an operator does who finds his node without a disk or standing alone. He connects first: a Primary may only attach
 * the data that it has lost last, or older data when a peer has these (engine.md 9.1, code 150).
 */
function mend(cluster: Cluster, node: ClusterNode, hasWaited: boolean): void {
  if (node.pending > 0 || node.door === undefined) return;
  const lacksDisk = !node.door.hasDisk && !node.isDiskless;
  if (lacksDisk && !cluster.peersOf(node).some((peer) => standsAlone(node, peer))) {
    if (hasWaited && isLeftBehind(cluster, node)) giveUpData(cluster, node);
    else node.attach();
    return;
  }
  if (node.door.suspendedByUser) {
    node.run('resume-io', [resumeRequest], () => undefined);
    return;
  }
  for (const peer of cluster.peersOf(node)) {
    if (!isPaused(node, peer)) continue;
    node.run('resume-sync', [peerDeviceRequest('resume-sync', peer)], () => undefined);
    return;
  }
  for (const peer of cluster.peersOf(node)) {
    if (!standsAlone(node, peer)) continue;
    const request =
      hasWaited && isRefusedWithoutData(cluster, node) ? discardMyDataRequest(peer) : connectRequest(peer);
    node.run('connect', [request], () => undefined);
    return;
  }
}
/**
 * DRBD counts the votes of hosts, not of disks: two have gone on without the only disk that had the last writes (docs/known-issues.md).
 * That is a split brain, and one side of it has to go.
 */
const isLeftBehind = ({ settings }: Cluster, node: ClusterNode): boolean =>
  settings.quorum && !settings.copies && !node.isPrimary && node.attachAnswer === 150;
function giveUpData(cluster: Cluster, node: ClusterNode): void {
  cluster.histogram.count('left behind by a quorum without its disk: given up');
  cluster.positions.diverged = true;
  const peers = cluster.peersOf(node);
  node.attachAnswer = undefined;
  node.run(
    'give up',
    [...peers.map(disconnectRequest), attachRequest(cluster.settings), ...peers.map(discardMyDataRequest)],
    () => undefined,
  );
}
/**
 * An invalidated disk may have had the last generation, and another one been promoted since: a split brain without data to lose. A peer
 * that was connected all along does not sync it either.
 */
const isRefusedWithoutData = (cluster: Cluster, node: ClusterNode): boolean =>
  node.diskState === DiskState.Inconsistent &&
  cluster.positions.isVoid(node.name) &&
  cluster.peersOf(node).every((peer) => {
    const view = node.viewOf(peer);
    const isConnected = view?.cstate === ConnectionState.Connected;
    return (
      !isConnected || view.repl === ReplicationState.Established || peer.diskState === DiskState.Inconsistent
    );
  });
const standsAlone = (node: ClusterNode, peer: ClusterNode): boolean =>
  node.viewOf(peer)?.cstate === ConnectionState.StandAlone;
