/**
 * A Primary without a disk has begun a generation (engine.md 4.5). Its writes are not answered before its peers hold them, and it,
 * durably: a host that returns with the generation before could otherwise win without them. Where quorum suspends I/O it takes quorum
 * as well.
 */
import { DiskState, ReplicationState } from '../../../control/contract/states';
import { isConnected } from '../../facts/derived';
import { hex16, logLine } from '../../model/object-log';
import { type Connection, type Device, type PeerDevice, type Resource } from '../../model/objects';
import { type WriteRequest } from '../../model/write-request';
import { bitOf } from '../../node-mask';

/** Sign of the difference: epoch numbers wrap. */
const isBefore = (epoch: number, other: number): boolean => ((epoch - other) | 0) < 0;

const suspendsWithoutQuorum = ({ options }: Resource): boolean => options.onNoQuorum === 'suspend-io';

/**
 * The generation was announced. Writes from now on are of it, and those under way must not be answered before it: whoever has them may
 * lose its power, and would be taken for no newer than who does not. Without them only quorum asks for more.
 */
export function beginUnconfirmedGeneration(device: Device): void {
  const { resource, io } = device;
  const oldest = oldestWrite(device);
  if (oldest === undefined && resource.io.flushes.length === 0 && !suspendsWithoutQuorum(resource)) return;
  // What is withheld for a former one stays withheld.
  if (!device.exposedGenerationUnconfirmed) io.generationEpoch = oldest?.epoch ?? resource.io.epoch;
  io.announcedInEpoch = resource.io.epoch;
  device.exposedGenerationUnconfirmed = true;
  for (const peer of device.peerDevices)
    peer.currentUuidUnconfirmed = peer.now.repl >= ReplicationState.Established;
}
function oldestWrite(device: Device): WriteRequest | undefined {
  let request = device.resource.io.logHead;
  while (request !== undefined && request.device !== device) request = request.next;
  return request;
}

/** Its answer has to wait, whatever the peers said. */
export const isWithheld = ({ device, epoch }: WriteRequest): boolean =>
  device.exposedGenerationUnconfirmed && !isBefore(epoch, device.io.generationEpoch);

/** A barrier ack came: who has made something durable that came after the generation has stored that, too. */
export function noteConfirmation(connection: Connection, barrier: number): void {
  for (const peer of connection.peerDevices)
    if (!isBefore(barrier, peer.device.io.announcedInEpoch)) peer.currentUuidUnconfirmed = false;
}
function owesWithheld({ device, connection, resource }: PeerDevice): boolean {
  const bit = bitOf(connection.peerNodeId);
  for (let request = resource.io.logHead; request; request = request.next) {
    if (request.device !== device || !isWithheld(request)) continue;
    if (((request.pendingMask | request.barrierMask) & bit) !== 0) return true;
  }
  return false;
}

/** Devices whose generation counts as durable now; the caller answers what was withheld. */
export function confirmedDevices(resource: Resource): Device[] {
  const confirmed = resource.devices.filter(
    (device) =>
      device.exposedGenerationUnconfirmed &&
      (!suspendsWithoutQuorum(resource) || (device.now.quorum && hasWithheld(device))) &&
      !resource.cachedSuspended &&
      hasUpToDateDisk(device) &&
      !device.peerDevices.some(blocks),
  );
  for (const device of confirmed) {
    device.exposedGenerationUnconfirmed = false;
    if (!suspendsWithoutQuorum(resource)) continue;
    const text = 'rotated data generation confirmed durable in a quorate partition';
    logLine(device, 'info', `${text} (gen ${hex16(device.exposedUuid)})`);
  }
  return confirmed;
}
function hasWithheld(device: Device): boolean {
  for (let request = device.resource.io.logHead; request; request = request.next)
    if (request.device === device && isWithheld(request)) return true;
  return false;
}
/** A peer that has just come back is not yet known to have what was withheld: it is sent again first. */
const hasUpToDateDisk = ({ now, peerDevices }: Device): boolean =>
  now.disk === DiskState.UpToDate ||
  peerDevices.some((peer) => isConnected(peer.connection) && peer.now.pdsk === DiskState.UpToDate);
/** Still there, and has not made all of it durable. Lost peers do not count. */
const blocks = (peer: PeerDevice): boolean =>
  isConnected(peer.connection) &&
  peer.connection.options.protocol === 'C' &&
  peer.now.pdsk === DiskState.UpToDate &&
  (peer.currentUuidUnconfirmed || owesWithheld(peer));
