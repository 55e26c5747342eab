/** A node under the checker, which also watches the commands that it is given. */
import { type ControlRequest } from '../../contract/requests';
import { ConnectionState, DiskState, Role } from '../../contract/states';
import { sameUuid } from '../../engine/model/lineage';
import { type PeerFault } from '../../engine/model/packet-handler';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { type NodeLayout } from '../cluster/layout';
import { type Done, Node } from '../cluster/node';
import { Violation } from '../cluster/violation';
import { type Position } from './position';
import { Application } from '../careful/application';
import { type CheckedCluster } from './checked-cluster';

/** After so many milliseconds without a cut link, whoever does not answer is to blame. */
const QUIET = 30_000;

export class CheckedNode extends Node {
  declare readonly cluster: CheckedCluster;
  application: Application = new Application(this);
  /** The operator is in the middle of changing the role. */
  changingRole = false;
  /** `resume-io` was given in this life: what cannot be served from then on fails. */
  askedToResume = false;
  /** When it was Primary last, it had no disk, or one that had failed. */
  wroteElsewhere = false;
  /** Code of the last answer to `drbdadm attach`: 150 where its data are not what the others have. */
  attachAnswer: number | undefined;

  constructor(cluster: CheckedCluster, index: number, layout: NodeLayout) {
    super(cluster, index, layout);
    // The last user has gone when a demotion begins, and the next one waits: the peers have been told of it.
    this.machine.log.listener = (line) => {
      if (line.includes('Auto-demote failed: Device is held open'))
        throw new Violation(`${this.name}: ${line}`);
    };
  }

  override get inFlight(): number {
    return this.application.inFlight;
  }

  override boot(): void {
    this.cluster.nodeStarts(this);
    super.boot();
    this.application = new Application(this);
    this.changingRole = this.askedToResume = false;
  }

  protected override stopped(): void {
    this.application.hostStopped();
    this.cluster.nodeStopped(this);
  }

  protected override tolerates(fault: PeerFault): boolean {
    const { world } = this.cluster;
    return super.tolerates(fault) && world.now() - world.network.lastDisturbance <= QUIET;
  }

  override attach(): void {
    super.attach((reply) => (this.attachAnswer = reply?.code ?? this.attachAnswer));
  }

  override ask(request: ControlRequest, done?: Done): void {
    const { cluster } = this;
    if (request.command === 'resume-io') this.askedToResume = true;
    const target = request.command === 'invalidate-remote' ? cluster.nodes[request.peerNodeId] : this;
    const invalidated =
      request.command.startsWith('invalidate') && target ? cluster.invalidates(target) : undefined;
    super.ask(request, (reply) => {
      invalidated?.();
      done?.(reply);
    });
    if (request.command === 'detach' && request.force) cluster.gaveUpDisk(this);
  }

  /** The current UUID of `peer`, on its disk or on the way there, is one that this node has or remembers. */
  knowsGenerationOf(peer: CheckedNode): boolean {
    const [own, other] = [this.disk.superblock, peer.disk.superblock];
    if ('defect' in own || 'defect' in other) return false;
    // The end of a resync may not have got to the medium yet.
    if ((other.flags & DeviceFlag.CONSISTENT) === 0 && peer.diskState <= DiskState.Inconsistent) return true;
    const known = [own.currentUuid, ...own.historyUuids, ...own.peers.map((slot) => slot.bitmapUuid)];
    const knows = (uuid: bigint): boolean => known.some((one) => one !== 0n && sameUuid(one, uuid));
    return knows(other.currentUuid) && knows(peer.engine?.currentUuid ?? other.currentUuid);
  }

  /** Both disks have the same current UUID, and this one has no newer data. */
  sharesGenerationWith(peer: CheckedNode): boolean {
    const { superblock, currentUuid } = this.disk;
    if ('defect' in superblock) return false;
    // The Primary uses the previous UUID if its disk failed when it was to store this one.
    const unwritten = this.engine?.unannouncedUuid;
    if (unwritten !== undefined && (unwritten.uuid & ~1n) === currentUuid)
      return (unwritten.predecessor & ~1n) === peer.disk.currentUuid;
    return currentUuid === peer.disk.currentUuid && superblock.peers[peer.nodeId]?.bitmapUuid === 0n;
  }

  /** A new UUID or a write of such a Primary may still be on its way here, also when its host has stopped since. */
  get hearsDisklessPrimary(): boolean {
    return this.peers.some((peer) => {
      const view = this.viewOf(peer);
      if (view?.peerRole === Role.Primary) return view.pdsk === DiskState.Diskless || peer.wroteElsewhere;
      // That it is Primary may be on its way as well.
      const isStale = peer.viewOf(this)?.cstate !== ConnectionState.Connected;
      return peer.wroteElsewhere && isStale && view?.cstate === ConnectionState.Connected;
    });
  }

  /** The node whose disk serves its reads: itself if it is UpToDate, else an UpToDate peer. */
  get dataSource(): CheckedNode | undefined {
    return this.diskIsUpToDate ? this : this.peers.find((peer) => this.seesUpToDate(peer));
  }

  /** What its disk must hold now, according to the model. */
  get position(): Position {
    return this.cluster.positions.current(this.name);
  }
}
