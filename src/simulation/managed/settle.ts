/** Lets a managed cluster come to rest, and checks the promise then. */
import { DiskState } from '../../contract/states';
import { compareDisks } from '../checker/compare-disks';
import { stalledFailOver } from './fail-over';
import { complaints, hasThrottledResync } from './health';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { possibleRepairs } from './choices';
import { checkSettled, hasRequestsUnderWay } from '../checker/check-settled';
import { isHealthy } from '../checker/health';
import { REMEDIES } from './administrator';
import { hasHangingDisk, letPass, type Moment, runUntilQuiet } from './pass-time';

/** The manager tries again what was refused, and the application reads and commits. True if that changed a status. */
function nudge(cluster: ManagedCluster): boolean {
  const began = cluster.world.now();
  for (const node of cluster.nodes) {
    if (!node.alive || node.machine.isFrozen) continue;
    if (node.pending === 0 || node.resumption !== undefined) node.attach();
    cluster.manager.lookAt(node);
    node.application.read('lost-write', () => node.application.work('status'));
  }
  letPass(cluster, 2000);
  return cluster.lastChange >= began;
}

/** In a cluster that needs an operator, the disks that a promotion would accept still have to hold every flushed write. */
export function compareServingDisks(cluster: ManagedCluster): void {
  // There a promotion is up to the administrator, who looks at the data first.
  if (cluster.layout.isCareful === true && cluster.nodes[0]?.device?.resource.usesQuorum !== true) return;
  const serves = ({ device }: ManagedNode): boolean =>
    device?.resource.devices.every((one) => one.now.haveQuorum && one.now.disk === DiskState.UpToDate) ===
    true;
  const disks = cluster.nodesWithDisks.filter(serves);
  const isQuiet = !cluster.nodes.some(({ application }) => application.isWaiting || application.hasFailed);
  const isEqual = (one: ManagedNode, two: ManagedNode): boolean =>
    one === two ||
    (isQuiet && one.seesInSync(two) && one.outOfSyncBits(two) === 0 && cluster.volumes.length === 1);
  const groups = disks.every((one) => disks.every((two) => isEqual(one, two)))
    ? [disks]
    : disks.map((one) => [one]);
  for (const group of groups)
    compareDisks(cluster, cluster.ledger, (kind, text) => cluster.report(kind, text), group);
}

const isRepaired = (cluster: ManagedCluster): boolean =>
  possibleRepairs(cluster).every(({ verb }) => verb === 'unthrottle') && !hasThrottledResync(cluster);

/** The manager is stopped meanwhile, or it would undo a demotion at once. */
function tryRemedies(cluster: ManagedCluster): void {
  const { manager, world } = cluster;
  if (!isRepaired(cluster) || complaints(cluster).length === 0) return;
  const wasOn = manager.isOn;
  manager.isOn = false;
  for (const remedy of REMEDIES) {
    if (!isRepaired(cluster) || (isHealthy(cluster) && !cluster.nodes.some(({ inFlight }) => inFlight > 0)))
      break;
    world.trace.line(() => `--- the administrator tries ${remedy.name}`);
    remedy(cluster);
    runUntilQuiet(cluster);
  }
  manager.isOn = wasOn;
  nudge(cluster);
  runUntilQuiet(cluster);
}

export function settle(cluster: ManagedCluster, atPacket?: (moment: Moment) => void): void {
  runUntilQuiet(cluster, atPacket);
  // The first request to a disk that hangs may come only now.
  if (nudge(cluster) || hasHangingDisk(cluster)) runUntilQuiet(cluster);
  cluster.availability.settled();
  const whatIsWrong = (): string =>
    isRepaired(cluster) ? complaints(cluster).slice(0, 4).join(', ') : (stalledFailOver(cluster) ?? '');
  for (let round = 0; round < 2 && whatIsWrong() !== ''; round++) {
    nudge(cluster);
    runUntilQuiet(cluster);
  }
  if (cluster.layout.isCareful === true) tryRemedies(cluster);
  if (whatIsWrong() !== '') {
    compareServingDisks(cluster);
    return cluster.report('needs-operator', whatIsWrong());
  }
  if (!isRepaired(cluster)) return;
  compareDisks(cluster, cluster.ledger, (kind, text) => cluster.report(kind, text));
  if (cluster.throttle === undefined) {
    // The repair of bad blocks changes no status. A counter that has leaked is still there afterwards.
    cluster.world.runUntil(() => !hasRequestsUnderWay(cluster), cluster.patience, 50);
    checkSettled(cluster);
  }
  cluster.restores.settled();
  for (const node of cluster.nodes) node.needsFullSync = node.wasAway = false;
}
