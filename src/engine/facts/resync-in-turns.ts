/**
 * Resyncing new storage to all peers at once would cost a Primary its quorum. So the resize starts no resync, and the peers are resynced
 * one after the other, each when the Primary can do without it (reconcile/due-resyncs.ts).
 */
import { ConnectionState, Role } from '../../control/contract/states';
import { type Resource } from '../model/objects';

export const resyncsInTurns = ({ now, requiresCopies, connections }: Resource): boolean =>
  requiresCopies &&
  (now.role === Role.Primary || connections.some((peer) => peer.now.peerRole === Role.Primary)) &&
  connections.every(
    ({ now: { cstate }, capabilities }) =>
      cstate < ConnectionState.Connected || capabilities.resyncsEqualUuids,
  );
