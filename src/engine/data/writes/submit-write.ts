/** A write goes to our disk and to the peers (engine.md 10.3). */
import { DiskState, ReplicationState } from '../../../contract/states';
import { DP } from '../../../wire/packets';
import { getsWrites, hasDisk, isConnected, isSyncSource } from '../../facts/derived';
import { IntervalKind } from '../../model/interval-set';
import { type PeerDevice, type Resource } from '../../model/objects';
import { overlap } from '../../sector-range';
import { type WriteRequest } from '../../model/write-request';
import { bitOf } from '../../node-mask';
import { type ErrnoCode } from '../../ports';
import { sendDagtagIfNeeded, sendOutOfSync, sendWrite, writeFlags } from '../../send/packet-sender';
import {
  noteRecentWrite,
  appendToLog,
  closeEpochBefore,
  precedesFlush,
  startNewEpoch,
} from '../../send/transfer-log';
import { noteOverwritten, wakeConflicts } from '../conflicts';
import { watchCongestion } from '../congestion/detect-congestion';
import { handleWriteError } from '../disk/disk-errors';
import { writeLocally } from '../disk/local-write';
import { settle } from './complete-write';
import { isWithheld } from './confirm-uuid';
import { watchRequests } from './request-timer';

export function submit(request: WriteRequest): void {
  const { device } = request;
  const { resource } = device;
  request.submittedAt = resource.scheduler.now();
  noteOverwritten(device, request);
  if (device.io.badRead && overlap(device.io.badRead, request)) device.io.setBadRead(undefined);
  appendToLog(resource, request);
  for (const peerDevice of device.peerDevices) {
    const { connection } = peerDevice;
    if (!isConnected(connection)) continue;
    if (getsWrites(peerDevice, peerDevice.now, device.now)) sendToPeer(peerDevice, request);
    else if (hasDisk(peerDevice.now)) tellOutOfSync(peerDevice, request);
    // The peer needs this dagtag even without the write: a resync of another volume may ask its source to wait for it.
    if (
      resource.devices.length > 1 &&
      connection.peerDevices.some(({ now }) => now.pdsk === DiskState.UpToDate)
    )
      sendDagtagIfNeeded(connection, request.dagtag);
  }
  const { backing } = request;
  if (backing && device.now.disk >= DiskState.Inconsistent) {
    request.noteOwnDisk('pending');
    request.intervalKind = IntervalKind.AppWrite;
    device.io.countWritten(request.sectors);
    backing.hold();
    writeLocally(device, backing, request, request);
  }
  watchRequests(resource);
  const full = resource.io.epochWrites >= smallestEpochSize(resource);
  if (precedesFlush(resource) || full || isWithheld(device)) startNewEpoch(resource);
  // There may be nothing to wait for: protocol A without a disk, or all disks were lost since the admission.
  settle(request);
}
function smallestEpochSize(resource: Resource): number {
  let size = 2048;
  for (const { options } of resource.connections) size = Math.min(size, options.maxEpochSize);
  return size;
}

export function sendToPeer(peerDevice: PeerDevice, request: WriteRequest, clearsBits = false): void {
  const { connection } = peerDevice;
  const bit = bitOf(connection.peerNodeId);
  const flags = writeFlags(peerDevice, request, clearsBits);
  closeEpochBefore(connection, request.epoch);
  sendWrite(peerDevice, request, flags);
  const awaitsAck = (flags & (DP.SEND_WRITE_ACK | DP.SEND_RECEIVE_ACK)) !== 0;
  connection.io.sentWrites.add(request, awaitsAck);
  request.noteSent(bit, awaitsAck);
  if (peerDevice.now.pdsk !== DiskState.UpToDate) request.noteSyncTarget(bit);
  if (awaitsAck) peerDevice.io.countPending(1);
  // Under protocol A the peer counts as having the write unless the connection is lost. An ack that comes anyway (MAY_SET_IN_SYNC) does not
  // delay the completion.
  if (connection.options.protocol !== 'A') return;
  request.noteTaken(bit, false, false);
  watchCongestion(peerDevice);
}
function tellOutOfSync(peerDevice: PeerDevice, request: WriteRequest): void {
  const bitmap = request.backing?.bitmap;
  const slot = peerDevice.bitmapSlot;
  noteRecentWrite(request.device, peerDevice.resource.nodeId, request, ~bitOf(peerDevice.peerNodeId));
  const isKnown = bitmap && slot >= 0 && bitmap.setRange(slot, request.sector, request.sectors) === 0;
  if (isKnown && hasOurBits(peerDevice)) return;
  sendOutOfSync(peerDevice, request.sector, request.sectors);
  // Lets the peer ask another sync source to wait for this write before it reads the block.
  if (request.device.peerDevices.length > 1) sendDagtagIfNeeded(peerDevice.connection, request.dagtag);
}
/** A bit that is set in our bitmap is set in the peer's too, and stays set. */
function hasOurBits({ now: { repl }, io, device, resource }: PeerDevice): boolean {
  // Before a full sync all bits are set here, but another source may already have resynced the block.
  if (repl === ReplicationState.StartingSyncS) return false;
  if (repl !== ReplicationState.Ahead && !isSyncSource(repl)) return true;
  return device.peerDevices.length === 1 && (resource.io.logHead?.dagtag ?? Infinity) > io.replicatedUpTo;
}

export function localDone(request: WriteRequest, error: ErrnoCode): void {
  const { backing, device } = request;
  request.noteOwnDisk(error === 0 && backing?.aborted !== true ? 'written' : 'no');
  if (!request.localOk) {
    device.io.countLostWrite();
    backing?.setInAllSlots(request.sector, request.sectors);
    handleWriteError(device, 'drbd_request_endio', request);
  }
  backing?.release();
  settle(request);
  if (request.completed) return;
  // A resync reply must not wait for the peers' acks: its source holds our write until that reply is acknowledged (peer-read.ts).
  request.intervalKind = IntervalKind.AppWriteWaiting;
  wakeConflicts(device);
}
