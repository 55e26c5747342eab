/**
 * While connected, both sides decide on a resync independently, from the UUIDs that they last exchanged. They may come to different
 * results, and then no bitmap arrives.
 */
import { isBitmapExchange } from '../facts/derived';
import { type Connection, type PeerDevice } from '../model/objects';
import { reconnectBecause } from '../model/packet-handler';
import { whenStateChanges } from '../model/waiters';

const PATIENCE_MILLISECONDS = 10_000;

export const exchangesBitmaps = ({ now }: PeerDevice): boolean => isBitmapExchange(now.repl);
const waits = (peer: PeerDevice): boolean => exchangesBitmaps(peer) && peer.session.peerBitmap.isAwaited;

/** If no bitmap arrives in time, the nodes reconnect and compare everything again. */
export function expectBitmap(connection: Connection, peerDevices: readonly PeerDevice[]): void {
  const { resource, link } = connection;
  const timer = resource.after(
    PATIENCE_MILLISECONDS,
    link.attempt.guard(() => {
      if (link.up && peerDevices.some(waits)) reconnectBecause(connection, 'No bitmap for the resync');
    }),
  );
  // A later resync has a timeout of its own.
  whenStateChanges(resource, () => {
    if (peerDevices.some(exchangesBitmaps)) return false;
    timer.cancel();
    return true;
  });
}
