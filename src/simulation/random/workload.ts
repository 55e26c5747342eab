/**
 * The steps of a random run. Most are drawn as a line of a history; a choice that makes no sense at the moment is drawn
 * again. The operator is careful (change-roles.ts).
 */
import { type ControlRequest } from '../../contract/requests';
import { DiskState } from '../../contract/states';
import { demote, promotable, promote } from '../careful/change-roles';
import { type CheckedCluster } from '../checker/checked-cluster';
import { type CheckedNode } from '../checker/checked-node';
import { checkedSteps } from '../careful/checked-steps';
import { resourceOptionsRequest, toPeer } from '../cluster/requests';
import { canReplace, perform } from '../history/steps';
import { sectorBytes, sectorsPerBlock as block } from '../checker/tagged-sectors';
import { type RandomStream } from '../world/random-stream';
import { randomNoQuorum, type Workload } from './random-settings';
import { UnheardResyncEnds } from './unheard-resync-end';

/** The name of what was done; undefined or false: nothing. */
type Outcome = string | undefined | false;
type Choice = (draw: Draw) => Outcome;
type Choices = readonly (readonly [weight: number, choice: Choice])[];

/** The random choices of one step: to leave out a step does not change the others. */
class Draw {
  constructor(
    readonly cluster: CheckedCluster,
    readonly random: RandomStream,
  ) {}

  step(verb: string, ...words: readonly (CheckedNode | string | number)[]): Outcome {
    const texts = words.map((word) => (typeof word === 'object' ? word.letter : String(word)));
    return perform(this.cluster, checkedSteps, { verb, words: texts, pause: 0 }) && verb;
  }
}

/** A choice for the node that `pick` finds, if it finds one. */
const onNode =
  (pick: (draw: Draw) => CheckedNode | undefined) =>
  (choice: (node: CheckedNode, draw: Draw) => Outcome): Choice =>
  (draw) => {
    const node = pick(draw);
    return node && choice(node, draw);
  };

const among = (candidates: (cluster: CheckedCluster) => readonly CheckedNode[]) =>
  onNode(({ cluster, random }) => {
    const nodes = candidates(cluster);
    return nodes.length === 0 ? undefined : random.pick(nodes);
  });

const onAny = among(({ nodes }) => nodes);
const onIdle = among(({ nodes }) => nodes.filter((node) => node.isIdle && !node.changingRole));
const onPair = (choice: (node: CheckedNode, peer: CheckedNode, draw: Draw) => Outcome, on = onAny): Choice =>
  on((node, draw) => choice(node, draw.random.pick(node.peers), draw));
const plain = (verb: string, on = onIdle): Choice => on((node, draw) => draw.step(verb, node));
const paired = (verb: string, on = onAny): Choice =>
  onPair((node, peer, draw) => draw.step(verb, node, peer), on);

/** Without quorum only one application has the device open. */
const onUser = onNode(({ cluster, random }) => {
  const open = cluster.aliveNodes.filter(({ application }) => application.isOpen);
  return cluster.usesQuorum && open.length > 0 ? random.pick(open) : open[0];
});

const write = onUser(({ application, exports }, { cluster: { settings }, random }) => {
  const dataSectors = settings.grows ? (exports[0]?.size ?? 0) / sectorBytes : settings.dataSectors;
  let first = random.pick(settings.hotSectors);
  let sectors = block * (random.chance(0.8) ? 1 : random.between(1, 16));
  if (random.chance(0.2)) [first, sectors] = [first + random.below(block), random.between(1, 2 * block)];
  if (settings.grows && random.chance(0.2)) first = random.below(Math.floor(dataSectors / block)) * block;
  const kind = random.pick(['write', 'write', 'write', 'write', 'write-fua', 'discard'] as const);
  return (
    application.inFlight <= 64 &&
    application.write(first, Math.min(sectors, dataSectors - first), kind) &&
    kind
  );
});

const burst = onUser((_, draw) => {
  for (let left = draw.random.between(2, 12); left > 0; left--) write(draw);
  return 'burst of writes';
});

const read = onUser(({ application }, { cluster: { settings }, random }) => {
  const first = random.pick(settings.hotSectors);
  application.read(first, Math.min(random.between(1, 4 * block), settings.dataSectors - first));
  return 'read';
});

const primary = among(promotable)((node, { cluster: { settings }, random }) => {
  const [device] = node.exports;
  if (device === undefined) return undefined;
  const opens = settings.reopens || (settings.resource['auto-promote'] === true && random.chance(0.5));
  if (opens) node.application.open(device);
  else promote(node);
  return opens ? 'open for writing' : 'primary';
});

const secondary = onUser((node) => !node.changingRole && (demote(node), 'secondary'));

/** The next user comes while the demotion for the last one's sake may be under way. */
const reopen = onUser((node, { cluster, random }) => {
  const [device] = node.exports;
  if (device === undefined || node.changingRole) return undefined;
  node.changingRole = true;
  // Closing looks every 5 ms whether all is written; a change of the role takes less than one.
  const pause = (random.chance(0.5) ? 0 : 5) + random.fraction();
  node.application.close(() =>
    cluster.world.later(pause, () => {
      if (node.exports[0] !== device) return;
      node.changingRole = false;
      if (!node.isPrimary && !promotable(cluster).includes(node)) return;
      // Nobody attaches an older disk while the user waits for the device.
      node.changingRole = true;
      node.application.open(device, () => (node.changingRole = false));
    }),
  );
  return 'reopen';
});

const stop =
  (isSudden: boolean): Choice =>
  (draw) => {
    const { cluster, random } = draw;
    if (cluster.aliveNodes.length === 0) return undefined;
    const verb = random.chance(0.7) ? 'power-off' : 'kill';
    return draw.step(verb, random.pick(cluster.aliveNodes), ...(isSudden ? [] : [random.between(1, 40)]));
  };

const onStopped = among(({ nodes }) => nodes.filter(({ alive }) => !alive));
const up = plain('up', onStopped);

const heal = onPair((node, peer, { cluster }) => {
  if (![node.linkTo(peer), peer.linkTo(node)].some((link) => link.blackholed || link.loss > 0))
    return undefined;
  node.linkTo(peer).jitter = 0.3;
  cluster.heal(node, peer);
  peer.linkTo(node).jitter = 0.3;
  cluster.heal(peer, node);
  return 'heal';
});

const slowLink = onPair((node, peer, { random }) => {
  Object.assign(node.linkTo(peer), { jitter: random.between(5, 100), loss: random.pick([0, 0.02, 0.1]) });
  return 'slow link';
});

const narrowLink = onPair((node, peer, { random }) => {
  Object.assign(node.linkTo(peer), {
    rate: random.pick([250, 2500, Infinity]),
    latency: random.pick([0.1, 10, 50]),
  });
  return 'narrow link';
});

/** What may be changed at any time. */
const changeOptions = onIdle((node, { random }) => {
  const net = {
    'max-epoch-size': random.pick([1, 4, 2048]),
    'ping-int': random.between(1, 10),
    'max-buffers': random.pick([32, 2048]),
    'use-rle': random.chance(0.5),
  };
  const disk = { 'read-balancing': random.pick(['prefer-local', 'round-robin', 'least-pending'] as const) };
  const rates = { 'resync-rate': random.pick([100, 20000]), 'c-plan-ahead': random.pick([0, 20]) };
  const peer = { ...toPeer(random.pick(node.peers)), setDefaults: false };
  const request = random.pick<ControlRequest>([
    { command: 'net-options', ...peer, options: net },
    { command: 'disk-options', minor: 0, options: disk, setDefaults: false },
    { command: 'peer-device-options', ...peer, volume: 0, options: rates },
  ]);
  node.ask(request);
  return request.command;
});

/** Other rules of quorum, of which none lets two partitions write. */
const changeQuorum = onIdle((node, { random }) => {
  const options = random.chance(0.5)
    ? randomNoQuorum(random)
    : { quorum: random.pick(['majority', 'all'] as const) };
  node.ask(resourceOptionsRequest(options));
  return 'resource-options';
});

const BASIC: Choices = [
  [40, write],
  [10, burst],
  [10, read],
  [6, plain('flush', onUser)],
  [8, primary],
  [2, secondary],
  [2, stop(true)],
  [2, stop(false)],
  [8, up],
  [2, onPair((node, peer, draw) => draw.step(draw.random.chance(0.3) ? 'hold' : 'unplug', node, peer))],
  [4, heal],
  [2, paired('reset')],
  [1, slowLink],
  [1, paired('disconnect')],
  [3, paired('connect')],
  [1, plain('down', onAny)],
];

const onBrokenDisk = among(({ nodes }) =>
  nodes.filter(
    ({ disk: { faults } }) =>
      faults.readError + faults.writeError + faults.flushError > 0 || faults.slowest > 1,
  ),
);

const detach = onIdle(
  (node, draw) => node.diskIsUpToDate && draw.step(draw.random.chance(0.2) ? 'force-detach' : 'detach', node),
);

const failDisk = onIdle((node, draw) => {
  const what = draw.random.pick(['reads', 'writes', 'flushes']);
  return draw.step('fail', node, what, draw.random.pick([0.02, 0.3, 1]));
});

const RARE: Choices = [
  [1, detach],
  [4, plain('attach')],
  [0.5, plain('invalidate')],
  [1, onPair((node, peer, draw) => node.seesInSync(peer) && draw.step('verify', node, peer), onIdle)],
  [0.5, paired('pause-sync', onIdle)],
  [1.5, paired('resume-sync', onIdle)],
  [0.5, plain('suspend-io')],
  [2, plain('resume-io')],
  [0.5, failDisk],
  [2, plain('mend', onBrokenDisk)],
  [0.5, onIdle((node, draw) => draw.step('slow-disk', node, draw.random.pick([2.5, 25])))],
];

const invalidatePeer = onIdle((node, draw) => {
  const target = node.peers.find((peer) => canReplace(node, peer));
  return target && draw.step('invalidate-remote', node, target);
});

const WIDER: Choices = [
  [1, changeOptions],
  [0.5, invalidatePeer],
];

const growth = (random: RandomStream): number => random.between(1, 64) * 4096;

const resize = onIdle((node, draw) => {
  if (node.diskState <= DiskState.Failed) return false;
  return draw.step('resize', node, draw.random.chance(0.6) ? growth(draw.random) : 0);
});

const GROWING: Choices = [
  [2, resize],
  [1, onAny((node, draw) => !node.layout.diskless && draw.step('grow', node, growth(draw.random)))],
];

/** What is lost comes back soon: only a connected peer can be left behind. */
const SLOW: Choices = [
  [4, narrowLink],
  [20, burst],
  [16, up],
  [12, heal],
  [9, paired('connect')],
  // About as long as a node stays Ahead: the next step meets the start of its resync.
  [8, onUser((_, { cluster, random }) => (cluster.letPass(random.between(900, 2200)), 'idle'))],
];

/** What is lost comes back soon: without quorum nothing is written. */
const QUORUM: Choices = [
  [1, changeQuorum],
  [24, up],
  [16, heal],
  [9, paired('connect')],
  [20, write],
  [5, burst],
];

const CHOICES: Readonly<Record<Exclude<Workload, 'fenced'>, Choices>> = {
  basic: BASIC,
  large: BASIC,
  full: [...BASIC, ...RARE],
  wide: [...BASIC, ...RARE, ...WIDER],
  grow: [...BASIC, ...RARE, ...GROWING, ...WIDER],
  slow: [...BASIC, ...RARE, ...SLOW, ...WIDER],
  reopen: [...BASIC, ...RARE, [8, reopen], ...WIDER],
  quorum: [...BASIC, ...RARE, ...WIDER, ...QUORUM],
  copies: [...BASIC, ...RARE, ...WIDER, ...QUORUM],
};

export function drawn<T>(
  choices: readonly (readonly [weight: number, choice: T])[],
  random: RandomStream,
): T | undefined {
  let at = random.fraction() * choices.reduce((sum, [weight]) => sum + weight, 0);
  return choices.find(([weight]) => (at -= weight) < 0)?.[1];
}

/** Milliseconds: mostly so few that the last step is still under way. */
export function pauseAfterStep(random: RandomStream): number {
  const kind = random.fraction();
  return random.fraction() * (kind < 0.7 ? 2 : kind < 0.9 ? 30 : kind < 0.985 ? 1000 : 15000);
}

/** Returns what does the step with a number, and lets some time pass. */
export function randomSteps(
  cluster: CheckedCluster,
  seeded: RandomStream,
  workload: keyof typeof CHOICES,
): (number: number) => void {
  const unheard = new UnheardResyncEnds(cluster, seeded.split('late news'));
  return (number) => {
    const draw = new Draw(cluster, seeded.split(`step ${number}`));
    unheard.enabled = true;
    let name: Outcome;
    for (let tries = 0; tries < 20 && !name; tries++) name = drawn(CHOICES[workload], draw.random)?.(draw);
    cluster.histogram.count(`step: ${name || 'none'}`);
    cluster.world.trace.line(() => `--- step ${number}: ${name || 'none'}`);
    cluster.letPass(pauseAfterStep(draw.random));
    unheard.enabled = false;
  };
}
