/** P_SIZES (engine.md 5.5). Sizes in sectors. */
import { BLOCK_SIZES } from '../../control/contract/option-refusals';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../control/contract/states';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { type PacketOf } from '../../wire/packets';
import { expectNewStorage, resyncAfterNegotiation, syncNewStorage } from '../data/resync/new-storage';
import { determineSize, smallest, tellsItsSize } from '../facts/device-size';
import { hasThirdNode } from '../facts/equal-uuids';
import { exchangesBitmaps } from '../handshake/expect-bitmap';
import { changeOptionsOfDisk } from '../model/device-disk';
import { sameUuid } from '../model/lineage';
import { logLine } from '../model/object-log';
import { type Device, type PeerDevice } from '../model/objects';
import { type HandlerResult } from '../model/packet-handler';
import { peerFault } from '../model/peer-fault';
import { noteRefusal } from '../model/refusals';
import { sendSizes } from '../send/announce';
import { persistSize, setSize } from '../size/persist-size';
import { noteHandshakeResult } from '../twopc/exchange';
import { reconnect } from './drop-connection';

export function receiveSizes(peerDevice: PeerDevice, packet: PacketOf<'P_SIZES'>): HandlerResult {
  const { sizes, device } = peerDevice;
  const { diskSize, userSize, currentSize } = packet;
  // Of an attempt to connect that was turned down: they come again with the next one.
  if (peerDevice.connection.now.cstate < ConnectionState.Connected && !peerDevice.inHandshake) return 'ok';
  if ((diskSize > 0 && currentSize > diskSize) || (userSize > 0 && currentSize > userSize)) {
    return refuse(peerDevice, 'Peer sent bogus sizes, disconnecting');
  }
  const told = peerDevice.session.haveSizes ? sizes.cSize : 0;
  sizes.dSize = diskSize;
  sizes.uSize = userSize;
  sizes.cSize = currentSize;
  if (diskSize > 0) sizes.maxSize = diskSize;
  const blockSize = packet.limits?.logicalBlockSize ?? 0;
  sizes.blockSize = diskSize > 0 && BLOCK_SIZES.includes(blockSize) ? blockSize : 0;
  peerDevice.session.haveSizes = true;
  warnOfDifferences(peerDevice);
  adoptUserSize(peerDevice);
  if (device.backing === undefined) return adoptDiskless(peerDevice);
  if (!claimsMore(peerDevice)) return adoptWithDisk(peerDevice, told);
  return awaitsUuids(peerDevice) ? 'ok' : checkClaim(peerDevice, told, peerDevice.uuids?.currentUuid ?? 0n);
}

/** The peer has a size for which we have room, and other hosts have not as far as we know. */
const claimsMore = ({ device, sizes }: PeerDevice): boolean =>
  sizes.dSize > 0 && determineSize(device, false, sizes.cSize) > determineSize(device);
/** A peer that connects or attaches sends its UUIDs after its sizes. */
const awaitsUuids = ({ inHandshake, session, now }: PeerDevice): boolean =>
  inHandshake ? !session.uuidsReceived : now.pdsk <= DiskState.Negotiating || now.pdsk === DiskState.DUnknown;

/** The peer's UUIDs have come, `currentUuid` among them. */
export function adoptPostponedSizes(peerDevice: PeerDevice, currentUuid: bigint): HandlerResult {
  const isPostponed = tellsItsSize(peerDevice) && awaitsUuids(peerDevice) && claimsMore(peerDevice);
  return isPostponed ? checkClaim(peerDevice, 0, currentUuid) : 'ok';
}

/** A blank disk has agreed on its size with nobody: it is merely that large. */
function checkClaim(peerDevice: PeerDevice, told: number, currentUuid: bigint): HandlerResult {
  if (!sameUuid(currentUuid, UUID_JUST_CREATED)) return adoptWithDisk(peerDevice, told);
  peerDevice.sizes.cSize = determineSize(peerDevice.device);
  const result = adoptWithDisk(peerDevice, told);
  if (result === 'ok') holdToOurSize(peerDevice);
  return result;
}

/** It need not see the host with the smallest disk. */
function holdToOurSize(peerDevice: PeerDevice): void {
  const { device, sizes } = peerDevice;
  sizes.cSize = Math.min(sizes.cSize, device.size);
  sendSizes(peerDevice, 0, device.size);
}
function passOnSmallerSize(from: PeerDevice): void {
  const { peerDevices, size } = from.device;
  for (const other of peerDevices)
    if (other !== from && tellsItsSize(other) && (other.sizes.cSize > size || other.sizes.dSize === 0))
      holdToOurSize(other);
}

/** Another peer works with data beyond `size`, which we are to get. */
const cutsOffOthers = (peerDevice: PeerDevice, size: number): boolean =>
  peerDevice.device.peerDevices.some(
    (other) =>
      other !== peerDevice &&
      other.now.repl > ReplicationState.Off &&
      other.now.pdsk >= DiskState.Outdated &&
      other.sizes.cSize > size,
  );

/** In a connect transaction it is voted down; otherwise the connection is dropped. */
function refuse(peerDevice: PeerDevice, text: string): HandlerResult {
  if (peerDevice.inHandshake) {
    logLine(peerDevice, 'error', text);
    noteRefusal(peerDevice.connection, { kind: 'peer-fault', text });
    noteHandshakeResult(peerDevice, 'disconnect');
    return 'ok';
  }
  return peerFault(peerDevice, 'sizes', text);
}

function warnOfDifferences(peerDevice: PeerDevice): void {
  const { device, sizes } = peerDevice;
  const compare = (what: string, own: number, peer: number): void => {
    if (own === 0 || peer === 0) return;
    if (Math.abs(own - peer) * 8 <= Math.max(own, peer)) return;
    logLine(peerDevice, 'warning', `Considerable difference in ${what}: ${own}s vs. ${peer}s`);
  };
  if (device.backing === undefined) return;
  compare('lower level device sizes', device.backing.maxSectors, sizes.dSize);
  if (peerDevice.inHandshake) {
    compare('user requested size', device.diskOptions?.size ?? 0, sizes.uSize);
  }
}

/** The configured size is the peer's from now on; in a handshake the smaller one, if both are configured. */
function adoptUserSize({ device, sizes, inHandshake }: PeerDevice): void {
  const { diskOptions } = device;
  if (device.backing === undefined || diskOptions === undefined) return;
  const own = diskOptions.size;
  const size = inHandshake ? smallest([own, sizes.uSize]) : sizes.uSize;
  // A diskless peer without a size of its own has no say.
  if (size === own || (sizes.uSize === 0 && sizes.dSize === 0)) return;
  changeOptionsOfDisk(device, { size });
}

/** `told`: the size that the peer had when it told of it last, 0 = never. */
function adoptWithDisk(peerDevice: PeerDevice, told: number): HandlerResult {
  const { device, sizes, now } = peerDevice;
  const size = determineSize(device, false, sizes.dSize > 0 ? sizes.cSize : 0);
  const consistent = device.now.disk >= DiskState.Outdated;
  const joining = now.repl < ReplicationState.Established || now.pdsk === DiskState.Diskless;
  const lacksRoom = sizes.dSize > 0 && sizes.dSize < device.size;
  const holdsData = consistent || cutsOffOthers(peerDevice, size);
  if (device.size > 0 && size < device.size && holdsData && (joining || lacksRoom)) {
    const text = `The peer's disk size is too small! (${size} < ${device.size} sectors)`;
    noteRefusal(peerDevice.connection, {
      kind: 'peer-disk-too-small',
      volume: device.vnr,
      available: size,
      needed: device.size,
    });
    sizes.maxSize = 0;
    return refuse(peerDevice, text);
  }
  const own = device.backing?.maxSectors ?? 0;
  if (!peerDevice.inHandshake && sizes.cSize > own) {
    const text = `Peer's size larger than my maximum capacity (${own} < ${sizes.cSize} sectors)`;
    noteRefusal(peerDevice.connection, {
      kind: 'own-disk-too-small',
      volume: device.vnr,
      available: own,
      needed: sizes.cSize,
    });
    return refuse(peerDevice, text);
  }
  const known = device.size;
  if (size !== device.size) resize(device, size);
  if (size < known && lacksRoom) passOnSmallerSize(peerDevice);
  if (peerDevice.inHandshake) {
    if (sizes.dSize > 0) expectNewStorage(peerDevice, Math.min(known, sizes.cSize));
  } else if (known > 0 && size > known) {
    persistSize(device);
    // It may attach a disk and know the size from before: what follows, a bitmap above all, is of the new one.
    if (sizes.cSize !== size) sendSizes(peerDevice, 0);
    syncGrown(peerDevice);
  } else if (told > 0 && told < size && sizes.cSize === size) syncGrown(peerDevice);
  // Its disk comes back with the size from before the others grew.
  else if (sizes.cSize < size && sizes.dSize >= size) sendSizes(peerDevice, 0);
  if (known === 0 || size <= known) return 'ok';
  // It may not know all the others as we do, and has been told the size from before: bitmaps must be of one length.
  if (peerDevice.inHandshake && hasThirdNode(peerDevice)) sendSizes(peerDevice, 0);
  tellOthers(peerDevice, known);
  return exchangesBitmaps(peerDevice) ? connectAgain(peerDevice) : 'ok';
}
/**
 * A disk that is worse than the peer's gets the new storage with all else that it lacks. As a source it would make the
 * peer wait, and three such disks could deadlock beside an UpToDate one that has everything.
 */
const mayLead = ({ device, now }: PeerDevice): boolean => device.now.disk >= now.pdsk;

/** While a disk is being attached nothing can be synced: then when it is there. */
function syncGrown(peerDevice: PeerDevice): void {
  const { device, now } = peerDevice;
  const { Negotiating } = DiskState;
  if (device.now.disk === Negotiating || now.pdsk === Negotiating) resyncAfterNegotiation(peerDevice, true);
  else if (mayLead(peerDevice)) syncNewStorage(peerDevice);
}

/** Peers that were here before learn of the new storage before anything is written there, and get what it holds. */
function tellOthers(peerDevice: PeerDevice, known: number): void {
  const { device } = peerDevice;
  for (const other of device.peerDevices) {
    if (other === peerDevice || (other.now.repl < ReplicationState.Established && !other.inHandshake))
      continue;
    if (exchangesBitmaps(other)) {
      connectAgain(other);
      continue;
    }
    sendSizes(other, 0);
    if (other.inHandshake) expectNewStorage(other, known);
    else if (other.now.repl === ReplicationState.Established && mayLead(other)) syncNewStorage(other);
  }
}

/** The bitmap of one of both is on its way, and as long as the device was. */
function connectAgain({ connection }: PeerDevice): HandlerResult {
  logLine(connection, 'info', 'The size changed during a bitmap exchange, connecting again.');
  return reconnect(connection);
}

/** Another disk is there that could not hold this much: the peer will have to do with less when those two meet. */
function hasSmallerPeer(peerDevice: PeerDevice, size: number): boolean {
  return peerDevice.device.peerDevices.some(
    ({ now, sizes }) => now.pdsk > DiskState.Diskless && sizes.maxSize > 0 && sizes.maxSize < size,
  );
}

function adoptDiskless(peerDevice: PeerDevice): HandlerResult {
  const { device, sizes, resource } = peerDevice;
  const size = sizes.cSize > 0 ? sizes.cSize : smallest([sizes.uSize, sizes.dSize]);
  if (size === 0 || size === device.size) return 'ok';
  const fromDiskless = sizes.dSize === 0;
  if (device.size > 0 && (fromDiskless || hasSmallerPeer(peerDevice, size))) return 'ok';
  // Its disk was away while the device grew, and follows when it meets another disk.
  const canFollow = device.size > size && sizes.dSize >= device.size;
  if (canFollow && !peerDevice.inHandshake) return 'ok';
  if (device.size > size && resource.now.role === Role.Primary) {
    if (canFollow) {
      noteHandshakeResult(peerDevice, 'retry');
      return 'ok';
    }
    const text = `The peer's device size is too small! (${size} < ${device.size} sectors); demote me first!`;
    return refuse(peerDevice, text);
  }
  resize(device, size);
  return 'ok';
}

/** The device has another size from now on; new blocks of a disk count as out of sync. */
export function resize(device: Device, size: number): void {
  const { host } = device.resource;
  device.backing?.resizeBitmap(size, size > device.size || device.size === 0);
  setSize(device, size);
  host.deviceResized(device);
  host.notices.deviceChanged(device);
}
