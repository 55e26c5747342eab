import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { Cluster } from '../cluster/cluster';
import { DiskPositions } from './disk-positions';
import { Ledger, type Write } from './ledger';
import { type Position, samePosition } from './position';
import { sectorBytes } from './tagged-sectors';
import { type World } from '../world/world';
import { CheckedNode } from './checked-node';
import { type ClusterSettings, layoutOf } from '../cluster/layout';
import { checkCoverage } from './coverage';
import { type EngineFactory } from '../cluster/engine-view';
import { holdersOfFlushed } from './flushes';
import { holdsAll, holdsWrite, checkMedium, checkMetadata, isOutOfSync } from './check-disks';
import { RivalPrimaries } from './rival-primaries';
import { Violation } from '../cluster/violation';
import { sameUuid } from '../../engine/model/lineage';

/** Milliseconds without a log line or a write to any disk. */
const QUIET = 200;

/** A cluster with the model of what each disk must hold, and the checks after every event. */
export class CheckedCluster extends Cluster<CheckedNode> {
  readonly nodes: readonly CheckedNode[];
  /** Quorum decides who may write: the operator promotes whichever node the engine allows. */
  readonly usesQuorum: boolean;
  /** `quorum-minimum-redundancy` is set. */
  readonly requiresCopies: boolean;
  /** `links`, which is needed after every event. */
  private readonly pairs: readonly (readonly [CheckedNode, CheckedNode])[];

  /** A write counts as flushed there when two disks or more have it so: it must outlast any one of them. */
  readonly ledger = new Ledger(({ first }) => ({ volume: 0, offset: first * sectorBytes }));
  readonly positions = new DiskPositions(this.ledger);
  /** Nodes that wrote as Primary: a barrier ack says nothing about their own disks. */
  private readonly unflushed = new Set<string>();
  private readonly primaries = new Set<string>();
  /** Were Primary in this life and are not any more. */
  private readonly demoted = new Set<string>();
  private wentAhead = false;
  private readonly rivals = new RivalPrimaries();
  /** Who is the target of whom, and in which of its lives. */
  private readonly syncedBy = new Map<CheckedNode, { source: CheckedNode; lives: number }>();
  /** Primaries whose disks failed. */
  private readonly withFailedDisk = new Set<string>();
  /** An operator asked to give up what their disks hold; until they are Inconsistent they hold it. */
  private readonly invalidating = new Set<CheckedNode>();

  constructor(
    world: World,
    readonly settings: ClusterSettings,
    makeEngine: EngineFactory,
  ) {
    const { dataSectors, garbage, resource } = settings;
    super(world, layoutOf(settings), { makeEngine, dataSectors, garbage });
    this.usesQuorum = 'quorum' in resource;
    this.requiresCopies = 'quorum-minimum-redundancy' in resource;
    this.nodes = this.layout.nodes.map((layout, index) => new CheckedNode(this, index, layout));
    this.pairs = this.links;
    for (const { name } of this.nodes) this.positions.add(name);
    world.observer = () => this.observe();
  }

  livesOfAll(): readonly number[] {
    return this.nodes.map((node) => (node.alive ? node.machine.lives : 0));
  }
  /** Lets time pass. If nothing happens in the last of it, all that the hosts remember of each other has to be true. */
  letPass(milliseconds: number): void {
    const { world } = this;
    const quiet = Math.min(milliseconds, QUIET);
    world.run(milliseconds - quiet);
    const before = this.changes;
    world.run(quiet);
    if (quiet === QUIET && this.changes === before && !this.positions.diverged) checkCoverage(this);
  }
  private get changes(): number {
    return this.nodes.reduce((sum, { machine, disk }) => sum + machine.log.count + disk.medium.version, 0);
  }

  /** An application was told that its write is done: who must have it from now on? Returns how far these have come. */
  writeAcknowledged(node: CheckedNode, record: Write, livesAtIssue: readonly number[]): Position | undefined {
    this.observe();
    const rival = this.rivals.acknowledged(node.name, record);
    if (rival !== undefined) throw new Violation(`${node.name} and ${rival} are both Primary and both write`);
    const holders = node.diskIsUpToDate ? [node] : [];
    this.unflushed.add(node.name);
    const candidates = node.peers.filter((peer) => node.seesUpToDate(peer));
    const synchronous = this.settings.net.protocol === 'C';
    const isSteady = ({ machine, nodeId }: CheckedNode): boolean => machine.lives === livesAtIssue[nodeId];
    // A write that waited while I/O was suspended may have been sent after a restart. Who was not restarted tells what counts.
    const restarted = candidates.filter((peer) => !isSteady(peer) && holdsWrite(peer, record));
    for (const peer of [...candidates.filter(isSteady), ...restarted]) {
      // What it lacks is out of sync, and yet to be resynced: until then it is bound to nothing. So is who may have lost something with its
      // power since it acknowledged this write.
      const whole = holders.every(
        (holder) => (isSteady(peer) && haveNoBitsSet(holder, peer)) || holdTheSame(holder, peer),
      );
      // A disk that failed meanwhile refused the write: its node is about to say so, or has attached the disk again since.
      const refused = isOutOfSync(node, peer, record) && !holdsWrite(peer, record);
      if (peer.diskIsUpToDate && synchronous && whole && !refused) holders.push(peer);
    }
    // Its own disk failed as its operator gave up the other one, which has the write nevertheless.
    const givenUp = node.peers.some((peer) => peer.diskIsUpToDate && holdsWrite(peer, record));
    if (holders.length === 0 && (candidates.length > 0 || givenUp)) {
      this.ledger.abandoned(record);
      for (const peer of synchronous ? [] : candidates) this.positions.overtaken(node.name, peer.name);
      return undefined;
    }
    holders.push(...this.detachedHolders(node, record, holders));
    const wrong = this.positions.acknowledge(record, namesOf(holders));
    if (wrong !== undefined) throw new Violation(`${node.name}: ${wrong}`);
    return holders[0]?.position;
  }
  /** An application was told that all up to `position` is on stable storage. */
  flushCompleted(node: CheckedNode, position: Position): void {
    this.observe();
    const holders = holdersOfFlushed(node);
    for (const holder of holders) {
      checkMedium(holder, position, 'after a flush', 'stored');
      this.positions.promised(holder.name, position);
    }
    if (holders.length > 1) this.ledger.flushedUpTo(position);
    // Who has lost its power since it confirmed them still has them.
    for (const peer of node.peers)
      if (!peer.alive && node.seesUpToDate(peer) && holdsAll(peer, position))
        this.positions.promised(peer.name, position);
  }
  /**
   * A diskless Primary completes nothing before its current UUID is confirmed (engine.md 4.5): a peer that has detached
   * since has the write nevertheless.
   */
  private detachedHolders(
    primary: CheckedNode,
    record: Write,
    holders: readonly CheckedNode[],
  ): readonly CheckedNode[] {
    const [first] = holders;
    if (primary.diskState !== DiskState.Diskless || first === undefined) return [];
    return primary.peers.filter(
      (peer) => !holders.includes(peer) && holdTheSame(first, peer) && holdsWrite(peer, record),
    );
  }
  /** The tools that ran before an attach have flushed the disk. */
  nodeStarts(node: CheckedNode): void {
    this.unflushed.delete(node.name);
    this.positions.flushed(node.name, node.position);
  }
  /** A host stopped: is its engine gone with or without its disk's cache? */
  nodeStopped(node: CheckedNode): void {
    const wasPrimary = this.primaries.delete(node.name);
    this.invalidating.delete(node);
    this.rivals.demoted(node.name);
    const wasDemoted = this.demoted.delete(node.name);
    checkMetadata(node, 'after its host stopped');
    const { superblock } = node.disk;
    const flags = 'defect' in superblock ? 0 : superblock.flags;
    // Its superblock says what it is from now on: a resync may have ended without that.
    if ((flags & DeviceFlag.CONSISTENT) === 0) this.positions.inconsistent(node.name);
    // A demotion counts when the disk knows of it.
    const isStillCrashed = wasDemoted && (flags & DeviceFlag.CRASHED_PRIMARY) !== 0;
    if (!node.machine.running) this.positions.powerLost(node.name, wasPrimary || isStillCrashed);
    this.lookForLostCaches();
    if (!node.machine.running && (flags & DeviceFlag.CONSISTENT) !== 0)
      checkMedium(node, this.positions.durable(node.name), 'after it lost power');
  }

  /**
   * Of two Secondaries that are down one has lost its cache, and only the other one still has what was in it. No Primary's bitmap says
   * so, and both have set the bits of all active extents: which of them becomes the source is a matter of chance (docs/internals/known-issues.md).
   */
  private lookForLostCaches(): void {
    const down = this.nodesWithDisks.filter((node) => !node.alive);
    const holder = down.find(({ name }) => this.positions.isOnlyHolder(name));
    if (holder === undefined || 'defect' in holder.disk.superblock) return;
    if ((holder.disk.superblock.flags & DeviceFlag.CRASHED_PRIMARY) !== 0) return;
    for (const node of down) if (!node.machine.running) this.positions.givesWay(holder.name, node.name);
  }

  /** Its operator has just detached the disk by force. */
  gaveUpDisk(node: CheckedNode): void {
    if (node.isPrimary && node.diskState === DiskState.Detaching) this.losesDisk(node);
  }
  /** What `node` holds is given up from the moment on when that begins. To be called with the answer. */
  invalidates(node: CheckedNode): () => void {
    this.invalidating.add(node);
    return () => {
      this.observeInvalidated();
      this.invalidating.delete(node);
    };
  }

  // --- after every event

  private observe(): void {
    for (const node of this.nodes) {
      this.observeRole(node);
      this.observeFailure(node);
      if (node.isPrimary) node.wroteElsewhere = node.diskState <= DiskState.Failed;
      this.observeCounters(node);
      if (node.diskState === DiskState.Inconsistent) this.positions.inconsistent(node.name);
    }
    this.observeInvalidated();
    for (const [one, two] of this.pairs) this.observePair(one, two);
    this.observeStable();
  }
  /**
   * Secondaries learn some time after the Primary that it goes on without one of them: they are told, or find out and
   * reconcile (engine.md 4.6, 5.13, 6.4). Until then only the Primary's word counts.
   */
  private callThemselvesInSync(one: CheckedNode, two: CheckedNode): boolean {
    if (this.isAhead) return false;
    if (hasAllOf(one, two) || hasAllOf(two, one)) return true;
    if (!seeEachOtherInSync(one, two) || !haveNoBitsSet(one, two) || !haveSameUuid(one, two)) return false;
    if (one.isPrimary || two.isPrimary) return true;
    if (!knowsItsPeers(one) || !knowsItsPeers(two)) return false;
    return this.aliveNodes.every((node) => !node.isPrimary || (writesTo(node, one) && writesTo(node, two)));
  }
  /**
   * At this moment the target is through. The source has sent everything, though its disk may have failed meanwhile, which the target
   * has yet to hear of. Whether a third node is ahead of both does not matter.
   */
  private endsResync(target: CheckedNode, source: CheckedNode): boolean {
    const repl = target.viewOf(source)?.repl;
    if (repl === ReplicationState.WFBitMapT && target.diskState === DiskState.Outdated)
      this.positions.outdatedGivesWay(target.name, source.name);
    const known = this.syncedBy.get(target);
    if (repl === ReplicationState.SyncTarget) {
      if (known?.source !== source) this.syncedBy.set(target, { source, lives: source.machine.lives });
      return false;
    }
    if (known?.source !== source) return false;
    this.syncedBy.delete(target);
    // What it has written since it was restarted the target has yet to hear of.
    if (known.lives !== source.machine.lives) return false;
    if (source.isPrimary && this.isAhead) return false;
    if (source.diskState < DiskState.Inconsistent)
      return target.diskIsUpToDate && target.isEstablished(source);
    if (hasAllOf(target, source) || isSyncedUnnoticed(target, source)) return true;
    return isSyncedInParting(target, source) && holdsAll(target, source.position);
  }
  private observeCounters(node: CheckedNode): void {
    for (const peer of node.peers) {
      const view = node.viewOf(peer);
      if (view?.repl === ReplicationState.Ahead && !this.wentAhead) {
        this.wentAhead = true;
        this.histogram.count('runs in which a node went Ahead');
      }
      if (view !== undefined && view.leastUnderWay < 0)
        throw new Violation(`${node.name} counts ${view.leastUnderWay} under way with ${peer.name}`);
    }
  }
  private observeInvalidated(): void {
    for (const node of this.invalidating) {
      if (!node.alive || node.diskState !== DiskState.Inconsistent) continue;
      this.positions.invalidated(node.name);
      this.invalidating.delete(node);
      // Its operator gave up the last disk that was bound to anything.
      if (this.nodes.every(({ name }) => this.positions.isVoid(name))) this.ledger.forgetFlushes();
    }
  }
  private observeRole(node: CheckedNode): void {
    const primary = node.isPrimary;
    if (primary === this.primaries.has(node.name)) return;
    if (!primary) {
      this.primaries.delete(node.name);
      this.rivals.demoted(node.name);
      this.demoted.add(node.name);
      return;
    }
    this.rivals.promoted(node.name, this.ledger.now);
    const absent = node.peers.filter((peer) => !node.isEstablished(peer));
    this.positions.promoted(node.name, namesOf(absent));
    this.primaries.add(node.name);
    this.demoted.delete(node.name);
  }
  /** An error of its disk does not wait until the peers have everything, as a plain detach does. */
  private observeFailure(node: CheckedNode): void {
    if (!node.isPrimary || node.diskState !== DiskState.Failed) this.withFailedDisk.delete(node.name);
    else if (!this.withFailedDisk.has(node.name)) {
      this.withFailedDisk.add(node.name);
      this.losesDisk(node);
    }
  }
  /**
   * The disks that the Primary sees as UpToDate win over this one. So does any that it has lost without creating a new current UUID: it
   * takes those back when they come (engine.md 4.9, 5.12).
   */
  private losesDisk(node: CheckedNode): void {
    const upToDate = node.peers.filter((peer) => node.seesUpToDate(peer));
    const lost = node.peers.filter((peer) => !upToDate.includes(peer) && node.sharesGenerationWith(peer));
    this.positions.failedUnderPrimary(node.name, namesOf(upToDate), namesOf(lost));
  }
  private observePair(one: CheckedNode, two: CheckedNode): void {
    if (one.isPrimary && two.isPrimary && seeEachOtherInSync(one, two)) {
      throw new Violation(`${one.name} and ${two.name} are connected and both Primary`);
    }
    if (one.layout.diskless || two.layout.diskless) return;
    const isSourceOf = (node: CheckedNode, target: CheckedNode): boolean =>
      this.syncedBy.get(target)?.source === node;
    const source = isSourceOf(one, two) ? one : isSourceOf(two, one) ? two : undefined;
    const oneIsThrough = this.endsResync(one, two);
    const ended = this.endsResync(two, one) || oneIsThrough;
    if (!ended && !this.callThemselvesInSync(one, two)) return;
    const holdBoth = (position: Position): boolean => [one, two].every((node) => holdsAll(node, position));
    const meeting = this.positions.meet(one.name, two.name, ended, holdBoth, source?.name);
    if (meeting !== 'same')
      this.world.trace.line(() => `${one.name} and ${two.name} hold the same: ${meeting}`);
    if (meeting !== 'split-brain') return;
    if (!this.wasSolvedByQuorum(one, two))
      throw new Violation(
        `${one.name} and ${two.name} hold different acknowledged writes and call it in sync`,
      );
    this.histogram.count('split brain that quorum allowed: seen, and solved by the engine');
  }
  /** Votes of hosts let each side go on at another time (docs/internals/known-issues.md). That both say so is the least. */
  private wasSolvedByQuorum(one: CheckedNode, two: CheckedNode): boolean {
    const saysSo = ({ machine }: CheckedNode, peer: CheckedNode): boolean =>
      machine.log.recent.some((line) => line.includes(`${peer.name}: Split-Brain detected, `));
    return this.usesQuorum && !this.requiresCopies && saysSo(one, two) && saysSo(two, one);
  }
  /** A Primary has writes done that nobody else may have. */
  private get isAhead(): boolean {
    return this.settings.net.protocol !== 'C' && !this.isConfirmed;
  }
  /** No Primary waits for a barrier ack. */
  private get isConfirmed(): boolean {
    return this.nodes.every(({ engine }) => engine === undefined || engine.transferLogIsEmpty);
  }
  /**
   * When every write was confirmed by a barrier ack, the Secondaries have everything on stable storage (engine.md 10.7),
   * whoever else is away. Only what an earlier Primary wrote may still be in the cache of a drive.
   */
  private observeStable(): void {
    if (!this.isConfirmed) return;
    for (const node of this.nodes) {
      if (node.isPrimary || !node.disk.medium.isStable) continue;
      if (this.unflushed.delete(node.name)) this.positions.flushed(node.name, node.position);
      if (!node.diskIsUpToDate) continue;
      if (this.nodes.some((primary) => primary.isPrimary && writesTo(primary, node)))
        this.positions.flushed(node.name, node.position);
    }
  }
}

const namesOf = (nodes: readonly CheckedNode[]): string[] => nodes.map(({ name }) => name);
const holdTheSame = (one: CheckedNode, two: CheckedNode): boolean => samePosition(one.position, two.position);
const knowsItsPeers = (node: CheckedNode): boolean =>
  node.peers.every(
    (peer) =>
      node.viewOf(peer)?.cstate !== ConnectionState.Connected ||
      peer.viewOf(node)?.cstate === ConnectionState.Connected,
  );
const seeEachOtherInSync = (one: CheckedNode, two: CheckedNode): boolean =>
  one.seesInSync(two) && two.seesInSync(one);
/**
 * Both disks are UpToDate and of one generation: still out-of-sync blocks may differ. One of both
 * took the data of a crashed Primary, say, and is about to bring them to the other.
 */
const haveNoBitsSet = (one: CheckedNode, two: CheckedNode): boolean =>
  one.outOfSyncBits(two) === 0 && two.outOfSyncBits(one) === 0;
/** Else one of them has newer data from a Primary, and the other one has not heard of it yet. */
const haveSameUuid = (one: CheckedNode, two: CheckedNode): boolean =>
  sameUuid(one.engine?.currentUuid ?? 0n, two.engine?.currentUuid ?? 0n);
/**
 * A target has the source's data when it says so (engine.md 4.7), whether the source lives to hear of it or not, and also
 * when both are Outdated. A source is one only when its target has answered with its own bitmap, so that this resync has begun
 * and ended. A Primary that goes on without both does not change that, nor does the source that meets one and turns Outdated
 * just then. But a target may have taken the data of another one before its source hears of the end.
 */
const hasCaughtUp = (target: CheckedNode, source: CheckedNode): boolean =>
  source.viewOf(target)?.repl === ReplicationState.SyncSource &&
  target.isEstablished(source) &&
  target.diskState >= DiskState.Outdated &&
  source.diskState >= DiskState.Outdated &&
  // A Primary may have created a new current UUID, and be about to say so.
  (source.isPrimary || target.isPrimary || haveSameUuid(source, target));
/**
 * The source may have got newer blocks from a third host just before, and have set their bits: that travels on another stream than the
 * answer to the target's last ping. They are resynced at once.
 */
const hasAllOf = (target: CheckedNode, source: CheckedNode): boolean =>
  hasCaughtUp(target, source) && (source.outOfSyncBits(target) === 0 || holdsAll(target, source.position));
/** An invalidated disk takes its blocks from any of its peers, and only one of these is asked to be its source. */
const isSyncedUnnoticed = (target: CheckedNode, source: CheckedNode): boolean =>
  source.viewOf(target)?.repl === ReplicationState.Established &&
  target.diskIsUpToDate &&
  source.diskIsUpToDate &&
  haveSameUuid(source, target);
/** The source has ended the connection when all was sent, and the target has yet to hear of that. */
const isSyncedInParting = (target: CheckedNode, source: CheckedNode): boolean =>
  (source.viewOf(target)?.repl ?? ReplicationState.Off) === ReplicationState.Off &&
  target.viewOf(source)?.repl === ReplicationState.Established &&
  target.diskIsUpToDate &&
  haveSameUuid(source, target);
/** With a disk of its own or without one (engine.md 10.3, 10.10). */
const writesTo = (primary: CheckedNode, node: CheckedNode): boolean =>
  seeEachOtherInSync(primary, node) ||
  (primary.diskState === DiskState.Diskless &&
    primary.isEstablished(node) &&
    node.isEstablished(primary) &&
    primary.seesUpToDate(node) &&
    node.diskIsUpToDate);
