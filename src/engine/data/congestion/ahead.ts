/** The congested side of pull-ahead, from entering Ahead until it becomes SyncSource (engine.md 10.9, wire-protocol.md 8.7). */
import { ReplicationState, Role } from '../../../control/contract/states';
import { UUID_FLAG } from '../../../wire/uuids110';
import { isSyncSource, peerSays, resyncSuspended } from '../../facts/derived';
import { type Connection, type PeerDevice, type Resource, type ResyncDecision } from '../../model/objects';
import { noteReplicationStopped, renewDecision } from '../../out-of-sync/peer-data';
import { announceAllBits } from '../../out-of-sync/set-bits';
import { type TimerWaiter } from '../../ports';
import { noteReportedReplication } from '../../state/peer-reports';
import { afterDeferred, changeState } from '../../state/transaction';
import { exceedsResyncLimit } from '../resync/parallel-resyncs';
import { runBeforeResyncHelper } from '../resync/resync-start';
import { holdRequests } from '../writes/drain-writes';
import { isTimeToCatchUp, LOOK_INTERVAL } from './catch-up-policy';

/** Congestion within this many milliseconds of leaving Ahead is a relapse, unless that resync has ended and the writer had paused. */
const RELAPSE_WITHIN = 60_000;

/** All volumes of a connection go Ahead together, so that the peer keeps them all at one point in time. */
export function pullAhead(connection: Connection, volumes: readonly PeerDevice[], edit: () => void): void {
  const { resource, io } = connection;
  const { scheduler } = resource.host.ports;
  const unannounced = volumes.filter(({ now }) => !isSyncSource(now.repl));
  const isRelapse = unannounced.length < volumes.length || scheduler.now() - io.leftAheadAt < RELAPSE_WITHIN;
  io.relapses = isRelapse ? io.relapses + 1 : 0;
  changeInOrder(resource, 'congestion', edit);
  for (const peerDevice of volumes) {
    noteReplicationStopped(peerDevice);
    noteReportedReplication(peerDevice, ReplicationState.Established);
  }
  afterDeferred(resource, () => unannounced.filter(isAhead).forEach(announceAllBits));
  new AheadWatch(connection, volumes).lookLater();
}

/** Writes wait until the peer has been sent the new state, which it needs to interpret them. */
function changeInOrder(resource: Resource, tag: string, edit: () => void): void {
  const releases = resource.devices.map(holdRequests);
  changeState(resource, { hard: true, verbose: true, tag }, edit);
  afterDeferred(resource, () => releases.forEach((release) => release()));
}

const isAhead = ({ now }: PeerDevice): boolean => now.repl === ReplicationState.Ahead;

/** Polls whether to leave Ahead. The kernel module checks only when a write ends, and stays Ahead if the writer stops too early. */
class AheadWatch implements TimerWaiter {
  private readonly since: number;
  /** Position in the stream of writes, and the sectors that the peer had yet to confirm there. */
  private readonly dagtag: number;
  private readonly backlog: number;
  private readonly decisions: readonly (ResyncDecision | undefined)[];
  private lookedAt: { readonly time: number; readonly dagtag: number };

  constructor(
    private readonly connection: Connection,
    private readonly volumes: readonly PeerDevice[],
  ) {
    const { resource, io } = connection;
    this.since = resource.host.ports.scheduler.now();
    this.dagtag = resource.dagtag;
    this.backlog = io.sentWrites.unconfirmedSectors;
    this.decisions = volumes.map(({ decision }) => decision);
    this.lookedAt = { time: this.since, dagtag: this.dagtag };
  }
  lookLater(): void {
    this.connection.resource.host.ports.scheduler.after(LOOK_INTERVAL, this);
  }
  onTimer(): void {
    const { connection } = this;
    const { resource, io, options } = connection;
    const waiting = this.volumes.filter((one, i) => isAhead(one) && one.decision === this.decisions[i]);
    if (waiting.length === 0) return;
    const time = resource.host.ports.scheduler.now();
    const writeRate = (resource.dagtag - this.lookedAt.dagtag) / Math.max(1, time - this.lookedAt.time);
    this.lookedAt = { time, dagtag: resource.dagtag };
    this.lookLater();
    if ((io.sentWrites.first()?.dagtag ?? Infinity) <= this.dagtag) return;
    const linkRate = this.backlog / Math.max(1, io.confirmedAt - this.since);
    const facts = { elapsed: time - this.since, writeRate, linkRate, relapses: io.relapses };
    if (options.onCongestion !== 'pull-ahead' || isTimeToCatchUp(facts))
      for (const peerDevice of waiting) if (isReady(peerDevice)) catchUp(peerDevice, writeRate === 0);
  }
}

export const isCommitting = ({ twopc }: Resource): boolean => twopc.local !== undefined || twopc.remoteActive;

function isReady(peerDevice: PeerDevice): boolean {
  const { io, now, device, connection, resource } = peerDevice;
  if (io.repliesOut.size > 0 || io.unacked > 0 || !hasFollowed(peerDevice)) return false;
  if (isCommitting(resource) || device.newUuid.isBeingCreated) return false;
  // A paused resync would make the peer Inconsistent needlessly. But a peer that was promoted has its I/O waiting for the resync.
  const wouldPause = resyncSuspended(now, device.now) || exceedsResyncLimit(device);
  return !wouldPause || connection.now.peerRole === Role.Primary;
}

/** The peer has reported Behind, so its earlier packets have arrived. A kernel module that was already Inconsistent does not report it. */
const hasFollowed = (peerDevice: PeerDevice): boolean =>
  peerDevice.session.lastReplState === ReplicationState.Behind ||
  !peerSays(peerDevice, UUID_FLAG.KNOWS_HOLES);

/** No bitmaps are exchanged: the peer has been told of every block. */
function catchUp(peerDevice: PeerDevice, isIdle: boolean): void {
  const { connection, device, resource } = peerDevice;
  // Makes the watch ignore this volume while the handler runs.
  renewDecision(peerDevice);
  runBeforeResyncHelper(peerDevice, 'source', () => {
    if (!isAhead(peerDevice)) return;
    connection.io.leftAheadAt = isIdle ? -Infinity : resource.host.ports.scheduler.now();
    changeInOrder(resource, 'postponed-resync', () => {
      peerDevice.next.repl = ReplicationState.SyncSource;
      peerDevice.next.resyncSuspMaxParallel = exceedsResyncLimit(device);
    });
  });
}
