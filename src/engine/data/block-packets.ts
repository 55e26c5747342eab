/** How packets name a request: by its range and its block id. Also compares the digests and data that they carry. */
import { type BlockAckName, ID_SYNCER_HALF } from '../../wire/packets';
import { type PeerDevice } from '../model/objects';
import { type SectorRange } from '../sector-range';
import { sendBlockAck } from '../send/packet-sender';

interface BlockId {
  readonly idHigh: number;
  readonly idLow: number;
}
export interface BlockRequest extends BlockId, SectorRange {}
/** As on the wire: `size` is in bytes. */
export interface BlockFields extends BlockId {
  readonly sector: number;
  readonly size: number;
}

export const SYNCER_ID: BlockId = { idHigh: ID_SYNCER_HALF, idLow: ID_SYNCER_HALF };

export function fieldsOf({ device }: PeerDevice, { sector, sectors, idHigh, idLow }: BlockRequest) {
  return { volume: device.vnr, sector, idHigh, idLow, size: sectors * 512 };
}
/** Before protocol 122, the requests of a resync or a verify have no block id of their own. */
export const withSyncId = ({ connection }: PeerDevice, request: BlockRequest): BlockRequest =>
  connection.capabilities.hasBlockIds
    ? request
    : { sector: request.sector, sectors: request.sectors, ...SYNCER_ID };

export function sendAck(peerDevice: PeerDevice, name: BlockAckName, request: BlockRequest): void {
  sendBlockAck(peerDevice, name, request.sector, request.idHigh, request.idLow, request.sectors * 512);
}

export const sameBytes = (one: Uint8Array | undefined, two: Uint8Array): boolean =>
  one?.length === two.length && one.every((byte, at) => byte === two[at]);
