/** Searches of the transfer log, and of the peers' writes that await their peer ack. Too slow for the path of every request. */
import { type PeerWrite } from '../../model/io-state';
import { type Device, type PeerDevice, type Resource } from '../../model/objects';
import { overlap, type SectorRange } from '../../sector-range';
import { type WriteRequest } from '../../model/write-request';
import { bitOf } from '../../node-mask';

export function someWrite({ io }: Resource, holds: (request: WriteRequest) => boolean): boolean {
  for (let request = io.logHead; request; request = request.next) if (holds(request)) return true;
  return false;
}
export const hasWritesInLog = (device: Device): boolean =>
  someWrite(device.resource, (request) => request.device === device);

/** The device's writes in the transfer log, as a copy, oldest first. */
export function writesOf(device: Device): WriteRequest[] {
  const writes: WriteRequest[] = [];
  for (let request = device.resource.io.logHead; request; request = request.next)
    if (request.device === device) writes.push(request);
  return writes;
}

/** A sync source overwrites this range. Writes that it never got are no longer on our disk, and must clear no bits when they retire. */
export function noteUndoneWrites({ device, peerNodeId }: PeerDevice, range: SectorRange): void {
  for (const request of writesOf(device))
    if (request.localOk && (request.okMask & bitOf(peerNodeId)) === 0 && overlap(request, range))
      request.noteOwnDisk('no');
}

export const unackedWritesOf = (device: Device): PeerWrite[] =>
  device.resource.connections
    .flatMap(({ io }) => io.awaitingPeerAck())
    .filter(({ peerDevice }) => peerDevice.device === device);
