/** What can happen to a managed cluster next: faults, operations, and the repairs that end either. */
import { DiskState } from '../../contract/states';
import { type Step } from '../history/parse-history';
import { canInvalidate } from '../history/steps';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';

const FAULTS = ['kill', 'power-off', 'fail', 'pull', 'unplug', 'isolate', 'break-fencing'].concat(
  'refuse-writes',
  'hang',
  'freeze',
  'hold',
  'cut',
  'reset',
  'half-reset',
  'fail-votes',
);
const REPAIRS = ['mend-fencing', 'heal', 'mend', 'up', 'attach', 'add', 'thaw', 'busy'].concat(
  'start-service',
  'unthrottle',
  'connect',
  'resume-sync',
  'resume-io',
  'mend-votes',
  'readjust',
  'end-migration',
  'apply',
);

export const isFault = ({ verb }: Step): boolean => FAULTS.includes(verb);
export const isRepair = ({ verb }: Step): boolean => REPAIRS.includes(verb);

export const stepOf = (verb: string, ...nodes: readonly ManagedNode[]): Step => ({
  verb,
  words: nodes.map(({ letter }) => letter),
  pause: 'settle',
});

const stepsFor = (
  verb: string,
  nodes: readonly ManagedNode[],
  test: (node: ManagedNode) => boolean = () => true,
): Step[] => nodes.filter(test).map((node) => stepOf(verb, node));

/** As `udrbd apply` has it, all members are there: the vote of a blank disk would give quorum to one that is behind. */
export const canBeAdded = ({ absence, cluster }: ManagedNode): boolean =>
  absence === 'removed' &&
  cluster.files.wanted === undefined &&
  cluster.nodes.every(
    (node) =>
      node.pending === 0 &&
      !node.machine.isFrozen &&
      node.peers.every((peer) => peer.alive && node.isEstablished(peer) && !cluster.isCut(node, peer)),
  );

/** The operator sees an UpToDate peer, and is right: the promise excludes the destruction of the last disk with a write. */
export const canReplaceDisk = (node: ManagedNode): boolean =>
  !node.layout.diskless &&
  node.peers.some(
    (peer) =>
      node.seesUpToDate(peer) &&
      peer.diskIsUpToDate &&
      !peer.hasBadDisk &&
      !node.cluster.isCut(node, peer) &&
      !peer.machine.isFrozen &&
      (node.cluster.layout.isCareful !== true || node.cluster.ledger.lacksOn(peer).length === 0),
  );

/** With `linkByLink` each link comes back in a step of its own. */
export function possibleRepairs(cluster: ManagedCluster, linkByLink = true): Step[] {
  const { nodes, fenceAgent } = cluster;
  const cut = cluster.links.filter((link) => cluster.isCut(...link));
  return [
    ...(fenceAgent.brokenAnswer === undefined ? [] : [stepOf('mend-fencing')]),
    ...(linkByLink || cut.length < 2 ? cut.map((link) => stepOf('heal', ...link)) : [stepOf('heal')]),
    ...stepsFor('thaw', nodes, ({ machine }) => machine.isFrozen),
    ...stepsFor('mend', nodes, ({ hasBadDisk }) => hasBadDisk),
    ...stepsFor('up', nodes, ({ alive, absence }) => !alive && absence !== 'removed'),
    ...stepsFor('attach', nodes, ({ absence }) => absence === 'detached'),
    ...nodes.flatMap((node) =>
      Object.entries(node.toUndo).flatMap(([verb, peers]) =>
        [...peers].map((peer) => stepOf(verb, node, peer)),
      ),
    ),
    ...stepsFor('resume-io', nodes, ({ awaitsResumeIo }) => awaitsResumeIo),
    ...stepsFor('add', nodes, canBeAdded),
    ...stepsFor('mend-votes', nodes, ({ machine }) => machine.votes.fails),
    ...stepsFor('readjust', nodes, ({ awaitsAdjust }) => awaitsAdjust),
    ...stepsFor('end-migration', nodes, ({ isStandby }) => isStandby),
    ...(cluster.manager.isStopped ? [stepOf('start-service')] : []),
    ...(cluster.isIdle ? [stepOf('busy')] : []),
    ...(cluster.throttle === undefined ? [] : [stepOf('unthrottle')]),
    ...stepsFor('apply', cluster.files.stale),
  ];
}

export function possibleFaults(cluster: ManagedCluster): Step[] {
  const alive = cluster.aliveNodes;
  const hasSeveralLinks = (node: ManagedNode): boolean =>
    node.peers.filter((peer) => !cluster.isCut(node, peer)).length > 1;
  return [
    ...stepsFor('power-off', alive),
    ...stepsFor('kill', alive),
    ...cluster.links.filter((link) => !cluster.isCut(...link)).map((link) => stepOf('unplug', ...link)),
    ...stepsFor('isolate', alive, hasSeveralLinks),
    ...stepsFor('fail', alive, ({ layout, disk }) => !layout.diskless && !disk.fails),
  ];
}

/** The operator looks at the status first: no command gives up the last good copy, and nodes leave only a healthy cluster. */
export function possibleOperations(cluster: ManagedCluster): Step[] {
  const idle = cluster.nodes.filter((node) => node.isIdle && node.absence === undefined);
  const isHealthy = idle.length === cluster.nodes.length && cluster.isInSync;
  const canLeave = (node: ManagedNode): boolean =>
    cluster.files.wanted === undefined &&
    isHealthy &&
    !node.isPrimary &&
    node.peers.filter(({ layout }) => !layout.diskless).length > 1;
  const canDetach = (node: ManagedNode): boolean =>
    node.diskIsUpToDate && node.peers.some((peer) => node.seesUpToDate(peer));
  const verifiable = cluster.links.filter(
    ([one, two]) => idle.includes(one) && one.diskIsUpToDate && one.seesUpToDate(two),
  );
  return [
    ...['reload', 'crash', 'down', 'adjust'].flatMap((verb) => stepsFor(verb, idle)),
    ...stepsFor('detach', idle, canDetach),
    ...stepsFor('invalidate', idle, canInvalidate),
    ...verifiable.map((link) => stepOf('verify', ...link)),
    ...['resize', 'resize-clean'].flatMap((verb) =>
      stepsFor(verb, idle, ({ diskState }) => diskState > DiskState.Failed).slice(0, 1),
    ),
    ...stepsFor('remove', idle, canLeave),
  ];
}
