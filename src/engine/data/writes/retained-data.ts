/**
 * Completed writes that are neither on stable storage nor on our disk: a diskless Primary retains their data until the
 * barrier ack, and resends them if the peer that had them is lost and returns. The kernel module treats what a peer has
 * acknowledged as durable (engine.md 10.6).
 *
 * `io.retained` holds the last completed writes, in order and without a gap. Only its oldest are dropped, and a write is resent with all
 * that follow it. So no resent write can undo a later one.
 */
import { DiskState } from '../../../contract/states';
import { giveBack } from '../../disk/buffer-pool';
import { hasPrimaryPeer } from '../../facts/derived';
import { awaitsLossOfDisk, isElsewhere } from '../../facts/unflushed-writes';
import { APP_WRITES } from '../../model/interval-set';
import { logLine } from '../../model/object-log';
import { type Connection, type Device } from '../../model/objects';
import { type WriteRequest } from '../../model/write-request';
import { noteCompletedWrite } from '../../uuid/note-node-data';
import { noteUsed } from '../../uuid/unused-uuids';
import { isWithheld } from './confirm-uuid';
import { noteCachedWrite, noteDroppedWrite } from './own-cache';

/** Bytes that a resource retains, if its share of the memory allows. Further writes complete only when they are durable. */
const MOST_RETAINED = 32 << 20;

export const isOnOurDisk = ({ localOk, device }: WriteRequest): boolean =>
  localOk && device.now.disk === DiskState.UpToDate;

/**
 * The write cannot complete before it is durable, because retaining its data would exceed the limit, or because resending it could undo a
 * later write of another Primary.
 */
export function mayNotBeRetained(request: WriteRequest): boolean {
  const { barrierMask, repeats, device } = request;
  if (barrierMask === 0 || repeats || isOnOurDisk(request)) return false;
  return isTooMuch(request) || hasPrimaryPeer(device.resource);
}

function isTooMuch({ data, device }: WriteRequest): boolean {
  const { held, most } = device.resource.io.retained;
  return held + data.length > Math.min(MOST_RETAINED, most);
}

/** The write is about to complete, and the application may then reuse its buffer. */
export function retainData(request: WriteRequest): void {
  const { device } = request;
  const { io } = device;
  noteUsed(device);
  noteCompletedWrite(device, request.localOk);
  noteCachedWrite(request);
  if (request.repeats) return;
  // A durable write is retained only if earlier ones are, to keep their order. The peers that have it have flushed those too.
  const isNeedless = request.barrierMask === 0 && (io.retained.length === 0 || isTooMuch(request));
  if (!io.isResending && (isNeedless || isOnOurDisk(request))) return dropOldest(device, io.retained.length);
  request.keeps = true;
  request.copyData();
  device.resource.io.retained.add(request.data.length);
  io.retained.push(request);
  if (io.toResend > 0) io.toResend++;
}

function dropOldest({ io, resource }: Device, count: number): void {
  if (count === 0) return;
  for (const request of io.retained.splice(0, count)) {
    request.keeps = false;
    resource.io.retained.add(-request.data.length);
    // The buffer of a resent write is not pooled: the network may still be reading it.
    if (request.repeats) continue;
    giveBack(request.data);
    request.dropData();
  }
}

/** The write has a barrier ack from every peer that it was sent to and that we still wait for. */
const isDurable = ({ completed, barrierMask }: WriteRequest): boolean => completed && barrierMask === 0;

/** A disk has dropped out. Until the others have stored a newer UUID, it is wrongly treated as having their writes. */
const awaitsNewUuid = (device: Device): boolean =>
  device.resource.isPrimary &&
  device.now.disk !== DiskState.UpToDate &&
  (device.newUuid.isNeeded ||
    device.newUuid.isBeingCreated ||
    isWithheld(device) ||
    awaitsLossOfDisk(device));

/** Drops the writes that need never be resent, and lets new requests run when the resent ones are durable. */
export function dropDurable(device: Device): void {
  const { io, resource } = device;
  const sent = io.retained.length - io.toResend;
  const open = io.retained.findIndex((request, index) => index >= sent || !isDurable(request));
  if (!awaitsNewUuid(device)) dropOldest(device, open < 0 ? sent : open);
  if (!io.isResending || open >= 0) return;
  io.isResending = false;
  resource.host.settings.onRecordChanged?.(resource.name);
  resource.host.actions.requestsMayGoOn(device);
}

/** True: the last UpToDate disk was lost before the new UUID was stored, so the durable writes are resent too. */
export function reviewHeldForUuid(device: Device): boolean {
  dropDurable(device);
  const held = device.hasData ? undefined : device.io.retained.find(isDurable);
  return held !== undefined && resendFrom(held);
}

/** The write is being resent to the peer that had it; new requests wait until it is durable. */
export function noteRepeated(request: WriteRequest): void {
  request.repeats = request.device.io.isResending = true;
}

/** No UpToDate disk is known to have this retained write. One that returned since may have been resynced by a peer that lost its cache. */
export const isOnlyKeptCopy = (request: WriteRequest, lost: Connection): boolean =>
  request.keeps && !isElsewhere(request.device, lost, request.okMask & request.sentMask);

/** The peer had acknowledged the write, but its disk failed before the flush. */
export function peerLostWrite(connection: Connection, request: WriteRequest): void {
  const { device } = request;
  if (request.stage !== 'completed') return;
  if (isOnlyKeptCopy(request, connection)) resendFrom(request);
  else if (!isElsewhere(device, connection)) noteDroppedWrite(device);
}

/** This write and all later ones are resent as soon as a disk is available. False: that was decided before, or it is not retained. */
export function resendFrom(request: WriteRequest): boolean {
  const { device } = request;
  const { io } = device;
  // Searches backwards from the last write that is not to be resent yet.
  const index = request.keeps ? io.retained.lastIndexOf(request, -1 - io.toResend) : -1;
  if (index < 0) return false;
  io.toResend = io.retained.length - index;
  io.isResending = true;
  device.resource.host.actions.requestsMayGoOn(device);
  return true;
}

const NOBODY = { onIoDone: (): void => undefined };
/** The next attempt at the first write that is to be resent. Undefined while a write to its sectors is in flight. */
export function nextToResend({ io }: Device): WriteRequest | undefined {
  const index = io.retained.length - io.toResend;
  const last = io.retained[index];
  if (last === undefined || io.intervals.find(last.sector, last.sectors, APP_WRITES)) return undefined;
  last.keeps = false;
  io.toResend--;
  return (io.retained[index] = Object.assign(last.successor(NOBODY), { keeps: true, repeats: true }));
}

/** The device was demoted before any peer came back. */
export function giveUpRetained(device: Device): void {
  const { io } = device;
  const text = `${io.toResend} writes are given up that were acknowledged: the peer that had them has not come back`;
  logLine(device, 'error', text);
  io.toResend = 0;
  dropOldest(device, io.retained.length);
  dropDurable(device);
}
