/** The start and end of a session, and the handshake that starts it (engine.md 5.4). */
import { type Connection, type PeerDevice } from '../model/objects';
import { type Handshake, Session } from '../model/session';
import { wakeStateWaiters } from '../model/waiters';
import { sendInitialParameters } from '../send/announce';

/** Sends sizes, UUIDs and state of every volume. */
export function beginHandshake({ peerDevices }: Connection): void {
  for (const peerDevice of peerDevices) {
    beginSession(peerDevice);
    peerDevice.session.handshake = 'awaiting-state';
    peerDevice.session.writtenBefore = peerDevice.device.io.writtenSectors;
  }
  peerDevices.forEach(sendInitialParameters);
}

/** A refusal stays for the rest of the attempt, and a request to retry overrides it. */
export function noteHandshakeResult(
  { session }: PeerDevice,
  result: Exclude<Handshake, 'awaiting-state'>,
): void {
  if (result === 'retry' || (session.handshake !== 'retry' && session.handshake !== 'disconnect'))
    session.handshake = result;
}

/** No transaction covers the handshake with DRBD 8.4, so the state that we sent must not change until it is over. */
export const isComparing84 = ({ capabilities, peerDevices }: Connection): boolean =>
  capabilities.speaks84 && peerDevices.some(({ inHandshake }) => inHandshake);

/** The connect was committed. */
export function endHandshake({ peerDevices }: Connection): void {
  for (const { session } of peerDevices) session.handshake = undefined;
}

/** The connect was aborted, or the connection is lost. */
export function endSession(connection: Connection | undefined): void {
  if (connection === undefined) return;
  for (const peerDevice of connection.peerDevices) beginSession(peerDevice);
  wakeStateWaiters(connection.resource);
}

/** Makes the peer's next state packet trigger a UUID comparison. Both sides do this when a disk is forced UpToDate. */
export function compareAtNextState({ session }: PeerDevice): void {
  session.considerResync = true;
}

export function noteStateCompared({ session }: PeerDevice): void {
  session.considerResync = false;
}

function beginSession(peerDevice: PeerDevice): void {
  peerDevice.session.scope.end();
  peerDevice.session = new Session();
}
