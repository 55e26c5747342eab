/** Begin and end of the exchange of sizes, UUIDs and states inside a connect transaction (engine.md 5.4). */
import { type Connection } from '../model/objects';
import { wakeStateWaiters } from '../model/waiters';
import { sendInitialParameters } from '../send/announce';

export function beginHandshake(connection: Connection): void {
  for (const peerDevice of connection.peerDevices) {
    peerDevice.inHandshake = true;
    peerDevice.staged = undefined;
    peerDevice.initialStateReceived = false;
    peerDevice.uuidsReceived = false;
    peerDevice.primaryWorksOn = 0n;
    peerDevice.begunDuringSync = [];
    peerDevice.haveSizes = false;
    peerDevice.newStorageAtConnect = false;
    peerDevice.io.sequence = 0;
  }
  for (const peerDevice of connection.peerDevices) sendInitialParameters(peerDevice);
}

/** The connect transaction was aborted. */
export function endHandshake(connection: Connection | undefined): void {
  if (connection === undefined) return;
  for (const peerDevice of connection.peerDevices) {
    peerDevice.inHandshake = false;
    peerDevice.staged = undefined;
    peerDevice.initialStateSent = false;
    peerDevice.device.outdateOnTwopcCommit = false;
  }
  wakeStateWaiters(connection.resource);
}

export function forgetSession(connection: Connection): void {
  for (const peerDevice of connection.peerDevices) {
    peerDevice.inHandshake = false;
    peerDevice.staged = undefined;
    peerDevice.initialStateSent = false;
    peerDevice.initialStateReceived = false;
    peerDevice.uuidsReceived = false;
    peerDevice.reconciliationResync = false;
    peerDevice.resyncAgain = 0;
    peerDevice.rsSourceMissedEnd = false;
    peerDevice.rsPeerMissedEnd = false;
  }
  wakeStateWaiters(connection.resource);
}
