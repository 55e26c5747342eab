/** Peers that do not answer (ko-count and timeout, engine.md 6.3). One timer per resource, running while there are requests. */
import { ConnectionState } from '../../../contract/states';
import { isConnected } from '../../facts/derived';
import { type Connection, type Resource } from '../../model/objects';
import { peerFault } from '../../model/packet-handler';
import { type WriteRequest } from '../../model/write-request';
import { bitOf } from '../../node-mask';
import { setState } from '../../state/transaction';

/** Milliseconds from the first request to the first check, and the minimum between two checks. */
const FIRST_LOOK = 1000;
const SHORTEST_PAUSE = 100;

/** A request was submitted. */
export function watchRequests(resource: Resource): void {
  if (resource.io.requestTimer === undefined) lookAfter(resource, FIRST_LOOK);
}
function lookAfter(resource: Resource, pause: number): void {
  resource.io.requestTimer = resource.after(pause, () => look(resource));
}

function look(resource: Resource): void {
  const now = resource.time;
  resource.io.requestTimer = undefined;
  const next = Math.min(...resource.connections.map((connection) => lookAtPeer(connection, now)));
  if (next !== Infinity) lookAfter(resource, Math.max(SHORTEST_PAUSE, next - now));
}

/** Checks the peer for a timeout. Returns the scheduler time of the next check. */
function lookAtPeer(connection: Connection, now: number): number {
  const { options, io } = connection;
  const limit = options.koCount * options.timeout * 100;
  if (limit === 0 || !isConnected(connection)) return Infinity;
  const write = io.sentWrites.first();
  const read = oldestRead(connection);
  const since = Math.min(write?.submittedAt ?? Infinity, read);
  const earliest = Math.max(since, connection.lastReconnectTime) + limit;
  if (now < earliest) return earliest;
  const settings = `${limit}ms > ko-count (${options.koCount}) * timeout (${options.timeout} * 0.1s)`;
  const owed = read + limit <= now || (write !== undefined && isAwaited(connection, write));
  if (owed) return giveUp(connection, `Remote failed to finish a request within ${settings}`);
  // The write is acknowledged, but its epoch is not. The peer is not late as long as we have sent no barrier.
  if (write === undefined || io.sentWrites.isOpen(write.epoch)) return now + limit;
  if (now < io.barrierSentAt + limit) return io.barrierSentAt + limit;
  const times = `(sent at ${Math.floor(io.barrierSentAt)} jif; now=${Math.floor(now)} jif)`;
  return giveUp(connection, `Remote failed to answer a P_BARRIER ${times} within ${settings}`);
}
/** Scheduler time of the oldest read, write or barrier that the peer has not answered; Infinity: none. */
export function awaitedSince(connection: Connection): number {
  const { io } = connection;
  const write = io.sentWrites.first();
  const read = oldestRead(connection);
  if (write === undefined) return read;
  if (isAwaited(connection, write)) return Math.min(read, write.submittedAt);
  return io.sentWrites.isOpen(write.epoch) ? read : Math.min(read, io.barrierSentAt);
}
const isAwaited = ({ peerNodeId }: Connection, { pendingMask }: WriteRequest): boolean =>
  (pendingMask & bitOf(peerNodeId)) !== 0;
const oldestRead = (connection: Connection): number =>
  connection.resource.io.reads
    .all()
    .filter(({ peerDevice }) => peerDevice?.connection === connection)
    .reduce((oldest, { submittedAt }) => Math.min(oldest, submittedAt), Infinity);
function giveUp(connection: Connection, text: string): number {
  connection.resource.host.reportPeerFault({
    ...peerFault(connection, 'no-answer', text, 'warning'),
    event: { kind: 'request-timeout' },
  });
  setState(connection, { cstate: ConnectionState.Timeout }, { hard: true, tag: 'timeout' });
  return Infinity;
}
