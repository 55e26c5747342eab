/**
 * When a write completes, and what is out of sync afterwards (engine.md 10.4). `settle` completes it when our disk has
 * it, peers under protocol C have written it and those under B have received it; those under A are not waited for. A
 * new current UUID has to be stored first (uuid/await-followers.ts; on a diskless node confirm-uuid.ts).
 */
import { DiskState, Role } from '../../../control/contract/states';
import { isConnected } from '../../facts/derived';
import { isBlocked, writableBacking } from '../../facts/may-write';
import { isAbsentAndInSync } from '../../facts/node-data';
import { type Device, type Resource } from '../../model/objects';
import { reportViolation } from '../../model/violation';
import { whenStateChanges } from '../../model/waiters';
import { type WriteRequest } from '../../model/write-request';
import { bitOf } from '../../node-mask';
import { clearWritten } from '../../out-of-sync/clear-bits';
import { setLackingBits } from '../../out-of-sync/resynced-blocks';
import { Errno, type ErrnoCode } from '../../ports';
import { notePeerAck, retireRequests, startNewEpoch, startNewEpochSoon } from '../../send/transfer-log';
import { wakeConflicts } from '../conflicts';
import { confirmedDevices, isWithheld, stopAwaitingConfirmation } from './confirm-uuid';
import { completeFlushes } from './flush-requests';
import { awaitsRoom, becameSafe, retainData, retainForResend } from './retained-data';
import { lookAtFlushes } from './waiting-flushes';

export function releaseExtents(request: WriteRequest): void {
  request.backing?.activityLog.end(request.sector, request.sectors);
}

/** The completion does not wait for peers under protocol A. */
function isAwaited(request: WriteRequest): boolean {
  let mask = request.pendingMask;
  if (mask === 0) return false;
  for (const connection of request.device.resource.connections)
    if (connection.options.protocol === 'A') mask &= ~bitOf(connection.peerNodeId);
  return mask !== 0;
}

/**
 * A lost peer may have lost power, and with it what it had acknowledged. So writes complete only under a UUID that it
 * does not have; the kernel module completes those that it had acknowledged. A disk that was given up may never store
 * the UUID.
 */
const isStoringUuid = ({ newUuid, now }: Device): boolean =>
  newUuid.isBeingCreated && now.disk >= DiskState.Negotiating;

/** Completes the request if nothing is awaited any more, and retires what is done. */
export function settle(request: WriteRequest): void {
  const { device } = request;
  const { resource } = device;
  const isInLog = request.next !== undefined || resource.io.logTail === request;
  if (!isInLog || request.localPending) return;
  if (!request.completed) {
    if (isAwaited(request)) return;
    if (request.stage === 'open') {
      if (isWithheld(request) || isStoringUuid(device)) return;
      if (awaitsRoom(request)) return startNewEpoch(resource);
    }
    complete(request);
  }
  if (request.barrierMask !== 0) return;
  if (request.keeps || request.repeats) becameSafe(request);
  if (resource.io.logHead === request) retire(resource);
}

/**
 * Completes writes that waited for their UUID to be durable (engine.md 4.5), or for a disk that was detached before it
 * stored it.
 */
export function completeConfirmed(resource: Resource): void {
  const confirmed = confirmedDevices(resource);
  for (const device of resource.devices)
    if (device.newUuid.isBeingCreated || confirmed.includes(device)) completionWithheld(device);
  lookAtFlushes(resource);
}
/**
 * They fail, or the application gets what those peers said that are still there (2.6 step 12). If there is another reason to suspend I/O
 * they wait for the end of that.
 */
export function giveUpConfirmation(resource: Resource): void {
  if (resource.isSuspended && !resource.now.failIo) return;
  const connected = connectedNodes(resource);
  for (const device of resource.devices) {
    if (device.io.unconfirmedUuid === undefined) continue;
    stopAwaitingConfirmation(device);
    for (let request = resource.io.logHead; request; request = request.next)
      if (request.device === device && !request.completed) request.doubt(~connected);
    completionWithheld(device);
  }
}
export function connectedNodes({ connections }: Resource): number {
  let connected = 0;
  for (const peer of connections) if (isConnected(peer)) connected |= bitOf(peer.peerNodeId);
  return connected;
}
export function completionWithheld(device: Device): void {
  const waiting: WriteRequest[] = [];
  for (let request = device.resource.io.logHead; request; request = request.next)
    if (request.device === device && !request.completed) waiting.push(request);
  for (const request of waiting) settle(request);
}

export function retire(resource: Resource): void {
  retireRequests(resource, finishWrite);
  if (resource.io.flushRequests.length > 0) completeFlushes(resource);
}

/** Stricter than the kernel module: what only a target of a resync has is lost when it gets the rest. */
const okAtPeers = ({ okMask, partialMask }: WriteRequest): number => okMask & ~partialMask;

/**
 * Some disk that took it is still there, and nobody is about to replace what it holds. Stricter than the kernel module, to which a disk that
 * was lost or invalidated since counts as well.
 */
function isOnDisk(request: WriteRequest): boolean {
  const { device, backing, localOk } = request;
  if (localOk && backing === writableBacking(device) && device.now.disk > DiskState.Inconsistent) return true;
  const ok = okAtPeers(request);
  return device.peerDevices.some(
    ({ connection, now: { pdsk } }) =>
      (ok & bitOf(connection.peerNodeId)) !== 0 && pdsk === DiskState.UpToDate,
  );
}

/**
 * An UpToDate disk lacks the write: it has returned meanwhile, or has refused it and is about to say that it has failed. Only the out-of-sync
 * bits on our own disk would bring it there for certain.
 */
const missesSomeDisk = ({ device, backing, okMask }: WriteRequest): boolean =>
  (backing === undefined || backing !== writableBacking(device)) &&
  device.peerDevices.some(
    ({ now, peerNodeId }) => now.pdsk >= DiskState.UpToDate && (okMask & bitOf(peerNodeId)) === 0,
  );

/** The last look at a write that has succeeded. False: it starts afresh. */
function mayComplete(request: WriteRequest): boolean {
  const { device, okMask } = request;
  const { resource } = device;
  if (device.admission === 'fails') return true;
  if (missesSomeDisk(request)) return false;
  if (!device.now.haveQuorum && !resource.now.suspQuorum)
    reportViolation(resource, 'no write completes without quorum');
  for (const peer of device.peerDevices) {
    if ((okMask & bitOf(peer.peerNodeId)) !== 0 || !isAbsentAndInSync(peer)) continue;
    // It could not be created when the peer was lost.
    if (!device.newUuid.isNeeded)
      reportViolation(resource, 'no write completes while an absent disk that lacks it has our current UUID');
    return false;
  }
  return resource.violation === undefined;
}

function complete(request: WriteRequest): void {
  const { device } = request;
  const { resource } = device;
  const ok = isOnDisk(request) && request.stage === 'open' && mayComplete(request);
  // The kernel, too, restarts requests when the suspension ends (engine.md 10.2).
  const mayTryAgain =
    resource.isSuspended || request.stage === 'restarts' || request.localOk || okAtPeers(request) !== 0;
  request.enter(!ok && !request.repeats && mayTryAgain ? 'postponed' : 'completed');
  if (request.dagtag > device.io.completedUpTo) device.io.completedUpTo = request.dagtag;
  if (request.repeats) device.io.repeatedUpTo = request.dagtag;
  device.io.intervals.remove(request);
  if (request.epoch === resource.io.epoch) startNewEpochSoon(resource);
  wakeConflicts(device);
  if (!ok && request.repeats) return retainForResend(request);
  if (ok && awaitsQuorum(device)) return completeWithQuorum(request);
  if (ok) retainData(request);
  if (request.stage === 'completed') answer(request, ok && device.admission !== 'fails' ? 0 : Errno.EIO);
}

const awaitsQuorum = ({ resource, admission }: Device): boolean =>
  resource.now.suspQuorum && admission !== 'fails';

/**
 * No ack is outstanding, as when a peer is to get the write by resync, but there may be fewer copies than quorum
 * promises. Only the completion waits: the resync that brings quorum back needs these blocks. The write restarts if the
 * last disk that has it is lost meanwhile, or one that may lack it returns. A resent write must not overtake later
 * ones, and is handled in retained-data.ts.
 */
function completeWithQuorum(request: WriteRequest): void {
  const { device } = request;
  const again = request.repeats ? undefined : request.copy();
  retainData(request);
  whenStateChanges(device.resource, () => {
    if (again && (!isOnDisk(request) || missesSomeDisk(request))) startAfresh(again);
    else if (awaitsQuorum(device) || device.resource.now.suspUuid) return false;
    else answer(request, device.admission === 'fails' ? Errno.EIO : 0);
    return true;
  });
}

function startAfresh(request: WriteRequest): void {
  const { device } = request;
  device.io.waiting.push(request);
  if (!isBlocked(device)) device.resource.host.actions.requestsMayGoOn(device);
}

export function answer(request: WriteRequest, error: ErrnoCode): void {
  request.error = error;
  request.device.resource.host.ports.scheduler.soon(request);
}

/** Done on every peer that could do it: bits, extents, peer ack. */
function finishWrite(request: WriteRequest): void {
  const { device } = request;
  if (request.stage === 'postponed') {
    // It may fail when it is tried again, and has changed our disk all the same.
    if (request.localOk) applyBits(request);
    releaseExtents(request);
    // No second attempt follows: the peers that have it must set out-of-sync bits for those that do not.
    if (isToFail(device)) notePeerAck(request);
    startAfresh(request.successor());
    return;
  }
  if (request.leftMask !== 0) request.doubt(request.leftMask & ~connectedNodes(device.resource));
  applyBits(request);
  releaseExtents(request);
  notePeerAck(request);
}
const isToFail = ({ resource, admission }: Device): boolean =>
  admission === 'fails' || resource.now.role !== Role.Primary;

/** Slots of nodes that have it stay or are cleared; all others, unconfigured nodes included, are set. */
function applyBits(request: WriteRequest): void {
  const { backing } = request;
  if (backing === undefined) return;
  const { bitmap, superblock } = backing;
  let settled = 0;
  // The lowest bit of what is left, node by node.
  for (let left = request.localOk ? request.okMask : 0; left !== 0; left &= left - 1) {
    const nodeId = 31 - Math.clz32(left & -left);
    const slot = superblock.peers[nodeId]?.bitmapIndex ?? -1;
    if (slot < 0) continue;
    settled |= 1 << slot;
    if (request.inSyncMask & bitOf(nodeId)) clearWritten(bitmap, slot, request);
  }
  for (let slot = 0; slot < bitmap.slots; slot++)
    if ((settled & (1 << slot)) === 0) setLackingBits(bitmap, slot, request);
}
