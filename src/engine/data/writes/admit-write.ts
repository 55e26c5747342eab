/** The steps of an application write before its submission: admission, conflicts, activity log (engine.md 10.1, 10.2). */
import { hasUpToDateDisk } from '../../facts/derived';
import {
  hasUnannouncedDetach,
  isBlocked,
  isSendBufferFull,
  takesRequests,
  writableBacking,
} from '../../facts/may-write';
import { awaitsLossOfDisk } from '../../facts/unflushed-writes';
import { APP_WRITES, IntervalKind, RESYNC_ON_DISK } from '../../model/interval-set';
import { logLine } from '../../model/object-log';
import { type Device } from '../../model/objects';
import { type WriteFlow, type WriteRequest } from '../../model/write-request';
import { Errno, type ErrnoCode } from '../../ports';
import { askForNewUuid } from '../../uuid/create-needed-uuid';
import { noteWriteAdmitted } from '../../uuid/last-writes';
import { wakeConflicts } from '../conflicts';
import { watchCongestion } from '../congestion/detect-congestion';
import { answer, releaseExtents } from './complete-write';
import { giveUpRetained, nextToResend, resendFrom } from './retained-data';
import { localDone, submit } from './submit-write';

/** `areResent`: retained writes go before all other requests. */
const takesWrites = (device: Device, areResent: boolean): boolean =>
  (areResent ? takesRequests(device) : !isBlocked(device)) && !hasUnannouncedDetach(device);

/** Starts a write, or retries one that had to wait. It never completes before this function returns. */
export function startWrite(request: WriteRequest): void {
  const { device } = request;
  if (!device.resource.isPrimary) {
    logLine(device, 'error', 'Rejected WRITE request, not in Primary role.');
    answer(request, Errno.EIO);
  } else if (device.admission === 'fails') answer(request, Errno.EIO);
  else if (request.waiter.isObsolete?.()) answer(request, Errno.EAGAIN);
  else if (!takesWrites(device, false)) device.io.waiting.push(request);
  else if (isSendBufferFull(device)) awaitNetwork(request);
  else if (device.newUuid.isNeeded) {
    device.io.waiting.push(request);
    askForNewUuid(device);
  } else if (!hasUpToDateDisk(device)) {
    const { sector, sectors } = request;
    logLine(device, 'error', `IO ERROR: neither local nor remote data, sector ${sector}+${sectors}`);
    answer(request, Errno.EIO);
  } else admit(request);
}
/** Polling interval in milliseconds. A stream signals only when it is nearly empty, and the link would be idle by then. */
const LOOK_AT_SEND_BUFFER = 2;

function awaitNetwork(request: WriteRequest): void {
  const { device } = request;
  const { io, resource } = device;
  io.waiting.push(request);
  io.sendBufferTimer ??= resource.after(LOOK_AT_SEND_BUFFER, () => {
    io.sendBufferTimer = undefined;
    device.peerDevices.forEach(watchCongestion);
    resource.host.actions.requestsMayGoOn(device);
  });
}

function admit(request: WriteRequest): void {
  const { device } = request;
  noteWriteAdmitted(device);
  device.io.intervals.insert(request);
  tryPastConflicts(request);
}
const CONFLICTING = APP_WRITES | IntervalKind.PeerWrite | IntervalKind.ResyncWrite | IntervalKind.ResyncRead;

function tryPastConflicts(request: WriteRequest): void {
  const { device } = request;
  if (!device.io.intervals.mustWait(request, CONFLICTING)) return takeExtents(request);
  device.io.conflicts.push({ retryAfterConflict: () => goOnAfterWait(request, tryPastConflicts) });
}

function takeExtents(request: WriteRequest): void {
  const backing = writableBacking(request.device);
  request.backing = backing;
  if (backing === undefined || backing.activityLog.begin(request.sector, request.sectors, request))
    submitInTurn(request);
}

function extentsActive(request: WriteRequest, error: ErrnoCode): void {
  // The disk is going away: the peers may still take the write.
  if (error !== 0) request.backing = undefined;
  goOnAfterWait(request, submitInTurn);
}
function goOnAfterWait(request: WriteRequest, step: (request: WriteRequest) => void): void {
  if (isToStartAgain(request)) startAgain(request);
  else step(request);
}
/** A resync reply may have overtaken the write while it waited. */
function submitInTurn(request: WriteRequest): void {
  const { intervals, conflicts } = request.device.io;
  if (!intervals.find(request.sector, request.sectors, RESYNC_ON_DISK)) return submit(request);
  conflicts.push({ retryAfterConflict: () => goOnAfterWait(request, submitInTurn) });
}
/** Each condition of `startWrite` holds again at the submission: a forced demotion, for one, does not wait for admitted writes. */
const isToStartAgain = ({ device, repeats }: WriteRequest): boolean =>
  !device.resource.isPrimary ||
  device.admission === 'fails' ||
  !takesWrites(device, repeats) ||
  device.newUuid.isNeeded ||
  !hasUpToDateDisk(device);
/** The state changed while the request waited: it has to be admitted again. */
function startAgain(request: WriteRequest): void {
  request.device.io.countLostWrite();
  releaseExtents(request);
  request.device.io.intervals.remove(request);
  wakeConflicts(request.device);
  request.backing = undefined;
  if (request.repeats) resendFrom(request);
  else startWrite(request);
}
/** Resends the retained writes, which the application has seen complete, before any other request. */
export function resendRetained(device: Device): void {
  const { io, resource } = device;
  if (io.toResend === 0) return;
  if (!resource.isPrimary) giveUpRetained(device);
  // A disk that has sent P_NEG_ACK would refuse them again; its peer is about to report the failure.
  else if (!takesWrites(device, true) || !hasUpToDateDisk(device) || awaitsLossOfDisk(device)) return;
  else if (device.newUuid.isNeeded) askForNewUuid(device);
  else resendInOrder(device);
}
function resendInOrder(device: Device): void {
  const { io } = device;
  const count = io.toResend;
  let sent = 0;
  // An attempt that fails at once ends the loop.
  for (let request; io.toResend === count - sent && (request = nextToResend(device)); sent++) admit(request);
  if (sent > 0) logLine(device, 'info', `sending ${sent} writes again that were not durable`);
  if (io.toResend > 0) io.conflicts.push({ retryAfterConflict: () => resendRetained(device) });
}

export const writeFlow: WriteFlow = { extentsActive, localDone };
