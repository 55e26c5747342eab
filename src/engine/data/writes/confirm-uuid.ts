/**
 * A diskless Primary has created a new current UUID (engine.md 4.5). Its writes complete only when its peers have
 * stored that UUID and the writes durably: otherwise a node that returns with the old UUID could win without them.
 * Where lost quorum suspends I/O, these peers must also make up a quorum.
 */
import { DiskState, ReplicationState } from '../../../contract/states';
import { UUID_FLAG } from '../../../wire/uuids110';
import { hasPrimaryPeer, peerSays } from '../../facts/derived';
import { sameUuid } from '../../model/lineage';
import { hasYetToConfirmUuid } from '../../facts/unflushed-writes';
import { hex16, logLine } from '../../model/object-log';
import { type Connection, type Device, type PeerDevice, type Resource } from '../../model/objects';
import { bitOf } from '../../node-mask';
import { bitsOf, isConnectedUpToDate } from '../peers';
import { hasWritesInLog, someWrite } from './logged-writes';

/** Sign of the difference: epoch numbers wrap. */
const isBefore = (epoch: number, other: number): boolean => ((epoch - other) | 0) < 0;

const suspendsWithoutQuorum = ({ options }: Resource): boolean => options.onNoQuorum === 'suspend-io';

/** Called once the UUID is sent. Writes in flight wait too: after a power loss, a peer with them would look no newer than one without. */
export function awaitUuidConfirmation({ resource, io, peerDevices }: Device): void {
  const sentTo = bitsOf(peerDevices.filter(({ now }) => now.repl >= ReplicationState.Established));
  io.unconfirmedUuid = { announcedInEpoch: resource.io.epoch, sentTo, awaited: sentTo };
}

export function noteUuidConfirmed({ device: { io }, peerNodeId }: PeerDevice): void {
  if (io.unconfirmedUuid) io.unconfirmedUuid.awaited &= ~bitOf(peerNodeId);
}

export function stopAwaitingConfirmation({ io }: Device): void {
  io.unconfirmedUuid = undefined;
}
/** While the UUID is unconfirmed, the device's writes complete only when they are durable, not when they are acknowledged. */
export const isWithheld = ({ io }: Device): boolean => io.unconfirmedUuid !== undefined;

/**
 * A barrier ack: a kernel module that has flushed a write that followed the UUID has stored the UUID too. A udrbd peer reports the UUID
 * itself, and takes none if it has ceased to be UpToDate, which we may hear after the ack.
 */
export function noteConfirmation(connection: Connection, barrier: number): void {
  for (const peer of connection.peerDevices)
    if (!isBefore(barrier, peer.device.io.unconfirmedUuid?.announcedInEpoch ?? barrier) && !owesReport(peer))
      noteUuidConfirmed(peer);
}
/** Beside another Primary the report may be of that one's next UUID already. */
const owesReport = (peer: PeerDevice): boolean =>
  !hasPrimaryPeer(peer.resource) &&
  peer.now.pdsk === DiskState.UpToDate &&
  peer.reportedDisk === DiskState.UpToDate &&
  peerSays(peer, UUID_FLAG.FROM_UDRBD) &&
  !sameUuid(peer.known.reportedUuid.uuid, peer.device.exposedUuid);

const holdsUpWithheld = ({ device, peerNodeId, resource }: PeerDevice): boolean =>
  someWrite(
    resource,
    (one) => one.device === device && ((one.pendingMask | one.barrierMask) & bitOf(peerNodeId)) !== 0,
  );

/** Devices whose UUID counts as durable now; the caller completes the writes that waited. */
export function confirmedDevices(resource: Resource): Device[] {
  const confirmed = resource.devices.filter(
    (device) =>
      isWithheld(device) &&
      (!suspendsWithoutQuorum(resource) || (device.now.quorum && isDecidedNow(device))) &&
      !resource.isSuspended &&
      hasUpToDateDisk(device) &&
      !device.peerDevices.some(holdsUpConfirmation),
  );
  for (const device of confirmed) {
    stopAwaitingConfirmation(device);
    if (!suspendsWithoutQuorum(resource)) continue;
    const text = 'rotated data generation confirmed durable in a quorate partition';
    logLine(device, 'info', `${text} (gen ${hex16(device.exposedUuid)})`);
  }
  return confirmed;
}
/** An idle Primary leaves it to the acks of its next write. With its own disk back, that write may have no peer to wait for. */
const isDecidedNow = (device: Device): boolean =>
  hasWritesInLog(device) || device.now.disk === DiskState.UpToDate;
/** A peer that has just reconnected is not yet known to have the withheld writes: they are resent first. */
const hasUpToDateDisk = ({ now, peerDevices }: Device): boolean =>
  now.disk === DiskState.UpToDate || peerDevices.some(isConnectedUpToDate);
/** A connected peer has yet to make the UUID or the withheld writes durable. Lost peers do not count. */
const holdsUpConfirmation = (peer: PeerDevice): boolean =>
  isConnectedUpToDate(peer) &&
  peer.connection.options.protocol === 'C' &&
  (hasYetToConfirmUuid(peer) || holdsUpWithheld(peer));
