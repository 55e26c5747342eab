/** A read on its way to a peer and back (wire-protocol.md 9). */
import { type PeerDevice } from '../../model/objects';
import { type ReadRequest } from '../../model/read-request';
import { type ErrnoCode } from '../../ports';
import { watchRequests } from '../writes/request-timer';

export function askPeer(request: ReadRequest, peerDevice: PeerDevice): void {
  const { connection, device } = peerDevice;
  const { io } = device.resource;

  request.peerDevice = peerDevice;
  request.submittedAt = device.resource.host.ports.scheduler.now();
  io.reads.add(request);
  peerDevice.io.countPending(1);
  watchRequests(device.resource);
  const { sector, idHigh, idLow, sectors } = request;
  const type = request.wanted === 'digest' ? 'P_OV_REQUEST' : 'P_DATA_REQUEST';
  connection.link.sendData({ type, volume: device.vnr, sector, idHigh, idLow, size: sectors * 512 });
}
export function leavePeer(request: ReadRequest): void {
  request.device.resource.io.reads.remove(request);
  if (request.peerDevice) request.peerDevice.io.countPending(-1);
  request.peerDevice = undefined;
}

/** P_DATA_REPLY without its digest, or the digest of P_OV_REPLY. False: it answers no request. */
export function readAnswered(
  peerDevice: PeerDevice,
  idHigh: number,
  idLow: number,
  sector: number,
  data: Uint8Array,
): boolean {
  const request = peerDevice.resource.io.reads.find(idHigh, idLow);
  if (request?.peerDevice !== peerDevice || request.sector !== sector) return false;
  if (data.length !== request.into.length) return false;
  request.into.set(data);
  if (request.wanted !== 'digest') peerDevice.io.countReceived(request.sectors);
  leavePeer(request);
  answer(request, 0);
  return true;
}

export function answer(request: ReadRequest, error: ErrnoCode): void {
  request.error = error;
  request.device.resource.host.ports.scheduler.soon(request);
}
