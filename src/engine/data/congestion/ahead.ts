/** The congested side of pull-ahead, from entering Ahead until it becomes SyncSource (engine.md 10.9, wire-protocol.md 8.7). */
import { ReplicationState, Role } from '../../../contract/states';
import { UUID_FLAG } from '../../../wire/uuids110';
import { isSyncSource, peerSays, resyncSuspended } from '../../facts/derived';
import { type Connection, type PeerDevice, type Resource } from '../../model/objects';
import { noteReplicationStopped, renewDecision } from '../../out-of-sync/peer-data';
import { announceAllBits } from '../../out-of-sync/set-bits';
import { noteReportedReplication } from '../../state/peer-reports';
import { afterDeferred, changeState } from '../../state/transaction';
import { hasUnflushedUpTo } from '../peers';
import { exceedsResyncLimit } from '../resync/parallel-resyncs';
import { runBeforeResyncHelper } from '../resync/resync-start';
import { holdRequests } from '../writes/drain-writes';

/** Congestion within this many milliseconds of leaving Ahead is a relapse, unless that resync has ended and the writer had paused. */
const RELAPSE_WITHIN = 60_000;
/** Milliseconds between two checks, and so the shortest stay in Ahead. */
const LOOK_INTERVAL = 1000;
/** The link's rate may have been measured during a stall, so after this many milliseconds the resync is tried at any write rate. */
const FIRST_PATIENCE = 60_000;
const MOST_PATIENCE = 30 * 60_000;

/** All volumes of a connection go Ahead together, so that the peer keeps them all at one point in time. */
export function pullAhead(connection: Connection, volumes: readonly PeerDevice[], edit: () => void): void {
  const { resource, io } = connection;
  const unannounced = volumes.filter(({ now }) => !isSyncSource(now.repl));
  const isRelapse = unannounced.length < volumes.length || resource.time - io.leftAheadAt < RELAPSE_WITHIN;
  io.relapses = isRelapse ? io.relapses + 1 : 0;
  changeInOrder(resource, 'congestion', edit);
  for (const peerDevice of volumes) {
    noteReplicationStopped(peerDevice);
    noteReportedReplication(peerDevice, ReplicationState.Established);
  }
  afterDeferred(resource, () => unannounced.filter(isAhead).forEach(announceAllBits));
  watchAhead(connection, volumes);
}

/** Writes wait until the peer has been sent the new state, which it needs to interpret them. */
function changeInOrder(resource: Resource, tag: string, edit: () => void): void {
  const releases = resource.devices.map(holdRequests);
  changeState(resource, { hard: true, verbose: true, tag }, edit);
  afterDeferred(resource, () => releases.forEach((release) => release()));
}

const isAhead = ({ now }: PeerDevice): boolean => now.repl === ReplicationState.Ahead;

/** Polls whether to leave Ahead. The kernel module checks only when a write ends, and stays Ahead if the writer stops too early. */
function watchAhead(connection: Connection, volumes: readonly PeerDevice[]): void {
  const { resource, io } = connection;
  const start = { time: resource.time, dagtag: resource.dagtag };
  const backlog = io.sentWrites.unconfirmedSectors;
  const decisions = volumes.map(({ decision }) => decision);
  let last = start;
  const onTimer = (): void => {
    const waiting = volumes.filter((one, i) => isAhead(one) && one.decision === decisions[i]);
    if (waiting.length === 0) return;
    const time = resource.time;
    const writeRate = (resource.dagtag - last.dagtag) / Math.max(1, time - last.time);
    last = { time, dagtag: resource.dagtag };
    resource.after(LOOK_INTERVAL, onTimer);
    if (hasUnflushedUpTo(connection, start.dagtag)) return;
    const linkRate = backlog / Math.max(1, io.confirmedAt - start.time);
    if (isTimeToCatchUp(connection, time - start.time, writeRate, linkRate))
      for (const peerDevice of waiting) if (isReady(peerDevice)) catchUp(peerDevice, writeRate === 0);
  };
  resource.after(LOOK_INTERVAL, onTimer);
}

/**
 * The kernel module starts the resync one second after the queue has drained; a writer that is still too fast then sends it Ahead again,
 * forever, with an Inconsistent peer. Here the peer keeps its consistent, older data until the writer is slow enough for the resync to have
 * a chance. Each relapse halves the write rate that is accepted, and doubles the patience. Rates are sectors per millisecond.
 */
function isTimeToCatchUp(to: Connection, elapsed: number, writeRate: number, linkRate: number): boolean {
  if (to.options.onCongestion !== 'pull-ahead') return true;
  const caution = 2 ** Math.min(to.io.relapses, 5);
  return writeRate * caution <= linkRate / 2 || elapsed >= Math.min(FIRST_PATIENCE * caution, MOST_PATIENCE);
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
  peerDevice.session.lastReplState === ReplicationState.Behind || !peerSays(peerDevice, UUID_FLAG.FROM_UDRBD);

/** No bitmaps are exchanged: the peer has been told of every block. */
function catchUp(peerDevice: PeerDevice, isIdle: boolean): void {
  const { connection, device, resource } = peerDevice;
  // Makes the watch ignore this volume while the handler runs.
  renewDecision(peerDevice);
  runBeforeResyncHelper(peerDevice, 'source', () => {
    if (!isAhead(peerDevice)) return;
    connection.io.leftAheadAt = isIdle ? -Infinity : resource.time;
    changeInOrder(resource, 'postponed-resync', () => {
      peerDevice.next.repl = ReplicationState.SyncSource;
      peerDevice.next.resyncSuspMaxParallel = exceedsResyncLimit(device);
    });
  });
}
