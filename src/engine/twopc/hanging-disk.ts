/**
 * A Secondary whose disk hangs cannot vote on a connect, and so keeps all nodes that it reaches from connecting to others, forever if
 * there is no `disk-timeout`. A Primary drops it by `ko-count`. From other peers the Secondary disconnects by itself, and stays away.
 */
import { ConnectionState, Role } from '../../contract/states';
import { logLine } from '../model/object-log';
import { type Connection } from '../model/objects';

/** We are Secondary, and one of our disks has not answered for as long as this peer would wait. */
export function hangsTooLongFor({ resource, options }: Connection): boolean {
  const limit = options.koCount * options.timeout * 100;
  if (limit === 0 || resource.now.role === Role.Primary) return false;
  return resource.devices.some(({ io }) => (io.diskWatch?.longestWait ?? 0) > limit);
}

/** Drops the connection if our disk hangs. Called while the peer waits for a reply that needs disk I/O. */
export function leaveIfDiskHangs(connection: Connection): void {
  if (connection.now.cstate !== ConnectionState.Connected || !hangsTooLongFor(connection)) return;
  logLine(connection, 'warning', 'Local backing device hangs, and holds up the peer');
  connection.resource.host.actions.failConnection(connection, ConnectionState.NetworkFailure);
}
