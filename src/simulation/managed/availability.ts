/**
 * The promise of availability under `quorum majority`. The Primary's supporters are the nodes that were well and connected
 * when it was promoted, or when the cluster last settled. Steps take supporters away; a node that returns counts only
 * once the cluster has settled. The application goes on while the rest are a majority that is linked to each other and
 * has enough disks. Operations alone never excuse an outage: DRBD has to refuse them.
 */
import { type Step } from '../history/parse-history';
import { isFault } from './choices';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { type Write } from './write-ledger';

interface Support {
  readonly primary: ManagedNode;
  /** The Primary and its peers. */
  readonly members: readonly ManagedNode[];
  readonly disksNeeded: number;
  nodes: ManagedNode[];
  disks: ManagedNode[];
  links: (readonly [ManagedNode, ManagedNode])[];
  /** The worst that has happened since. A node whose daemon has crashed may be replaced meanwhile. */
  cause: 'operations' | 'fault' | 'crash of the Primary';
}

const ENDS_LINK = ['reset', 'half-reset', 'disconnect', 'force-disconnect'];
const DISCONNECTS = ['crash', 'freeze', 'hang', ...ENDS_LINK];
const LEAVES = ['down', 'reload', 'crash', 'remove'];

export const subsetsOf = <T>([first, ...rest]: readonly T[]): T[][] =>
  first === undefined ? [[]] : subsetsOf(rest).flatMap((subset) => [subset, [first, ...subset]]);

/** What `quorum-minimum-redundancy` asks for among these nodes. */
function disksNeeded({ layout }: ManagedNode, nodes: readonly ManagedNode[]): number {
  const redundancy = layout.resource['quorum-minimum-redundancy'] ?? 'off';
  const disks = nodes.filter((node) => !node.layout.diskless).length;
  return typeof redundancy === 'number'
    ? redundancy
    : { off: 1, majority: (disks >> 1) + 1, all: disks }[redundancy];
}

function isEnough({ primary, members, disksNeeded: needed, nodes, disks, links }: Support): boolean {
  const areLinked = (group: readonly ManagedNode[]): boolean =>
    2 * links.filter((link) => link.every((node) => group.includes(node))).length ===
    group.length * (group.length - 1);
  return subsetsOf(nodes).some(
    (group) =>
      group.includes(primary) &&
      2 * group.length > members.length &&
      group.filter((node) => disks.includes(node)).length >= needed &&
      areLinked(group),
  );
}

export class Availability {
  private support: Support | undefined;
  /** Nodes that were shut down or reloaded, and have not been in sync since. */
  private readonly left = new Set<ManagedNode>();
  /** Nodes that were stopped or had a link cut, and have not been in sync since. */
  private readonly lost = new Set<ManagedNode>();

  constructor(private readonly cluster: ManagedCluster) {}

  /** A fault may be unnoticed yet. */
  promoted(primary: ManagedNode): void {
    if (this.support !== undefined && this.support.primary !== primary)
      this.check(this.support.primary, 'is replaced');
    this.renew(primary, 'fault');
  }

  settled(): void {
    const primary = this.support?.primary;
    if (primary?.application.isServing === false && !primary.awaitsResumeIo)
      this.check(primary, 'does not serve');
    const server = this.cluster.nodes.find(({ application }) => application.isServing);
    for (const gone of [this.left, this.lost])
      for (const node of gone) if (node === server || server?.seesInSync(node)) gone.delete(node);
    if (server === undefined) this.support = undefined;
    else this.renew(server, 'operations');
  }

  /** The operator stops the application. */
  release(node: ManagedNode): void {
    if (this.support?.primary === node) this.support = undefined;
  }

  /** After each step. */
  note(step: Step): void {
    const { support, cluster } = this;
    const node = cluster.nodes.find(({ letter }) => letter === step.words[0]);
    if (node !== undefined && LEAVES.includes(step.verb) && step.verb !== 'crash') this.left.add(node);
    for (const one of cluster.nodes)
      if (
        !one.alive ||
        (step.words.includes(one.letter) && DISCONNECTS.includes(step.verb)) ||
        one.hasCutLink
      )
        this.lost.add(one);
    if (support === undefined) return;
    const isPrimary = node === support.primary;
    if (step.verb === 'crash' && isPrimary) support.cause = 'crash of the Primary';
    else if (
      support.cause === 'operations' &&
      (isFault(step) || ['crash', 'force-disconnect'].includes(step.verb))
    )
      support.cause = 'fault';
    if (LEAVES.includes(step.verb) && !isPrimary) support.nodes = support.nodes.filter((one) => one !== node);
    if (ENDS_LINK.includes(step.verb))
      support.links = support.links.filter(
        (link) => !link.every(({ letter }) => step.words.includes(letter)),
      );
    if (['detach', 'force-detach', 'outdate', 'invalidate', 'replace'].includes(step.verb))
      support.disks = support.disks.filter((one) => one !== node);
    if (step.verb === 'invalidate-remote')
      support.disks = support.disks.filter(({ letter }) => letter !== step.words[1]);
    this.dropBroken(support);
  }

  /** The application on `node` has stopped working. */
  check(node: ManagedNode, what: string): void {
    const { support, cluster } = this;
    if (support?.primary !== node) return;
    this.support = undefined;
    this.dropBroken(support);
    const hasCrashed = support.cause === 'crash of the Primary';
    if (hasCrashed && node.peers.some(({ isPrimary }) => isPrimary)) return;
    // While the Primary's daemon was gone, that disk and the tiebreaker were the majority. It has taken quorum with it.
    if (hasCrashed && support.disks.some((one) => this.left.has(one) && !one.alive))
      support.nodes = support.nodes.filter((one) => one === node || !one.layout.diskless);
    if (isEnough(support))
      cluster.report('unavailable', `${node.letter} ${what} although a majority is well and connected`);
    else if (support.cause === 'operations')
      cluster.report('unavailable', `${node.letter} ${what} because of an operation`);
  }

  /**
   * What `udrbd init` says of `quorum-minimum-redundancy`: a flushed write is on so many disks, not counting nodes that left. Nor do
   * lost nodes count, as long as two disks remain.
   */
  checkCopies(primary: ManagedNode, write: Write): void {
    const { nodes, nodesWithDisks, layout } = this.cluster;
    const counted = nodes.filter((node) => node === primary || !this.left.has(node));
    const present = counted.filter((node) => node === primary || !this.lost.has(node));
    const needed = Math.max(disksNeeded(primary, present), Math.min(2, disksNeeded(primary, counted)));
    // For the two disks that a removal has left, `init` writes no such option.
    const isPair = nodesWithDisks.filter(({ absence }) => absence !== 'removed').length < 3;
    if (isPair && primary.layout.resource['quorum-minimum-redundancy'] === 'majority') return;
    if (needed < 2 || layout.promisesAvailability !== true) return;
    const copies = nodesWithDisks.filter((node) => node.holds(write, 'now')).length;
    if (copies < needed)
      this.cluster.report(
        'too-few-copies',
        `write ${write.id} of ${primary.letter} is flushed on ${copies} of the ${needed} disks needed`,
      );
  }

  private renew(primary: ManagedNode, cause: Support['cause']): void {
    if (this.cluster.layout.promisesAvailability !== true) return;
    const members = [primary, ...primary.peers];
    const links = this.cluster.links.filter(([one, two]) => one.isEstablished(two) && two.isEstablished(one));
    const disks = members.filter(
      (node) => node.diskIsUpToDate && (node === primary || primary.seesUpToDate(node)),
    );
    const needed = disksNeeded(primary, members);
    this.support = { primary, members, disksNeeded: needed, nodes: members, disks, links, cause };
    this.dropBroken(this.support);
  }

  private dropBroken(support: Support): void {
    support.nodes = support.nodes.filter(({ alive, machine }) => alive && !machine.isFrozen);
    support.disks = support.disks.filter(({ hasBadDisk }) => !hasBadDisk);
    support.links = support.links.filter((link) => !this.cluster.isCut(...link));
  }
}
