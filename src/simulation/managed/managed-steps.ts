/** The steps that need to know of the application, or of what the operator has done so far. */
import { type ControlRequest } from '../../contract/requests';
import { checkVotes } from '../checker/rival-quorums';
import { OPTION_GROUPS, type OptionGroup, optionValue } from '../cluster/option-groups';
import { isDone } from '../cluster/node';
import {
  connectRequest,
  detachRequest,
  deviceRequest,
  disconnectRequest,
  downRequest,
  peerDeviceRequest,
  resourceOptionsRequest,
  toPeer,
} from '../cluster/requests';
import { Violation } from '../cluster/violation';
import { type Arguments, BadStep } from '../history/arguments';
import { noteMiss } from '../history/misses';
import { commonSteps, onHost, type Steps } from '../history/steps';
import { canBeAdded, canReplaceDisk } from './choices';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { crash, reload } from './restart';
import { memberSteps } from './member-steps';
import { migrationSteps } from './migration-steps';
import { restoreSteps } from './restores';
import { mishapSteps } from './disk-mishaps';

/** The application is stopped first. What a refusal leaves half done is adjusted. */
function down(node: ManagedNode): void {
  const leave = (): void =>
    node.ask(downRequest, (reply) => (isDone(reply) ? node.stop('process-killed') : node.adjust()));
  node.cluster.availability.release(node);
  if (node.isPrimary || node.application.isOpen) node.cluster.manager.demote(node, leave);
  else leave();
}

/** After an edit of drbd.conf that changes an option of each kind, and nothing that matters after a fault. */
function adjust(node: ManagedNode): void {
  const setDefaults = false;
  const ofDisk = { command: 'disk-options', minor: 0, options: { 'al-extents': 127 }, setDefaults } as const;
  const ofPeers = node.peers.map(toPeer).flatMap((peer): ControlRequest[] => [
    { command: 'net-options', ...peer, options: { 'max-buffers': 4096 }, setDefaults },
    { command: 'peer-device-options', ...peer, volume: 0, options: { 'c-max-rate': 200_000 }, setDefaults },
  ]);
  const ofResource = resourceOptionsRequest({ 'peer-ack-delay': 50 });
  node.runAll([ofResource, ...(node.engine?.hasDisk ? [ofDisk] : []), ...ofPeers], () => node.adjust());
}

/** `set a NAME VALUE`: on this node alone, and until it restarts. */
function set(node: ManagedNode, args: Arguments<ManagedCluster>): boolean | void {
  const [name, text] = [args.word(), args.word()];
  const group = OPTION_GROUPS.find((one) => optionValue(one, name, text) !== undefined);
  if (group === undefined) throw new BadStep(args.step, 'an option of drbd.conf, and its value');
  const change = { options: { [name]: optionValue(group, name, text) }, setDefaults: false };
  const peers = node.peers.map(toPeer);
  const requests: Record<OptionGroup, ControlRequest[]> = {
    resource: [resourceOptionsRequest(change.options)],
    disk: [{ command: 'disk-options', minor: 0, ...change }],
    net: peers.map((peer) => ({ command: 'net-options', ...peer, ...change })),
    peerDevice: peers.map((peer) => ({ command: 'peer-device-options', ...peer, volume: 0, ...change })),
  };
  return node.isIdle && node.runAll(node.forAllVolumes(requests[group]));
}

/** The others forget it only when it has left. */
function remove(node: ManagedNode): void {
  node.ask(downRequest, (reply) => {
    if (!isDone(reply)) return node.adjust();
    for (const peer of node.peers.filter(({ alive }) => alive))
      peer.later(0, () =>
        peer.run([
          { command: 'del-peer', ...toPeer(node), force: false },
          { command: 'forget-peer', ...toPeer(node) },
        ]),
      );
    node.absence = 'removed';
    node.stop('process-killed');
  });
}

/** A new machine, with an empty disk. */
function add(node: ManagedNode): void {
  node.stop('process-killed');
  for (const disk of node.disks) disk.replace();
  node.machine.votes.clear();
  [node.absence, node.needsFullSync] = [undefined, true];
  for (const peer of node.peers.filter(({ alive }) => alive)) peer.adjust();
  node.start();
}

/** As the manual has it: detach, a new disk with `create-md`, attach. */
function replace(node: ManagedNode): void {
  const attachNew = (): void => {
    if (node.machine.holdsOpen(node.disk.path)) return;
    // The other copy may have gone while the detach waited.
    if (!canReplaceDisk(node)) return node.attach();
    node.disk.replace();
    node.needsFullSync = true;
    node.attach();
  };
  if (node.engine?.hasDisk) node.ask(detachRequest(), () => node.later(1, attachNew));
  else attachNew();
}

/** A node that is busy, frozen or restarting gets these requests later. */
function askWhenIdle(node: ManagedNode, requests: () => ControlRequest[]): void {
  if (node.canCrash) node.runAll(node.forAllVolumes(requests()));
  else node.cluster.world.later(500, () => askWhenIdle(node, requests));
}

type Undo = keyof ManagedNode['toUndo'];
type RequestFor = (peer: ManagedNode) => ControlRequest;

const askUntil =
  (undo: Undo, request: RequestFor) => (node: ManagedNode, args: Arguments<ManagedCluster>) => {
    const peer = args.host();
    // drbdd takes commands while it resumes.
    if (!node.canCrash) return false;
    node.toUndo[undo].add(peer);
    return node.ask(request(peer));
  };

const undoBy = (undo: Undo, request: RequestFor) => (node: ManagedNode, args: Arguments<ManagedCluster>) => {
  const peer = args.host();
  node.toUndo[undo].delete(peer);
  askWhenIdle(node, () => [request(peer)]);
};

function setThrottle(cluster: ManagedCluster, rate?: number): void {
  cluster.throttle = rate;
  for (const node of cluster.nodes) askWhenIdle(node, () => node.peers.map((peer) => node.rateRequest(peer)));
}

const ifIdle = (operation: (node: ManagedNode) => void) => (node: ManagedNode) =>
  node.isIdle && operation(node);

export const managedSteps: Steps<ManagedCluster> = {
  ...commonSteps,
  ...memberSteps,
  ...migrationSteps,
  ...restoreSteps,
  ...mishapSteps,
  ...onHost<ManagedCluster>({
    reload: ifIdle(reload),
    crash,
    disconnect: askUntil('connect', disconnectRequest),
    'force-disconnect': askUntil('connect', (peer) => disconnectRequest(peer, true)),
    connect: undoBy('connect', connectRequest),
    'pause-sync': askUntil('resume-sync', (peer) => peerDeviceRequest('pause-sync', peer)),
    'resume-sync': undoBy('resume-sync', (peer) => peerDeviceRequest('resume-sync', peer)),
    'suspend-io': (node) => {
      if (!node.isPrimary || !node.isIdle) return false;
      node.awaitsResumeIo = true;
      return node.ask(deviceRequest('suspend-io'));
    },
    'resume-io': (node) => {
      node.awaitsResumeIo = false;
      askWhenIdle(node, () => [deviceRequest('resume-io')]);
    },
    'del-peer': (node, args) =>
      node.canCrash && node.ask({ command: 'del-peer', ...toPeer(args.host()), force: false }),
    'drop-peer': (node, args) => {
      const peer = args.host();
      if (!node.isIdle) return false;
      node.awaitsAdjust = true;
      return node.ask({ command: 'del-peer', ...toPeer(peer), force: false });
    },
    'forget-peer': (node, args) =>
      node.isIdle && node.ask({ command: 'forget-peer', ...toPeer(args.host()) }),
    down: ifIdle(down),
    adjust: ifIdle(adjust),
    set,
    remove: ifIdle(remove),
    replace: (node) => node.isIdle && canReplaceDisk(node) && replace(node),
    add: (node) => canBeAdded(node) && add(node),
    detach: ifIdle((node) => {
      node.absence = 'detached';
      node.ask(detachRequest());
    }),
    attach: (node) => {
      if (node.absence === 'detached') node.absence = undefined;
      node.attachSoon();
    },
    mend: (node) => {
      for (const disk of node.disks) disk.mend();
      if (node.cluster.layout.isByHand !== true) node.attachSoon();
    },
  }),
  // Ends when a write has completed and is not durable yet.
  write: ({ cluster, step }) => {
    const { world, nodes, patience } = cluster;
    const isWritten = (): boolean => nodes.some(({ application }) => application.hasUnflushed);
    cluster.work();
    const end = world.now() + patience;
    while (!isWritten() && world.step(end));
    if (!isWritten()) noteMiss(cluster, step, 'no write completes');
  },
  throttle: (args) => setThrottle(args.cluster, args.number()),
  unthrottle: ({ cluster }) => setThrottle(cluster),
  idle: ({ cluster }) => void (cluster.isIdle = true),
  busy: ({ cluster }) => void (cluster.isIdle = false),
  'stop-service': ({ cluster }) => cluster.manager.setStopped(true),
  'start-service': ({ cluster }) => cluster.manager.setStopped(false),
  // Waits for longer than `ping-int` and `connect-int`.
  'check-votes': ({ cluster }) => {
    cluster.world.run(15_000);
    checkVotes(cluster);
  },
  'expect-no-errors': ({ cluster: { failedRequests } }) => {
    if (failedRequests > 0) throw new Violation(`expected no I/O error, found ${failedRequests}`);
  },
  'break-fencing': (args) => void (args.cluster.fenceAgent.brokenAnswer = args.number()),
  'slow-fencing': (args) => void (args.cluster.fenceAgent.takes = args.number()),
  'mend-fencing': ({ cluster }) => void (cluster.fenceAgent.brokenAnswer = undefined),
};
