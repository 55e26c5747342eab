/** The steps that every history has: faults, their repairs, and commands that leave the roles alone. */
import { type ControlRequest } from '../../contract/requests';
import { DiskState } from '../../contract/states';
import { type Cluster } from '../cluster/cluster';
import { type Node } from '../cluster/node';
import * as requests from '../cluster/requests';
import { Violation } from '../cluster/violation';
import { type StopKind } from '../world/simulated-host';
import { Arguments } from './arguments';
import { watchFor } from './conditions';
import { facts } from './facts';
import { noteMiss } from './misses';
import { printStep, type Step } from './parse-history';
import { type NodeDisk } from '../cluster/node-disk';

/** By verb. False: the step makes no sense at this moment, and is left out. */
export type Steps<C extends Cluster = Cluster> = Readonly<
  Record<string, (args: Arguments<C>) => boolean | void>
>;

/** Makes a table of steps whose first argument is a host. */
export function onHost<C extends Cluster>(
  steps: Record<string, (node: C['nodes'][number], args: Arguments<C>) => boolean | void>,
): Steps<C> {
  return Object.fromEntries(
    Object.entries(steps).map(([verb, step]) => [verb, (args: Arguments<C>) => step(args.host(), args)]),
  );
}

/** Bytes by which all disks grow before a resize. */
const GROWTH = 65536;
const DISK_ERRORS = { reads: 'readError', writes: 'writeError', flushes: 'flushError' } as const;
const ALL_FAIL = { readError: 1, writeError: 1, flushError: 1 };

const ask = (node: Node, request: ControlRequest): boolean | void => node.isIdle && node.ask(request);

/** No data are given up if `target` is overwritten from `source`. */
export const canReplace = (source: Node, target: Node): boolean =>
  !target.isPrimary && !target.layout.diskless && source.seesInSync(target) && target.seesInSync(source);

export const canInvalidate = (node: Node): boolean =>
  node.peers.some((peer) => !peer.layout.diskless && canReplace(peer, node));

/** All disks grow first. */
const resize = (assumeClean: boolean) => (node: Node, args: Arguments) => {
  const bytes = args.number(GROWTH);
  if (bytes > 0) for (const { disk } of args.cluster.nodes) disk.grow(bytes);
  if (assumeClean)
    args.cluster.equalBelow = Math.min(args.cluster.equalBelow, node.exports[0]?.size || Infinity);
  return ask(node, { command: 'resize', minor: 0, assumePeerHasSpace: false, assumeClean });
};

const commands = onHost({
  up: (node) => !node.alive && node.start(),
  connect: (node, args) => {
    const peer = args.host();
    return node.standsAlone(peer) && ask(node, requests.connectRequest(peer));
  },
  disconnect: (node, args) => ask(node, requests.disconnectRequest(args.host())),
  'force-disconnect': (node, args) => ask(node, requests.disconnectRequest(args.host(), true)),
  attach: (node) => node.isIdle && node.engine?.hasDisk === false && !node.layout.diskless && node.attach(),
  detach: (node) => node.diskIsUpToDate && ask(node, requests.detachRequest()),
  'force-detach': (node) => node.diskIsUpToDate && ask(node, requests.detachRequest(true)),
  outdate: (node) => node.diskIsUpToDate && ask(node, requests.deviceRequest('outdate')),
  invalidate: (node) => canInvalidate(node) && ask(node, requests.deviceRequest('invalidate')),
  'invalidate-remote': (node, args) => {
    const peer = args.host();
    const isHarmless = (node.isPrimary && node.diskIsUpToDate) || canReplace(node, peer);
    return isHarmless && ask(node, requests.peerDeviceRequest('invalidate-remote', peer));
  },
  resize: resize(false),
  'resize-clean': resize(true),
  verify: (node, args) => ask(node, requests.peerDeviceRequest('verify', args.host())),
  'pause-sync': (node, args) => ask(node, requests.peerDeviceRequest('pause-sync', args.host())),
  'resume-sync': (node, args) => ask(node, requests.peerDeviceRequest('resume-sync', args.host())),
  'suspend-io': (node) => node.isPrimary && ask(node, requests.deviceRequest('suspend-io')),
  'resume-io': (node) => node.isPrimary && ask(node, requests.deviceRequest('resume-io')),
});

/** With a number: in the middle of whatever it does, at that use of a disk or the network from now. */
const stop = (kind: StopKind) => (node: Node, args: Arguments) => {
  if (!node.alive) return false;
  if (args.isAtEnd) return node.stop(kind);
  const life = node.machine.currentLife;
  noteMiss(args.cluster, args.step, 'the host does not get that far', () => life.isAboutToCrash);
  return node.machine.crashSoon(args.number(), kind);
};

/** `volume N` may follow the host. */
function diskOf(node: Node, args: Arguments): NodeDisk {
  const disk = node.disks[args.takes('volume') ? args.number() : 0];
  if (disk === undefined) noteMiss(args.cluster, args.step, 'there is no such volume');
  return disk ?? node.disk;
}

const ofMachines = onHost({
  kill: stop('process-killed'),
  'power-off': stop('power-lost'),
  freeze: ({ alive, machine }) => alive && machine.currentLife.freeze(),
  thaw: ({ alive, machine }) => alive && machine.currentLife.thaw(),
  hang: (node, args) => void (diskOf(node, args).medium.hanging ??= []),
  fail: (node, args) => {
    const { faults } = diskOf(node, args);
    if (args.isAtEnd) Object.assign(faults, { ...ALL_FAIL, losesCache: false });
    else faults[args.oneOf(DISK_ERRORS)] = args.number(1);
  },
  pull: (node, args) => void Object.assign(diskOf(node, args).faults, { ...ALL_FAIL, losesCache: true }),
  'refuse-writes': (node, args) =>
    void Object.assign(diskOf(node, args).faults, { writeError: 1, losesCache: true }),
  // Without randomness an operation takes half of the longest time.
  'slow-disk': ({ disk }, args) => void (disk.faults.slowest = 2 * args.number()),
  'slow-attach': (node, args) => {
    const takes = args.number();
    node.disk.faults.readDelay = () => (node.diskState === DiskState.Attaching ? takes : 0);
  },
  grow: ({ disk, layout }, args) => !layout.diskless && disk.grow(args.number(GROWTH)),
  mend: ({ disk }) => disk.mend(),
  'slow-votes': ({ machine }, args) => void (machine.votes.delay = args.number()),
  'fail-votes': ({ machine }) => void (machine.votes.fails = true),
  'mend-votes': ({ machine }) => void (machine.votes.fails = false),
  'slow-helpers': ({ machine }, args) => {
    const takes = args.number();
    machine.helperScript = () => ({ exitCode: 0, takes });
  },
});

const ofLinks = onHost({
  hold: (node, args) => args.cluster.world.network.blackhole(node.address, args.host().address),
  unplug: (node, args) => args.cluster.unplug(node, args.host()),
  reset: (node, args) => args.cluster.world.network.resetStreams(node.address, args.host().address),
  'half-reset': (node, args) => args.cluster.world.network.resetOneEnd(node.address, args.host().address),
  jitter: (node, args) => void (node.linkTo(args.host()).jitter = args.number()),
  lossy: (node, args) => void (node.linkTo(args.host()).loss = args.number()),
  cut: (node, args) => {
    const peer = args.host();
    args.cluster.unplug(node, peer);
    args.cluster.world.network.resetStreams(node.address, peer.address);
  },
  isolate: (node, args) => {
    const group = [node];
    while (!args.isAtEnd) group.push(args.host());
    for (const one of group)
      for (const two of args.cluster.nodes) if (!group.includes(two)) args.cluster.unplug(one, two);
  },
  // The data stream stands still for a while, as after lost packets or behind a full buffer.
  stall: (node, args) => {
    const { lag } = node.linkTo(args.host());
    const [before, milliseconds] = [Math.min(lag.data, 250), args.number()];
    lag.data = milliseconds;
    args.cluster.world.later(milliseconds, () => void (lag.data = before));
  },
  // Bytes per millisecond, and the latency.
  narrow: (node, args) =>
    void Object.assign(node.linkTo(args.host()), { rate: args.number(), latency: args.number() }),
  lag: (node, args) => {
    const { lag } = node.linkTo(args.host());
    const milliseconds = args.number();
    if (args.isAtEnd) lag.data = lag.control = milliseconds;
    else lag[args.oneOf({ data: 'data', control: 'control' } as const)] = milliseconds;
  },
});

export const commonSteps = {
  ...commands,
  ...ofMachines,
  ...ofLinks,
  wait: () => undefined,
  'grow-all': ({ cluster }) => cluster.nodes.forEach(({ disk }) => disk.grow(GROWTH)),
  heal: (args) => {
    const { cluster } = args;
    const nodes = args.isAtEnd ? cluster.nodes : [args.host(), args.host()];
    for (const one of nodes) for (const two of nodes) if (one !== two) cluster.heal(one, two);
  },
  expect: (args) => {
    const node = args.host();
    const found = args.oneOf(facts)(node, args);
    if (found !== args.word()) throw new Violation(`expected ${args.step.words.join(' ')}, found ${found}`);
  },
  reaches: (args) => {
    const watch = watchFor(args.cluster, args.step, args.rest());
    noteMiss(args.cluster, args.step, 'it never comes to that', () => !watch.isMet);
  },
} satisfies Steps;

/** Does the step, and lets no time pass. False: it was left out. */
export function perform<C extends Cluster>(cluster: C, steps: Steps<C>, step: Step): boolean {
  const { trace } = cluster.world;
  const args = new Arguments(cluster, step);
  trace.line(() => `--- ${printStep(step)}`);
  const isDone = args.oneOf(steps, step.verb)(args) !== false;
  if (!isDone) {
    trace.line(() => '--- left out: not possible now');
    noteMiss(cluster, step, 'it is not possible at that moment');
  } else if (!args.isAtEnd) noteMiss(cluster, step, `'${args.rest()}' means nothing there`);
  return isDone;
}
