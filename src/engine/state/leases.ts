/**
 * The granting end of the read lease (docs/internals/read-lease.md). A node that answers a ping is bound to that peer for a while. If the
 * connection ends before, the peer may not have noticed and may still serve reads. So nobody is promoted with our vote until that time.
 */
import { ConnectionState, type Role } from '../../contract/states';
import { type Connection, type Resource } from '../model/objects';
import { whenStateOrAfter } from '../model/waiters';

/** Milliseconds for which an answered ping binds the node that answered. */
export const leaseTerm = ({ options }: Connection): number => (options.pingTimeout * 100) / 2;

/** Called for each ping, and for a new connection: an earlier daemon, or the resource before its `down`, may have answered one just now. */
export function grantLease(connection: Connection): void {
  const { resource, peerNodeId } = connection;
  resource.grantedLeases.set(peerNodeId, resource.time + leaseTerm(connection));
}

/** The peer has agreed to the disconnect, so it no longer counts on us. */
export function endGrantedLease({ resource, peerNodeId }: Connection): void {
  resource.grantedLeases.delete(peerNodeId);
}

/** Milliseconds until no node that we have lost can count on us any more. `role`: only nodes that last had it. */
export function untilLeasesEnd(resource: Resource, role?: typeof Role.Primary): number {
  // A node that has never voted has granted nothing.
  if (!resource.usesQuorum || resource.devices.every(({ vote }) => vote.uuid === 0n)) return 0;
  let end = resource.time;
  for (const [node, until] of resource.grantedLeases) {
    const connection = resource.connectionTo(node);
    const isLost = connection?.now.cstate !== ConnectionState.Connected;
    if (isLost && (role === undefined || connection?.lastPeerRole === role)) end = Math.max(end, until);
  }
  return end - resource.time;
}

/** Calls `done` when `untilLeasesEnd` is over, possibly at once. */
export function whenLeasesEnd(
  resource: Resource,
  role: typeof Role.Primary | undefined,
  done: () => void,
): void {
  const isOver = (): boolean => untilLeasesEnd(resource, role) <= 0;
  if (isOver()) return done();
  whenStateOrAfter(resource, Math.ceil(untilLeasesEnd(resource, role)), isOver, () =>
    whenLeasesEnd(resource, role, done),
  );
}
