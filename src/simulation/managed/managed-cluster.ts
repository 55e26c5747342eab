/**
 * A cluster as it runs unattended: a cluster manager, an application that commits, and nobody who looks before acting.
 * The application commits at each step, and whenever the status of its node changes.
 */
import { DiskState } from '../../contract/states';
import { Cluster } from '../cluster/cluster';
import { FenceAgent } from '../cluster/fence-agent';
import { type Node } from '../cluster/node';
import { clearBitmapRequest, resourceOptionsRequest, roleRequest } from '../cluster/requests';
import { withLetters } from '../history/arguments';
import { sectorBytes, sectorsPerBlock } from '../checker/tagged-sectors';
import { EvenStream, RandomStream } from '../world/random-stream';
import { World } from '../world/world';
import { Availability } from './availability';
import { CopiesInFlight } from './copies-in-flight';
import { type Finding, type FindingKind } from './finding';
import { DEFAULT_LOAD, isAsynchronous, type Layout, longestTimeout } from '../cluster/layout';
import { ManagedNode } from './managed-node';
import { statusHash } from './node-status';
import { Promoter } from './promoter';
import { areaOf, deviceBlocks, newLedger, UNTOUCHED_BLOCKS, type Write } from './write-ledger';
import { brokenBy, brokenByRaising } from '../checker/stored-invariants';
import { ConfigFiles } from './config-files';
import { Restores } from './restores';
import { overwritesLastCopy } from '../checker/last-copy';

/** Milliseconds, one way, of a link with protocol A or B: these are chosen for distance. */
const ASYNCHRONOUS_LAG = 10;

/** For reports; it must not change anything. */
export interface Watcher {
  statusChanged(node: ManagedNode): void;
  commitEnded(node: ManagedNode, write: Write, ok: boolean): void;
  logged(node: ManagedNode, line: string): void;
}

export class ManagedCluster extends Cluster<ManagedNode> {
  readonly nodes: readonly ManagedNode[];
  readonly ledger = newLedger(this.layout);
  readonly manager = new Promoter(this);
  readonly availability = new Availability(this);
  readonly files = new ConfigFiles(this);
  readonly restores = new Restores(this);
  readonly fenceAgent: FenceAgent;
  /** The first of each kind. */
  readonly findings: Finding[] = [];
  /** Milliseconds without a change after which none is to be expected. */
  readonly patience: number;
  watcher: Watcher | undefined;
  /** When a status last changed. */
  lastChange = 0;
  lastChanged: ManagedNode | undefined;
  changes = 0;
  lastRefusal = '';
  /** A disk or a daemon has been held up on purpose. */
  hasStalled = false;
  requestCount = 0;
  failedRequests = 0;
  completedWrites = 0;
  partialWrites = 0;
  /** The application reads, and begins no writes. */
  isIdle = false;
  /** KiB/s of all resyncs and verifies, so that they last as on a large disk. Below 5 they stand still. */
  throttle: number | undefined;
  private readonly upToDate = new Set<ManagedNode>();
  private readonly copies = new CopiesInFlight();
  private readonly hashes: number[] = [];

  constructor(layout: Layout, traceSink?: (line: string) => void) {
    const luck = layout.luck === undefined ? new EvenStream() : RandomStream.fromSeed(layout.luck);
    super(new World(1, traceSink, luck), layout, {
      volumes: layout.volumes ?? 1,
      dataSectors: deviceBlocks(layout) * sectorsPerBlock,
    });
    this.patience = longestTimeout(layout);
    this.nodes = layout.nodes.map((node, index) => new ManagedNode(this, index, node));
    this.fenceAgent = new FenceAgent(this.nodes);
    for (const node of this.nodes) {
      node.machine.log.listener = (line) => this.readLog(node, line);
      for (const [volume, disk] of node.disks.entries())
        disk.listener = (offset, length) => this.copies.diskWritten(node, volume, offset, length);
      for (const peer of node.peers) this.heal(node, peer);
    }
    this.files.begin();
    this.world.observer = () => this.observe();
  }

  override get nodesWithDisks(): ManagedNode[] {
    return super.nodesWithDisks.filter((node) => !this.files.isSpare(node));
  }

  override get unwrittenSectors(): number {
    return this.ledger.placeOf(areaOf(0)).offset / sectorBytes;
  }

  protected override usualLag(from: Node, to: Node): number {
    return (from.connectionTo(to)?.net.protocol ?? 'C') === 'C' || this.layout.isByHand === true
      ? 0
      : ASYNCHRONOUS_LAG;
  }

  /** Connected and in sync, with the application on the first Primary. False if it cannot run there. */
  bringUp(): boolean {
    const { nodes, layout, nodesWithDisks: disks } = this;
    const [source] = disks;
    const first = nodes[layout.firstPrimary];
    if (source === undefined || first === undefined) return false;
    const until = (condition: () => boolean): boolean =>
      this.world.runUntil(
        () => !this.hasPendingCommands && this.areAllEstablished && condition(),
        4 * this.patience,
        50,
      );
    for (const node of nodes) if (!this.files.isSpare(node)) node.start();
    const blank = layout.isThin === true ? DiskState.UpToDate : DiskState.Inconsistent;
    if (!until(() => disks.every((node) => node.diskState === blank))) return false;
    if (layout.isThin !== true) this.declareUpToDate(source);
    if (!until(() => disks.every((node) => node.diskIsUpToDate))) return false;
    this.world.run(100);
    if (layout.isByHand === true) return true;
    this.manager.promote(first);
    if (!until(() => first.application.isServing)) return false;
    this.world.run(1000);
    this.availability.settled();
    this.findings.length = 0;
    this.manager.isOn = true;
    return true;
  }

  private declareUpToDate(source: ManagedNode): void {
    const disks = this.nodesWithDisks;
    // The disks are empty: no initial sync is needed, if the source can tell all of them so.
    const reachesAll = disks.every((node) => node === source || source.peers.includes(node));
    if (disks.length > 1 && reachesAll && this.garbage === undefined)
      source.runAll(source.forAllVolumes([clearBitmapRequest]));
    else {
      const forced = [roleRequest('primary', true), roleRequest('secondary')];
      const restore = resourceOptionsRequest({ quorum: 'off', ...source.layout.resource });
      source.runAll([resourceOptionsRequest({ quorum: 'off' }), ...forced, restore]);
    }
  }

  work(): void {
    for (const { application } of this.nodes) application.work('step');
  }

  /** Call the result when the write has completed. */
  watchWrite(node: ManagedNode, write: Write): () => void {
    const cacheLosses = ({ disks }: ManagedNode): number => disks[write.volume]?.medium.cacheLosses ?? 0;
    const before = this.nodes.map(cacheLosses);
    this.copies.began(node, write);
    this.restores.writeIssued(write);
    return () => {
      if (!this.copies.completed(write) && !isAsynchronous(this.layout))
        this.report(
          'broken-invariant',
          `write ${write.id} has completed on a copy from an earlier connection`,
        );
      this.completedWrites++;
      this.ledger.completed(write);
      this.restores.writeCompleted(node, write);
      if (this.nodesWithDisks.some((one) => !one.holds(write, 'now'))) this.partialWrites++;
      this.checkStored(
        node,
        write,
        this.nodes.filter((one) => cacheLosses(one) !== before[one.index]),
      );
    };
  }

  writesFlushed(node: ManagedNode, writes: readonly Write[]): void {
    this.ledger.flushed(writes);
    for (const write of writes) {
      this.checkStored(node, write, 'flushed');
      this.availability.checkCopies(node, write);
    }
    // A former Primary that has not noticed yet must not serve what is old now.
    for (const other of this.nodes) if (other !== node) other.application.read('stale-read');
  }

  private get keepsInvariants(): boolean {
    return !isAsynchronous(this.layout) && !this.restores.isUnsettled;
  }

  private checkStored(node: ManagedNode, write: Write, excused: readonly ManagedNode[] | 'flushed'): void {
    const broken = !this.keepsInvariants ? undefined : brokenBy(node, write, excused);
    if (broken !== undefined) this.report('broken-invariant', broken);
  }

  private checkRaised(node: ManagedNode): void {
    const isRaised = node.diskIsUpToDate && !this.upToDate.has(node);
    if (node.diskIsUpToDate) this.upToDate.add(node);
    else this.upToDate.delete(node);
    const broken = isRaised && this.keepsInvariants ? brokenByRaising(node) : undefined;
    if (broken !== undefined) this.report('broken-invariant', broken);
  }

  /** Under protocol A or B a flush may rest on the Primary's disk alone. A careful administrator loses no other flushed write. */
  private hasLostOnlyCopy({ isPrimary, diskState }: ManagedNode): boolean {
    const isLeaving = diskState === DiskState.Failed || diskState === DiskState.Detaching;
    return isPrimary && isLeaving && this.layout.isCareful === true && isAsynchronous(this.layout);
  }

  private checkRoles(node: ManagedNode): void {
    const isRival = (peer: ManagedNode): boolean =>
      peer.isPrimary &&
      node.connectionTo(peer)?.net['allow-two-primaries'] !== true &&
      node.seesInSync(peer) &&
      peer.seesInSync(node);
    const rival = node.isPrimary ? node.peers.find(isRival) : undefined;
    if (rival !== undefined)
      this.report('broken-invariant', `${node.letter} and ${rival.letter} are connected and both Primary`);
  }

  requestFailed(node: ManagedNode): void {
    this.failedRequests++;
    this.availability.check(node, 'gets an I/O error');
  }

  report(kind: FindingKind, text: string): void {
    if (this.findings.some((finding) => finding.kind === kind)) return;
    this.world.trace.line(() => `!!! ${text}`);
    this.findings.push({ kind, text: withLetters(text) });
  }

  observe(): void {
    for (const node of this.nodes) {
      const hash = statusHash(node);
      if (hash === this.hashes[node.index]) continue;
      this.hashes[node.index] = hash;
      this.lastChange = this.world.now();
      this.lastChanged = node;
      this.changes++;
      node.wasAway ||= this.manager.isOn && node.diskState < DiskState.Inconsistent;
      // A node may be frozen, or have a link cut, without a change of its own status.
      for (const one of this.nodes)
        one.wasAway ||= this.manager.isOn && (one.hasCutLink || one.machine.isFrozen);
      this.checkRaised(node);
      this.checkRoles(node);
      if (this.hasLostOnlyCopy(node)) this.ledger.forgetFlushes();
      this.copies.statusChanged(node);
      this.watcher?.statusChanged(node);
      this.fenceAgent.liftBans();
      if (!node.alive) continue;
      this.manager.lookAt(node);
      if (node.application.isOpen) node.later(0, () => node.application.work('status'));
    }
  }
  private readLog(node: ManagedNode, line: string): void {
    if (line.includes('restored from') && !this.restores.hasHappened)
      this.report('broken-invariant', `${node.letter} takes a disk for a restored one, and none was`);
    this.watcher?.logged(node, line);
    const { scatter, cold } = this.layout.load ?? DEFAULT_LOAD;
    const isTarget = line.includes('Began resync as SyncTarget') && !isAsynchronous(this.layout);
    const overwritten = isTarget ? overwritesLastCopy(node) : undefined;
    if (overwritten !== undefined) this.report('lost-write', overwritten);
    if (/Split-Brain detected.*unresolved|Unrelated data/.test(line))
      this.report('split-brain', `${node.letter} logs: ${line}`);
    // The last user has gone when such a demotion begins, and the next one waits.
    else if (line.includes('Auto-demote failed: Device is held open'))
      this.report('engine-error', `${node.letter} logs: ${line}`);
    else if (!node.mayGetFullSync && scatter + cold === 0 && (resyncBits(line) ?? 0) > UNTOUCHED_BLOCKS)
      this.report('full-sync', `${node.letter} is synced as a whole`);
  }
}

/** How many blocks a sync target is about to get, if the log line says so. */
export function resyncBits(line: string): number | undefined {
  const found = /Began resync as \w*SyncT.*\[(\d+) bits set/.exec(line);
  return found === null ? undefined : Number(found[1]);
}
