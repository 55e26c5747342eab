/**
 * While connected, both sides decide on a resync independently, from the UUIDs that they last exchanged. They may come to different
 * results, and then no bitmap arrives.
 */
import { ConnectionState } from '../../control/contract/states';
import { isBitmapExchange } from '../facts/derived';
import { logLine } from '../model/object-log';
import { type Connection, type PeerDevice } from '../model/objects';
import { whenStateChanges } from '../model/waiters';

const PATIENCE_MILLISECONDS = 10_000;

export const exchangesBitmaps = ({ now }: PeerDevice): boolean => isBitmapExchange(now.repl);
const waits = (peer: PeerDevice): boolean => exchangesBitmaps(peer) && peer.session.peerBitmap.isAwaited;

/** If no bitmap arrives in time, the nodes reconnect and compare everything again. */
export function expectBitmap(connection: Connection, peerDevices: readonly PeerDevice[]): void {
  const { resource, link } = connection;
  const { attempt } = link;
  const timer = resource.host.ports.scheduler.after(PATIENCE_MILLISECONDS, {
    onTimer: () => {
      if (link.attempt !== attempt || !link.up || !peerDevices.some(waits)) return;
      logLine(connection, 'warning', 'No bitmap for the resync, connecting again.');
      resource.host.actions.failConnection(connection, ConnectionState.NetworkFailure);
    },
  });
  // A later resync has a timeout of its own.
  whenStateChanges(resource, () => {
    if (peerDevices.some(exchangesBitmaps)) return false;
    timer.cancel();
    return true;
  });
}
