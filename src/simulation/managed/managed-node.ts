/** One host of a managed cluster. */
import { type ControlRequest } from '../../contract/requests';
import { ConnectionState, DiskState } from '../../contract/states';
import { type PeerFault } from '../../engine/model/packet-handler';
import { type EnginePorts } from '../../engine/ports';
import { peerDeviceDefaults } from '../../options/option-values';
import { type Done, isDone, Node } from '../cluster/node';
import { type NodeDisk } from '../cluster/node-disk';
import { connectRequest, toPeer } from '../cluster/requests';
import { type StopKind } from '../world/simulated-host';
import { ManagedApplication } from './managed-application';
import { type ManagedCluster } from './managed-cluster';
import { AREA_SECTORS, areaOf } from './write-ledger';
import { type When, type Write } from '../checker/ledger';
import { sectorBytes } from '../checker/tagged-sectors';
import { type Resumption } from '../../engine/restart/resumption';

/** Milliseconds for which a lost link may leave requests unanswered. */
const AFTERMATH = 30_000;

export class ManagedNode extends Node {
  declare readonly cluster: ManagedCluster;
  application: ManagedApplication = new ManagedApplication(this);
  /** What the operator has taken away, and has not brought back yet. */
  absence: 'detached' | 'removed' | undefined;
  /** The peers that the operator has disconnected, or whose resync it has paused, by the command that undoes that. */
  readonly toUndo = { connect: new Set<ManagedNode>(), 'resume-sync': new Set<ManagedNode>() };
  /** The operator has run `suspend-io`, and not yet `resume-io`. */
  awaitsResumeIo = false;
  /** It was invalidated or is new, and the cluster has not been healthy since. */
  needsFullSync = false;
  /** Its daemon, its disk or one of its links was gone, and the cluster has not been healthy since. */
  wasAway = false;

  /** The operator has yet to run `adjust` here, which connects it again. */
  awaitsAdjust = false;
  /** Primary for a live migration, and without the application. */
  isStandby = false;

  /** Its daemon was restarted and takes commands, and the application still waits. */
  resumption: Resumption | undefined;

  /** By minor: its bitmaps in shared memory, which outlive the daemon. */
  sharedMemory = new Map<number, Uint32Array>();

  /** A disk that was replaced as a whole cannot know how it differs from one that was away meanwhile. */
  get mayGetFullSync(): boolean {
    return this.needsFullSync || (this.wasAway && this.peers.some(({ needsFullSync }) => needsFullSync));
  }

  get hasBadDisk(): boolean {
    return this.disks.some(({ fails }) => fails);
  }

  /** Its daemon or a disk takes seconds, or for ever. */
  get isStalled(): boolean {
    const stalls = ({ medium, faults }: NodeDisk): boolean =>
      medium.hanging !== undefined || faults.slowest > 1000;
    return this.machine.isFrozen || this.disks.some(stalls);
  }

  /** What its disks hold where the application writes. */
  readWrittenArea(): Uint8Array {
    const [offset, length] = [this.cluster.ledger.placeOf(areaOf(0)).offset, AREA_SECTORS * sectorBytes];
    const area = new Uint8Array(this.disks.length * length);
    this.disks.forEach(({ medium }, volume) =>
      medium.visible.read(offset, area.subarray(volume * length, (volume + 1) * length)),
    );
    return area;
  }

  /** That write, or a later one. */
  holds(write: Write, when: When): boolean {
    return this.cluster.ledger.sectorsThatLack(this, write, when).length === 0;
  }

  override get inFlight(): number {
    return Number(this.application.isWaiting);
  }

  override get peers(): readonly this[] {
    const file = this.cluster.files.of(this);
    if (file !== undefined) return super.peers.filter(({ index }) => file.has(index));
    return this.absence === 'removed' ? [] : super.peers.filter(({ absence }) => absence !== 'removed');
  }

  override start(): void {
    this.boot();
    this.runAll(this.forAllVolumes(this.configuration()), () => this.adjust());
  }

  /** As `drbdadm adjust` does. A disk that fails is left detached, and the node connects all the same. */
  adjust(done?: () => void): void {
    const missing = this.peers.filter((peer) => this.viewOf(peer) === undefined);
    const newPeers = this.forAllVolumes(missing.flatMap((peer) => this.newPeer(peer)));
    const isLeft = (peer: Node): boolean =>
      this.standsAlone(peer) || this.viewOf(peer)?.cstate === ConnectionState.Disconnecting;
    const connect = (): void =>
      this.runAll(
        this.peers.filter(isLeft).map((peer) => connectRequest(peer)),
        done,
      );
    this.runAll(newPeers, () => this.attach(connect));
  }

  override newPeer(peer: Node): ControlRequest[] {
    return super.newPeer(peer).concat(this.cluster.throttle === undefined ? [] : this.rateRequest(peer));
  }

  rateRequest(peer: Node): ControlRequest {
    const { throttle } = this.cluster;
    const usual = {
      'c-plan-ahead': peerDeviceDefaults['c-plan-ahead'],
      ...this.connectionTo(peer)?.peerDevice,
    };
    const options = throttle === undefined ? usual : { 'c-plan-ahead': 0, 'resync-rate': throttle };
    return { command: 'peer-device-options', ...toPeer(peer), volume: 0, options, setDefaults: false };
  }

  protected override withPorts(ports: EnginePorts): EnginePorts {
    const allocate = (minor: number, words: number): Uint32Array => {
      const memory = new Uint32Array(words);
      this.sharedMemory.set(minor, memory);
      return memory;
    };
    return { ...ports, sharedMemory: { allocate, release: (minor) => void this.sharedMemory.delete(minor) } };
  }

  /** A peer that answers pings and leaves a request unanswered is in a deadlock, unless a fault explains it. */
  protected override tolerates(fault: PeerFault): boolean {
    const { world, hasStalled } = this.cluster;
    return super.tolerates(fault) && (hasStalled || world.now() - world.network.lastDisturbance <= AFTERMATH);
  }

  get canCrash(): boolean {
    return this.isIdle || (this.resumption !== undefined && !this.machine.isFrozen);
  }

  override stop(kind: StopKind): void {
    if (kind === 'power-lost' && this.cluster.layout.isByHand !== true)
      this.cluster.world.network.dropSentBy(this.address);
    super.stop(kind);
  }

  protected override stopped(): void {
    this.application = new ManagedApplication(this);
    this.sharedMemory = new Map();
    this.resumption = undefined;
    this.isStandby = false;
    this.cluster.observe();
  }

  override attach(done: Done = () => undefined): void {
    if (this.absence !== undefined) done();
    else
      this.attachEach(
        this.disks.filter(({ fails }) => !fails),
        done,
      );
  }

  /** Now, or the moment a disk that is on its way out has gone. */
  attachSoon(delay = 1): void {
    const isLeaving = this.diskState === DiskState.Failed || this.diskState === DiskState.Detaching;
    if (isLeaving) this.later(delay, () => this.attachSoon(Math.min(2 * delay, 1000)));
    else if (this.isIdle || (this.alive && this.resumption !== undefined)) this.attach();
  }

  override ask(request: ControlRequest, done?: Done): void {
    // The host may have stopped in the middle of the last thing that it was told.
    if (!this.alive) return;
    if (request.command === 'invalidate') this.needsFullSync = true;
    if (request.command === 'invalidate-remote')
      for (const peer of this.peers) peer.needsFullSync ||= peer.nodeId === request.peerNodeId;
    // A sequence of commands leaves no gap for a restart.
    this.pending++;
    super.ask(request, (reply) => {
      this.pending--;
      if (reply !== undefined && !isDone(reply))
        this.cluster.lastRefusal = `${request.command}: ${reply.infoTexts.join(' ') || reply.code}`;
      done?.(reply);
    });
  }
}
