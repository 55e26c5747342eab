/**
 * A peer that disconnects may only be restarting its daemon, and a disk that was UpToDate until a resync began will soon be UpToDate again.
 * A Primary that needs that peer for quorum or data briefly suspends I/O, whatever `on-no-quorum` and `on-no-data-accessible` say, and a
 * tiebreaker that returns in time gives its vote again.
 */
import { ConnectionState, ReplicationState } from '../../contract/states';
import { isStale } from '../facts/data-trust';
import { type Connection, type Resource, wantsBitmap } from '../model/objects';
import { logLine } from '../model/object-log';
import { configuredOptions } from '../options';
import { changeState } from '../state/transaction';
import { regainTiebreaker } from './recall-state';
import { isOrWasPrimary } from './resource-record';

/** Milliseconds from the disconnect: for the peer to connect, even on a busy host, and for its handshake and resync to end. */
const [CONNECT_WAIT, RESYNC_WAIT] = [15_000, 30_000];
/** Milliseconds: the polling interval, and the time after which a disk counts as hanging. */
const [LOOK, HANGS] = [50, 1_000];

/** The peers that each resource waits for. */
const awaited = new WeakMap<Resource, Set<Connection>>();

export const canServe = ({ devices }: Resource): boolean =>
  devices.every(({ now, hasData }) => now.haveQuorum && hasData);

export const isBack = ({ now, peerDevices }: Connection): boolean =>
  now.cstate === ConnectionState.Connected &&
  peerDevices.every((peer) => peer.now.repl !== ReplicationState.Off);

/** A resync that we ask for begins only with the commit, which may take longer than a poll. */
const isCatchingUp = ({ peerDevices, resource }: Connection): boolean =>
  resource.twopc.asksForResync || peerDevices.some(({ now }) => isStale(now.pdsk));

/** Returns a function, to be called at every poll, that tells whether a disk hangs here or on another node: no peer can connect then. */
function watchForHang({ devices, host, io: { flushes } }: Resource): () => boolean {
  let [work, workedAt] = [-1, 0];
  return () => {
    const now = host.ports.scheduler.now();
    const done = devices.reduce((sum, { io }) => sum + io.completedUpTo + io.readSectors, 0);
    const isIdle = flushes.length === 0 && devices.every(({ io }) => io.upperPending === 0);
    if (done !== work || isIdle) [work, workedAt] = [done, now];
    return now - workedAt > HANGS || devices.some(({ io }) => (io.diskWatch?.longestWait ?? 0) > HANGS);
  };
}

/** A Primary starts to wait only while it still has quorum and data. Setting the resource's options ends the wait. */
export function awaitPeer(connection: Connection): void {
  if (!connection.resource.isPrimary) awaitDisklessPrimary(connection);
  else if (canServe(connection.resource)) waitFor(connection);
}

/** Waits for a diskless Primary. It is also our tiebreaker, and has quorum only if one of its disks has. */
function awaitDisklessPrimary(connection: Connection): void {
  const { resource, peerDevices } = connection;
  if (!isOrWasPrimary(connection) || peerDevices.some(wantsBitmap)) return;
  const until = resource.time + RESYNC_WAIT;
  const look = (): void => {
    if (resource.unregistered || resource.time >= until) return;
    if (isBack(connection)) regainTiebreaker(resource);
    if (!isBack(connection) || !canServe(resource)) resource.after(LOOK, look);
  };
  resource.after(LOOK, look);
}

/** The resource left its peers for a reload that was then refused. If that cost it quorum or data, it waits for them. */
export function awaitLeftPeers(resource: Resource): void {
  if (canServe(resource)) return;
  resource.connections.filter((connection) => !isBack(connection)).forEach(waitFor);
  changeState(resource, { tag: 'reload', hard: true, forceRecalc: true });
}

function waitFor(connection: Connection): void {
  const { resource } = connection;
  const peers = awaited.get(resource) ?? new Set();
  if (!resource.isPrimary || peers.has(connection)) return;
  awaited.set(resource, peers.add(connection));
  let since = resource.time;
  const hangs = watchForHang(resource);
  suspendInsteadOfFailing(resource);
  const look = (): void => {
    const isPrimary = resource.isPrimary;
    const isHere = isBack(connection);
    if (isHere && isPrimary) regainTiebreaker(resource);
    if (hangs() && canServe(resource)) since = resource.time;
    const { turn } = connection.link;
    if (!canServe(resource)) turn?.hurry();
    const isLate = resource.time - since >= (isHere || turn !== undefined ? RESYNC_WAIT : CONNECT_WAIT);
    if (isPrimary && !isLate && !(isHere && canServe(resource) && !isCatchingUp(connection)))
      return void resource.after(LOOK, look);
    peers.delete(connection);
    if (peers.size === 0) failAsConfigured(resource, connection);
  };
  resource.after(LOOK, look);
}

function suspendInsteadOfFailing(resource: Resource): void {
  const configured = configuredOptions(resource.options);
  resource.options = {
    ...configured,
    onNoQuorum: 'suspend-io',
    onNoDataAccessible: 'suspend-io',
    configured,
  };
}

function failAsConfigured(resource: Resource, connection: Connection): void {
  const { configured } = resource.options;
  if (configured === undefined) return;
  resource.options = configured;
  if (resource.unregistered || canServe(resource)) return;
  logLine(connection, 'info', 'Has not returned as after a restart of its daemon or a short resync');
  changeState(resource, { tag: 'restart', hard: true, forceRecalc: true }, () => {
    if (configured.onNoDataAccessible === 'io-error') resource.next.suspNoData = false;
  });
}
