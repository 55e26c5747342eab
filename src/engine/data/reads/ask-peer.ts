/** A read on its way to a peer and back (wire-protocol.md 9). */
import { COPY } from '../../../wire/packets';
import { UUID_FLAG } from '../../../wire/uuids110';
import { peerSays } from '../../facts/derived';
import { type PeerDevice } from '../../model/objects';
import { type ReadRequest } from '../../model/read-request';
import { without } from '../../sector-range';
import { type ErrnoCode } from '../../ports';
import { type BlockFields } from '../block-packets';
import { watchRequests } from '../writes/request-timer';

export const knowsBadBlocks = (peerDevice: PeerDevice): boolean =>
  peerDevice.connection.capabilities.hasBlockIds && peerSays(peerDevice, UUID_FLAG.FROM_UDRBD);

/** The kind of P_COPY_REQUEST, if any. A refused read is retried as one, which shows that even a diskless node understands bad blocks. */
function copyWanted({ wanted, refusedSince }: ReadRequest, peerDevice: PeerDevice): number | undefined {
  if (wanted === 'target-copy') return COPY.TARGET_DATA;
  if (wanted === 'scrub' && knowsBadBlocks(peerDevice)) return COPY.AS_IT_IS;
  if (wanted === 'next-data') return COPY.NEXT_DATA;
  return refusedSince > 0 && knowsBadBlocks(peerDevice) ? COPY.DATA : undefined;
}

export function askPeer(request: ReadRequest, peerDevice: PeerDevice): void {
  const { connection, device } = peerDevice;
  const { io } = device.resource;
  request.peerDevice = peerDevice;
  request.submittedAt = device.resource.time;
  io.reads.add(request);
  peerDevice.io.countPending(1);
  watchRequests(device.resource);
  const { sector, idHigh, idLow, sectors } = request;
  const [volume, size, wanted] = [device.vnr, sectors * 512, copyWanted(request, peerDevice)];
  const type = request.wanted === 'digest' ? 'P_OV_REQUEST' : 'P_DATA_REQUEST';
  if (wanted === undefined) connection.link.sendData({ type, volume, sector, idHigh, idLow, size });
  else connection.link.sendData({ type: 'P_COPY_REQUEST', volume, sector, idHigh, idLow, size, wanted });
}
export function leavePeer(request: ReadRequest): void {
  request.device.resource.io.reads.remove(request);
  request.peerDevice?.io.countPending(-1);
  request.peerDevice = undefined;
}

type Reply = Omit<BlockFields, 'size'>;

export function findRead(peerDevice: PeerDevice, { sector, idHigh, idLow }: Reply): ReadRequest | undefined {
  const request = peerDevice.resource.io.reads.find(idHigh, idLow);
  return request?.peerDevice === peerDevice && request.sector === sector ? request : undefined;
}

/** P_DATA_REPLY without its digest, or the digest of P_OV_REPLY. False: it answers no request. */
export function readAnswered(peerDevice: PeerDevice, reply: Reply, data: Uint8Array): boolean {
  const request = findRead(peerDevice, reply);
  if (request?.into.length !== data.length) return false;
  request.into.set(data);
  if (data.length === request.sectors * 512) peerDevice.io.countReceived(request.sectors);
  const { io } = request.device;
  if (io.badRead && request.wanted === 'any-disk' && without(io.badRead, [request]).length === 0)
    io.setBadRead(undefined);
  leavePeer(request);
  answer(request, 0);
  return true;
}

export function answer(request: ReadRequest, error: ErrnoCode): void {
  request.error = error;
  request.device.resource.scheduler.soon(request);
}
