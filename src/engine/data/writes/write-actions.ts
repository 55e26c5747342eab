/** What the rest of the engine asks of the writes on their way. */
import { ReplicationState } from '../../../control/contract/states';
import { type WriteActions } from '../../actions';
import { type Device } from '../../objects';
import { type StateChange } from '../../state/state-change';
import { forgetReadLease } from '../reads/read-lease';
import { retryWaiting } from '../waiting-requests';
import { repeatUnsafe } from './admit-write';
import { answerConfirmed, answerWithheld, giveUpConfirmation } from './complete-write';
import { beginUnconfirmedGeneration } from './confirm-generation';
import { drainWrites } from './drain-writes';
import { followOwnCache } from './own-cache';
import { owedSince } from './request-timer';
import { followFlushes } from './flush-requests';
import { hasUnansweredWrites, hasWritesInLog, loseRequests, markUnackedOutOfSync } from './lost-peer-writes';
import {
  announceDagtag,
  drainConnection,
  markUnackedForSource,
  markUnackedForTarget,
} from './receive-writes';
import { mayLackAcknowledged, noteNewTarget, resendRequests } from './resend-writes';
import { releaseRetainedWrites, restartAllWrites, reviewRetainedWrites } from './retained-writes';
import { flushPeerAck, startNewEpoch } from './transfer-log';
import { hasUnsent } from './undurable-writes';
import { lookAtFlushes } from './waiting-flushes';

const waitsForBitmap = (repl: ReplicationState): boolean =>
  repl === ReplicationState.WFBitMapS || repl === ReplicationState.WFBitMapT;

/** Waiting requests are looked at again; resends and cancellations noted in the commit are done. */
function stateCommitted(change: StateChange): void {
  const { Off, WFBitMapT } = ReplicationState;
  for (const { device } of change.devices) forgetReadLease(device);
  change.devices.forEach(followOwnCache);
  for (const { connection } of change.links) {
    const { io } = connection;
    if (io.cancelDue) loseRequests(connection);
    else if (io.resendDue) resendRequests(connection);
    io.cancelDue = io.resendDue = false;
  }
  reviewRetainedWrites(change.resource);
  for (const { device, peers } of change.devices) {
    peers.forEach(noteNewTarget);
    for (const { peerDevice, old: before, new: after } of peers) {
      // A connect takes its time to commit: there it is what was compared.
      if (after.repl === WFBitMapT && before.repl !== WFBitMapT && before.repl !== Off)
        peerDevice.io.handshakeUuid = device.backing?.superblock.currentUuid ?? 0n;
      if (waitsForBitmap(before.repl) && after.repl <= ReplicationState.Established) {
        // The exchange came to nothing (a disk was lost): the next one begins anew.
        peerDevice.io.bitmapReceiver = undefined;
        peerDevice.io.bitmapReceived = false;
      }
    }
    goOn(device);
  }
  answerConfirmed(change.resource);
}

/** Requests that had to wait are looked at again, those first that the application takes for done. */
function goOn(device: Device): void {
  repeatUnsafe(device);
  retryWaiting(device);
}
function goOnSoon(device: Device): void {
  const run = (): void => {
    goOn(device);
    lookAtFlushes(device.resource);
  };
  device.resource.host.ports.scheduler.soon({ run });
}

export const writeActions: WriteActions = {
  startNewEpoch,
  announceDagtag,
  flushPeerAck,
  hasWritesInTransferLog: hasWritesInLog,
  hasUnsentWrites: hasUnsent,
  hasUnansweredWrites,
  owedSince,
  mayLackAcknowledged,
  markUnackedOutOfSync,
  markUnackedForSource,
  markUnackedForTarget,
  resendRequests: (connection) => void (connection.io.resendDue = true),
  cancelRequests: (connection) => void (connection.io.cancelDue = true),
  releaseRetainedWrites,
  restartAllWrites,
  // What waits is looked at after every commit.
  restartSuspendedRequests: () => undefined,
  releaseSuspendedCompletions: (resource) =>
    resource.host.ports.scheduler.soon({ run: () => giveUpConfirmation(resource) }),
  requestsMayGoOn: goOnSoon,
  generationBegan: beginUnconfirmedGeneration,
  generationStored: (peerDevice) => {
    peerDevice.currentUuidUnconfirmed = false;
    answerConfirmed(peerDevice.resource);
  },
  newCurrentUuidSettled: (device) => {
    device.io.uuidRotationAsked = false;
    answerWithheld(device);
    goOnSoon(device);
  },
  stateCommitted,
  followFlushes,
  drainConnection,
  dataStreamDrained: () => undefined,
  drainWrites,
};
