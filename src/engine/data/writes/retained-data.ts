/**
 * Completed writes that are neither on stable storage nor on our disk: a diskless Primary retains their data until the
 * barrier ack, and resends them if the peer that had them is lost and returns. The kernel module treats what a peer has
 * acknowledged as durable (engine.md 10.6).
 */
import { DiskState, Role } from '../../../control/contract/states';
import { giveBack } from '../../disk/buffer-pool';
import { awaitsLossOfDisk, canResend, isElsewhere } from '../../facts/unflushed-writes';
import { logLine } from '../../model/object-log';
import { type Connection, type Device } from '../../model/objects';
import { type WriteRequest } from '../../model/write-request';
import { noteCompletedWrite } from '../../uuid/note-node-data';
import { noteCachedWrite, noteDroppedWrite } from './own-cache';

/** Bytes that a resource retains. Further writes complete only when they are durable. */
const MOST_RETAINED = 32 << 20;

const isOnOurDisk = ({ localOk, device }: WriteRequest): boolean =>
  localOk && device.now.disk === DiskState.UpToDate;

/**
 * The write cannot complete before it is durable, because retaining its data would exceed the limit, or because resending it could undo a
 * later write of another Primary.
 */
export function mayNotBeRetained(request: WriteRequest): boolean {
  const { barrierMask, data, repeats, device } = request;
  if (barrierMask === 0 || repeats || isOnOurDisk(request)) return false;
  const { io, connections } = device.resource;
  return (
    io.retainedBytes + data.length > MOST_RETAINED ||
    connections.some(({ now }) => now.peerRole === Role.Primary)
  );
}

/** The write is about to complete, and the application may then reuse its buffer. */
export function retainData(request: WriteRequest): void {
  noteCompletedWrite(request.device, request.localOk);
  noteCachedWrite(request);
  if (!request.repeats) request.firstDagtag = request.dagtag;
  if (request.barrierMask === 0 || isOnOurDisk(request)) return dropUpTo(request.device, request.firstDagtag);
  request.keeps = true;
  if (request.repeats) return;
  request.copyData();
  request.device.resource.io.retainedBytes += request.data.length;
}

/** The write is durable on every peer that it was sent to, or was given up there. */
export function becameSafe(request: WriteRequest): void {
  const { device } = request;
  if (request.keeps && request.completed && holdsDurable(device)) {
    device.io.heldForUuid.push(retainedCopy(request));
    request.keeps = false;
  } else if (request.keeps) {
    dropUpTo(device, request.firstDagtag);
    request.keeps = false;
    device.resource.io.retainedBytes -= request.data.length;
    // The buffer of a resent write is not pooled: the network may still be reading it.
    if (!request.repeats && request.data.length > 0) giveBack(request.data);
    request.dropData();
  }
  if (request.repeats) {
    request.repeats = false;
    if (--device.io.repeating > 0) return;
    device.resource.host.settings.onRecordChanged?.(device.resource.name);
    device.resource.host.actions.requestsMayGoOn(device);
  }
}

/** A write that waits to be resent could overwrite a later one that has become durable meanwhile. */
const holdsDurable = (device: Device): boolean => device.io.toResend.length > 0 || awaitsNewUuid(device);

/** A disk has dropped out. Until the others have stored a newer UUID, it is wrongly treated as having their writes. */
const awaitsNewUuid = (device: Device): boolean =>
  device.resource.now.role === Role.Primary &&
  device.now.disk !== DiskState.UpToDate &&
  (device.newUuid.isNeeded ||
    device.newUuid.isBeingCreated ||
    device.io.unconfirmedUuid !== undefined ||
    awaitsLossOfDisk(device));

/** The write at `dagtag` is not retained, so no earlier one may be resent, nor any that is held for the new UUID. */
function dropUpTo({ io, resource }: Device, dagtag: number): void {
  io.droppedUpTo = Math.max(io.droppedUpTo, dagtag, io.heldForUuid.at(-1)?.firstDagtag ?? 0);
  while (io.heldForUuid.length > 0) resource.io.retainedBytes -= io.heldForUuid.pop()?.data.length ?? 0;
}

/** True: the last UpToDate disk was lost before the new UUID was stored, so the held writes are resent, ahead of all later ones. */
export function reviewHeldForUuid(device: Device): boolean {
  const { io } = device;
  if (!holdsDurable(device)) dropUpTo(device, 0);
  if (io.heldForUuid.length === 0 || device.hasData) return false;
  resendHeld(device);
  return true;
}
function resendHeld({ io, resource }: Device, after = -1): void {
  for (const held of io.heldForUuid.splice(0)) {
    if (held.firstDagtag < after) io.heldForUuid.push(held);
    else if (canResend(held)) retainForResend(held);
    else resource.io.retainedBytes -= held.data.length;
  }
}

/** The writes that are about to be resent could overwrite later ones, so those follow them, whichever disks have them. */
export function resendLaterWrites(device: Device): void {
  const first = device.io.toResend.reduce((least, { firstDagtag }) => Math.min(least, firstDagtag), Infinity);
  resendHeld(device, first);
  for (let request = device.resource.io.logHead; request; request = request.next)
    if (request.device === device && request.completed && request.firstDagtag > first)
      retainForResend(request);
}

/** The write is being resent to the peer that had it; new requests wait until it is durable. */
export function noteRepeated(request: WriteRequest): void {
  if (request.repeats) return;
  request.repeats = true;
  request.device.io.repeating++;
}

/** The peer had acknowledged the write, but its disk failed before the flush. */
export function peerLostWrite(connection: Connection, request: WriteRequest): void {
  const { device } = request;
  if (request.stage !== 'completed' || isElsewhere(device, connection)) return;
  if (canResend(request)) retainForResend(request);
  else noteDroppedWrite(device);
}

/** The last disk that had the write is unreachable: the write is resent as soon as a disk is available. */
export function retainForResend(request: WriteRequest): void {
  const { device } = request;
  if (!canResend(request) || device.resource.now.role !== Role.Primary) return;
  const again = retainedCopy(request);
  noteRepeated(request);
  again.repeats = true;
  request.repeats = request.keeps = false;
  device.io.toResend.push(again);
}
const NOBODY = { onIoDone: (): void => undefined };
const retainedCopy = (request: WriteRequest): WriteRequest =>
  Object.assign(request.successor(NOBODY), { keeps: true, firstDagtag: request.firstDagtag });

/** The device was demoted before any peer came back. */
export function giveUpRetained(device: Device): void {
  const lost = device.io.toResend.splice(0);
  if (lost.length === 0) return;
  const text = `${lost.length} writes are given up that were acknowledged: the peer that had them has not come back`;
  logLine(device, 'error', text);
  for (const request of lost) becameSafe(request);
}
