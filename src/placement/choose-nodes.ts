/** Where a resource can go, and whether a node can be spared. Pure. */
import { isConnected } from '../diagnosis/finding';
import { nodeIdOf } from '../diagnosis/host-state';
import {
  type ClusterAnswers,
  isUpToDate,
  layoutOf,
  primariesOf,
  unaskedPrimaries,
  wantedBy,
  wantsDisk,
} from '../health/answers';
import { type NodeState } from '../health/duties';
import { servicesTarget } from '../health/systemd-names';

export interface Move {
  readonly answers: ClusterAnswers;
  readonly to: string;
}

/** Also one that was set up by hand. */
export function managerOf(answers: ClusterAnswers): 'pacemaker' | 'reactor' | undefined {
  const { name, hosts } = answers;
  const noted = wantedBy(answers)?.manager;
  if (noted === 'pacemaker' || hosts.some(({ pacemaker }) => pacemaker !== undefined)) return 'pacemaker';
  const isStarted = hosts.some(({ duties }) => duties?.units?.[servicesTarget(name)]?.active === 'active');
  return noted === 'reactor' || isStarted ? 'reactor' : undefined;
}

const areConnected = (one: NodeState, other: NodeState): boolean =>
  one.resource?.connections.some((peer) => peer.peerNodeId === nodeIdOf(other) && isConnected(peer)) === true;

function whyNotFrom(answers: ClusterAnswers): string | undefined {
  const [primaries, [unasked]] = [primariesOf(answers), unaskedPrimaries(answers)];
  if (unasked !== undefined) return `${unasked} is Primary, and does not answer`;
  if (primaries.length > 1) return 'it has more than one Primary';
  const hold = answers.hosts.find(({ pacemaker }) => pacemaker?.servicesStopped)?.pacemaker?.servicesStopped;
  if (hold !== undefined) return `${hold.reason}. To end that: ${hold.command}`;
  const info = primaries[0]?.resource?.info;
  if (info?.suspUser || info?.suspQuorum || info?.suspNoData || info?.suspFencing)
    return 'its I/O is suspended';
  const [silent] = answers.silent;
  const usesQuorum = answers.hosts.some(
    ({ resource }) => resource !== undefined && resource.options.quorum !== 'off',
  );
  return primaries.length === 0 && silent !== undefined && !usesQuorum
    ? `${silent.host} does not answer, and may be using it`
    : undefined;
}

/** Undefined if it can move there. */
export function whyNotTo(answers: ClusterAnswers, node: string): string | undefined {
  const [primary] = primariesOf(answers);
  const state = answers.hosts.find(({ host }) => host === node);
  const problem = answers.silent.find(({ host }) => host === node)?.problem;
  if (state === undefined)
    return problem === undefined
      ? `${node} is not one of its nodes`
      : `${node} could not be asked: ${problem}`;
  if (state.duties?.isDrained === true) return `${node} is drained; 'udrbd undrain ${node}' ends that`;
  if (state.resource === undefined) return `it is not up on ${node}`;
  if (state.duties === undefined && wantedBy(answers) !== undefined)
    return `${node} lacks its configuration, or runs an earlier release of udrbd`;
  if (!wantsDisk(state)) return `${node} has no disk`;
  if (!isUpToDate(state)) return `the disk of ${node} is not UpToDate`;
  if (state.resource.devices.some(({ info }) => !info.hasQuorum)) return `${node} has no quorum`;
  if (primary !== undefined && primary !== state && !areConnected(primary, state))
    return `${node} is not connected to ${primary.host}`;
  const units = managerOf(answers) === 'reactor' ? state.duties?.units : undefined;
  if (units !== undefined && units['drbd-reactor.service']?.active !== 'active')
    return `drbd-reactor does not run on ${node}`;
  return whyNotFrom(answers);
}

/** Undefined if the resource goes on without that node. A node that is drained may be switched off at any moment, too. */
export function whyNeeded(answers: ClusterAnswers, node: string): string | undefined {
  const { hosts } = answers;
  const running = hosts.find(({ resource }) => resource !== undefined)?.resource;
  if (hosts.find(({ host }) => host === node)?.resource === undefined || running === undefined)
    return undefined;
  const others = hosts.filter(
    ({ host, resource, duties }) => host !== node && resource !== undefined && duties?.isDrained !== true,
  );
  const anchor = primariesOf(answers).find((one) => others.includes(one)) ?? others.find(isUpToDate);
  const staying = others.filter(
    (one) => anchor !== undefined && (one === anchor || areConnected(anchor, one)),
  );
  const good = staying.filter(isUpToDate).length;
  if (good === 0) return 'no other node has an UpToDate disk';
  const own = hosts.find(({ host }) => host === node);
  const mayWrite =
    own !== undefined && isUpToDate(own) && own.resource?.devices.every(({ info }) => info.hasQuorum);
  if (mayWrite === true && anchor !== undefined && !areConnected(anchor, own))
    return `${node} and ${anchor.host} are not connected, and each may have data that the other lacks`;
  const areVotersPending = staying.some(({ facts }) =>
    facts?.volumes.some(({ pendingVoters = [] }) => pendingVoters.length > 0),
  );
  if (areVotersPending)
    return "a node that was added or removed does not count for quorum as configured yet: 'drbdadm why' says what is missing";
  const { disks, diskless } = layoutOf(answers);
  const { quorum, 'quorum-minimum-redundancy': redundancy } = running.options;
  const needed = (option: string | number = 'off'): number =>
    option === 'off'
      ? 0
      : option === 'all'
        ? disks
        : option === 'majority'
          ? Math.floor(disks / 2) + 1
          : Number(option);
  const hasTiebreaker = 2 * staying.filter((one) => !wantsDisk(one)).length > diskless && 2 * good === disks;
  if (good < needed(quorum) && !(hasTiebreaker && good === needed(quorum) - 1))
    return `the other nodes would have no quorum: ${good} of ${disks} disks would be UpToDate and connected`;
  return quorum !== 'off' && good < needed(redundancy)
    ? `quorum-minimum-redundancy wants ${needed(redundancy)} UpToDate disks, and ${good} would be left`
    : undefined;
}

/** How many resources each node is Primary of, while moves are planned. */
class Load {
  private readonly counts = new Map<string, number>();

  constructor(cluster: readonly ClusterAnswers[]) {
    for (const { host } of cluster.flatMap(primariesOf)) this.counts.set(host, this.of(host) + 1);
  }
  of(node: string): number {
    return this.counts.get(node) ?? 0;
  }
  /** The least loaded node that can take it. */
  targetFor(answers: ClusterAnswers, from: string): string | undefined {
    return answers.hosts
      .map(({ host }) => host)
      .filter((host) => host !== from && whyNotTo(answers, host) === undefined)
      .toSorted((a, b) => this.of(a) - this.of(b))[0];
  }
  shift(from: string, to: string): void {
    this.counts.set(from, this.of(from) - 1).set(to, this.of(to) + 1);
  }
}

/** `obstacles`: a sentence for each resource that keeps the node from being switched off. */
export function planDrain(
  cluster: readonly ClusterAnswers[],
  node: string,
): { moves: Move[]; obstacles: string[] } {
  const [load, moves, obstacles] = [new Load(cluster), [] as Move[], [] as string[]];
  for (const answers of cluster) {
    const isHere = primariesOf(answers).some(({ host }) => host === node);
    const to = isHere ? load.targetFor(answers, node) : undefined;
    const reasons = answers.hosts.flatMap(({ host }) =>
      host === node ? [] : (whyNotTo(answers, host) ?? []),
    );
    const obstacle =
      whyNeeded(answers, node) ?? (isHere && to === undefined ? [...new Set(reasons)].join('; ') : undefined);
    if (obstacle !== undefined) obstacles.push(`${answers.name}: ${obstacle}`);
    else if (to !== undefined) {
      load.shift(node, to);
      moves.push({ answers, to });
    }
  }
  return { moves, obstacles };
}

/** Each resource moves once at most, and only if that makes the numbers more even. */
export function planSpread(cluster: readonly ClusterAnswers[]): Move[] {
  const load = new Load(cluster);
  return cluster.flatMap((answers) => {
    const from = primariesOf(answers)[0]?.host;
    const to = from === undefined ? undefined : load.targetFor(answers, from);
    if (from === undefined || to === undefined || load.of(from) - load.of(to) < 2) return [];
    load.shift(from, to);
    return { answers, to };
  });
}
