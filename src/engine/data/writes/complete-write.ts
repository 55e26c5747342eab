/**
 * When a write completes, and what is out of sync afterwards (engine.md 10.4). `settle` completes it when our disk has
 * it, peers under protocol C have written it and those under B have received it; those under A are not waited for. Then
 * facts/completion-gate.ts decides.
 */
import { ReplicationState } from '../../../contract/states';
import { isBlocked, takesRequests, writableBacking } from '../../facts/may-write';
import { isAbsentAndInSync } from '../../facts/node-data';
import { type Device, type Resource } from '../../model/objects';
import { type WriteRequest } from '../../model/write-request';
import { bitOf } from '../../node-mask';
import { clearWritten } from '../../out-of-sync/clear-bits';
import { setLackingBits } from '../../out-of-sync/resynced-blocks';
import { Errno, type ErrnoCode } from '../../ports';
import { notePeerAck, retireRequests, startNewEpoch, startNewEpochSoon } from '../../send/transfer-log';
import { reportViolation } from '../../state/invariants';
import { wakeConflicts } from '../conflicts';
import { connectedNodes } from '../peers';
import { lookAtFlushes } from './app-flush';
import { confirmedDevices, isWithheld, stopAwaitingConfirmation } from './confirm-uuid';
import { completeFlushes } from './flush-requests';
import { writesOf } from './logged-writes';
import { dropDurable, isOnOurDisk, mayNotBeRetained, resendFrom, retainData } from './retained-data';
import { completionGate, reliesOnPeersCount, type Verdict } from '../../facts/completion-gate';
import { askForNewUuid, isAnyDiskAttaching } from '../../uuid/create-needed-uuid';
import { noteWritten } from '../../uuid/advance-position';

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

/** Completes the request if nothing is awaited any more, and retires what is done. */
export function settle(request: WriteRequest): void {
  const { device } = request;
  const { resource } = device;
  const isInLog = request.next !== undefined || resource.io.logTail === request;
  if (!isInLog || request.localPending) return;
  if (!request.completed) {
    if (isAwaited(request)) return;
    const verdict = request.stage === 'open' ? outcomeOf(request) : 'restarts';
    if (verdict === undefined) return;
    complete(request, verdict);
  }
  if (request.barrierMask !== 0) return;
  if (request.keeps) dropDurable(device);
  if (resource.io.logHead === request) retire(resource);
}

/**
 * Completes writes that waited for their UUID to be durable (engine.md 4.5), or for a disk that was detached before it
 * stored it.
 */
export function completeConfirmed(resource: Resource): void {
  const confirmed = confirmedDevices(resource);
  for (const device of resource.devices)
    if (device.newUuid.isBeingCreated || confirmed.includes(device) || reliesOnPeersCount(device))
      completionWithheld(device);
  lookAtFlushes(resource);
}
/**
 * Stops waiting for the UUID's confirmation: the withheld writes fail, or complete on the acks of the peers that are still connected (2.6
 * step 12). If I/O is suspended for another reason, they keep waiting until it resumes.
 */
export function giveUpConfirmation(resource: Resource): void {
  if (resource.isSuspended && !resource.now.failIo) return;
  const connected = connectedNodes(resource);
  for (const device of resource.devices) {
    if (!isWithheld(device)) continue;
    stopAwaitingConfirmation(device);
    for (const request of incompleteWrites(device)) request.doubt(~connected);
    completionWithheld(device);
  }
}
const incompleteWrites = (device: Device): WriteRequest[] =>
  writesOf(device).filter(({ completed }) => !completed);

export function completionWithheld(device: Device): void {
  for (const request of incompleteWrites(device)) settle(request);
}

export function retire(resource: Resource): void {
  retireRequests(resource, finishWrite);
  if (resource.io.flushRequests.length > 0) completeFlushes(resource);
}

/** Sync targets do not count, unlike in the kernel module: the resync may overwrite a write that only the target has. */
const okAtPeers = ({ okMask, partialMask }: WriteRequest): number => okMask & ~partialMask;

/** A lost peer's ack does not count, unlike in the kernel module: the peer may have lost power, and the write with it. */
function verdictOn(request: WriteRequest): Verdict {
  const { device, backing, localOk, okMask } = request;
  const own = device.options.intentionalDiskless && !localOk ? 0 : bitOf(device.resource.nodeId);
  const okHere = localOk && backing === writableBacking(device) ? own : 0;
  let lacking = own & ~okHere;
  for (const { options, now, peerNodeId } of device.peerDevices)
    if (options.bitmap && ((okMask & bitOf(peerNodeId)) === 0 || now.repl === ReplicationState.Off))
      lacking |= bitOf(peerNodeId);
  return completionGate(device, okAtPeers(request) | okHere, lacking);
}

/** Undefined: the write keeps waiting. If waiting here would block a resync or an attach, a verdict is returned and the write restarts. */
function outcomeOf(request: WriteRequest): Verdict | undefined {
  const { device } = request;
  if (isWithheld(device)) return undefined;
  const verdict = verdictOn(request);
  if (verdict === 'awaits-uuid' || verdict === 'awaits-copies') return undefined;
  if (verdict === 'needs-uuid' && takesRequests(device) && !isAnyDiskAttaching(device))
    return void askForNewUuid(device);
  if (verdict === 'completes' && (mayNotBeRetained(request) || awaitsStableCopy(request)))
    return void startNewEpoch(device.resource);
  return verdict;
}

/** Under protocol A and B only the barrier ack says that a peer has written a FUA write. As for a flush, one UpToDate disk is enough. */
function awaitsStableCopy(request: WriteRequest): boolean {
  const { device, fua, repeats, barrierMask } = request;
  if (!fua || repeats || isOnOurDisk(request)) return false;
  let unconfirmed = 0;
  for (const { options, peerNodeId } of device.resource.connections)
    if (options.protocol !== 'C') unconfirmed |= barrierMask & bitOf(peerNodeId);
  return unconfirmed !== 0 && (okAtPeers(request) & ~unconfirmed) === 0;
}

/** Invariant check: verifies the completion gate's verdict against the meta-data. */
function isSound({ device, okMask }: WriteRequest): boolean {
  const { resource } = device;
  for (const peer of device.peerDevices)
    if ((okMask & bitOf(peer.peerNodeId)) === 0 && isAbsentAndInSync(peer))
      reportViolation(resource, 'no write completes while an absent disk that lacks it has our current UUID');
  return resource.violation === undefined;
}

function complete(request: WriteRequest, verdict: Verdict | 'restarts'): void {
  const { device } = request;
  const { resource } = device;
  const ok = verdict === 'completes' && isSound(request);
  // The kernel, too, restarts requests when the suspension ends (engine.md 10.2).
  const mayTryAgain =
    verdict === 'restarts' ||
    (verdict !== 'fails' && (resource.isSuspended || request.localOk || okAtPeers(request) !== 0));
  request.enter(!ok && !request.repeats && mayTryAgain ? 'postponed' : 'completed');
  device.io.completedUpTo = Math.max(device.io.completedUpTo, request.dagtag);
  device.io.intervals.remove(request);
  if (request.epoch === resource.io.epoch) startNewEpochSoon(resource);
  wakeConflicts(device);
  if (ok) {
    noteWritten(device);
    retainData(request);
    answer(request, 0);
  } else if (request.repeats) resendFrom(request);
  else if (!mayTryAgain) answer(request, Errno.EIO);
}

export function answer(request: WriteRequest, error: ErrnoCode): void {
  request.error = error;
  request.device.resource.scheduler.soon(request);
}

/** All peers are done with the write: updates the bitmap, releases its activity log extents and queues the peer ack. */
function finishWrite(request: WriteRequest): void {
  const { device } = request;
  // A lost sync target may get the older block. The cleanup of its connection may still be waiting for the new current UUID.
  if (request.partialMask !== 0) request.doubt(request.partialMask & ~connectedNodes(device.resource));
  if (request.stage === 'postponed') {
    // The retry may fail, but this attempt has already changed our disk.
    if (request.localOk) applyBits(request);
    releaseExtents(request);
    // For the same reason the peers that have the write must set out-of-sync bits for those that lack it.
    notePeerAck(request);
    device.io.waiting.push(request.successor());
    if (!isBlocked(device)) device.resource.host.actions.requestsMayGoOn(device);
    return;
  }
  if (request.leftMask !== 0) request.doubt(request.leftMask & ~connectedNodes(device.resource));
  applyBits(request);
  releaseExtents(request);
  notePeerAck(request);
}

/** Bits of the nodes that have the write are left alone or cleared; those of all others, unconfigured nodes included, are set. */
function applyBits(request: WriteRequest): void {
  const { backing } = request;
  if (backing === undefined) return;
  const { bitmap } = backing;
  let settled = 0;
  // Iterates over the node ids in the mask, lowest first.
  for (let left = request.localOk ? request.okMask : 0; left !== 0; left &= left - 1) {
    const nodeId = 31 - Math.clz32(left & -left);
    const slot = backing.slotOf(nodeId);
    if (slot < 0) continue;
    settled |= 1 << slot;
    if (request.inSyncMask & bitOf(nodeId)) clearWritten(bitmap, slot, request);
  }
  for (let slot = 0; slot < bitmap.slots; slot++)
    if ((settled & (1 << slot)) === 0) setLackingBits(bitmap, slot, request);
}
