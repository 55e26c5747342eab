/** P_SIZES (engine.md 5.5). Sizes in sectors. */
import { type LoggedEvent } from '../../contract/logged-events';
import { BLOCK_SIZES } from '../../contract/option-refusals';
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { LIMIT } from '../../wire/features';
import { type PacketOf } from '../../wire/packets';
import { expectNewStorage, resyncAfterNegotiation, syncNewStorage } from '../data/resync/new-storage';
import { isKnownDisk, isRealUuid } from '../facts/data-trust';
import { actsAsEstablished, isSync } from '../facts/derived';
import { determineSize, sharesData, smallest, tellsItsSize } from '../facts/device-size';
import { exchangesBitmaps } from '../handshake/expect-bitmap';
import { changeOptionsOfDisk } from '../model/device-disk';
import { sameUuid } from '../model/lineage';
import { logLine } from '../model/object-log';
import { type Device, type PeerDevice } from '../model/objects';
import { type HandlerResult, peerFault, reconnectBecause } from '../model/packet-handler';
import { noteRefusal } from '../model/refusals';
import { hasOurSizes, sendSizes, sizesPacket } from '../send/announce';
import { maximumSize } from '../size/cluster-resize';
import { persistSize, resizeDevice } from '../size/persist-size';
import { restartBitmapExchange } from '../size/undecided-resize';
import { noteHandshakeResult } from '../twopc/exchange';

export function receiveSizes(peerDevice: PeerDevice, packet: PacketOf<'P_SIZES'>): HandlerResult {
  const { sizes, device } = peerDevice;
  const { diskSize, userSize, currentSize } = packet;
  // Sizes from an aborted attempt to connect are ignored: they come again with the next one.
  if (peerDevice.connection.now.cstate < ConnectionState.Connected && !peerDevice.inHandshake) return 'ok';
  const limit = smallest([diskSize, userSize]);
  if (limit > 0 && currentSize > limit)
    return refuse(peerDevice, 'Peer sent bogus sizes, disconnecting', { kind: 'bogus-sizes' });
  const told = peerDevice.session.haveSizes ? sizes.cSize : 0;
  sizes.dSize = diskSize;
  sizes.uSize = userSize;
  sizes.cSize = currentSize;
  if (diskSize > 0) sizes.maxSize = diskSize;
  const blockSize = packet.limits?.logicalBlockSize ?? 0;
  sizes.blockSize = diskSize > 0 && BLOCK_SIZES.includes(blockSize) ? blockSize : 0;
  sizes.bitmapFactor = 2 ** Math.min(packet.limits?.bitmapBlockShift ?? 0, LIMIT.BITMAP_BLOCK_SHIFT);
  peerDevice.session.haveSizes = true;
  answerAfterResize(peerDevice);
  if (device.backing !== undefined) {
    warnOfDifference(peerDevice, 'lower level device sizes', device.backing.maxSectors, diskSize);
    adoptUserSize(peerDevice);
  }
  if (!claimsMore(peerDevice)) return adopt(peerDevice, told);
  return awaitsUuids(peerDevice) ? 'ok' : claim(peerDevice, told, peerDevice.peerUuid);
}

/** A peer that has lost the initiator of a resize sends P_SIZES to learn the result, which we may not have yet. */
function answerAfterResize(peerDevice: PeerDevice): void {
  const { resource, session, device, inHandshake } = peerDevice;
  if (inHandshake || resource.twopc.remote?.resize === undefined) return;
  const before = device.size;
  resource.twopc.remoteEndWaiters.push(
    session.scope.guard(() => device.size > before && sendSizes(peerDevice, 0)),
  );
}

/** The size of the device if the size in use on the peer counts as agreed. That of a diskless peer never does. */
const sizeWith = ({ device, sizes }: PeerDevice): number =>
  determineSize(device, false, sizes.dSize > 0 ? sizes.cSize : 0);
/** The peer's device size fits our disk, but is larger than the disks of the other nodes are known to be, or than the data that we expose. */
function claimsMore(peer: PeerDevice): boolean {
  const { backing, size, exposedUuid } = peer.device;
  if (backing !== undefined) return sizeWith(peer) > determineSize(peer.device);
  return isRealUuid(exposedUuid) && size > 0 && peer.sizes.cSize > size;
}
const adopt = (peer: PeerDevice, told: number): HandlerResult =>
  peer.device.backing === undefined ? adoptDiskless(peer) : adoptWithDisk(peer, told);
/** A peer that connects or attaches sends its UUIDs after its sizes. */
const awaitsUuids = ({ inHandshake, session, now }: PeerDevice): boolean =>
  inHandshake ? !session.uuidsReceived : !isKnownDisk(now.pdsk);

/** Called when the peer's UUIDs have arrived, `currentUuid` among them. */
export function adoptPostponedSizes(peerDevice: PeerDevice, currentUuid: bigint): HandlerResult {
  const isPostponed = tellsItsSize(peerDevice) && awaitsUuids(peerDevice) && claimsMore(peerDevice);
  return isPostponed ? claim(peerDevice, 0, currentUuid) : 'ok';
}

/** A blank disk's size was agreed with no node, so it does not make the device grow. Once its resync has begun, it has taken ours. */
function claim(peerDevice: PeerDevice, told: number, currentUuid: bigint): HandlerResult {
  if (!sameUuid(currentUuid, UUID_JUST_CREATED) || isSync(peerDevice.now.repl))
    return adopt(peerDevice, told);
  if (peerDevice.device.backing === undefined) return 'ok';
  peerDevice.sizes.cSize = determineSize(peerDevice.device);
  const result = adoptWithDisk(peerDevice, told);
  if (result === 'ok') holdToOurSize(peerDevice);
  return result;
}

/** Tells the peer to use at most our size: it may not be connected to the node with the smallest disk. */
function holdToOurSize(peerDevice: PeerDevice): void {
  const { connection, device, sizes } = peerDevice;
  sizes.cSize = Math.min(sizes.cSize, device.size);
  connection.link.sendData({ ...sizesPacket(peerDevice, 0), diskSize: device.size });
}
function passOnSmallerSize(from: PeerDevice): void {
  const { peerDevices, size } = from.device;
  for (const other of peerDevices)
    if (other !== from && tellsItsSize(other) && (other.sizes.cSize > size || other.sizes.dSize === 0))
      holdToOurSize(other);
}

/** Another peer has data of our present size, which we are to get by resync. The size that it last reported may predate a growth. */
const cutsOffOthers = (peerDevice: PeerDevice): boolean =>
  peerDevice.device.peerDevices.some((other) => other !== peerDevice && sharesData(other));

/** In a connect transaction the connect is refused; otherwise the connection is dropped. */
function refuse(peerDevice: PeerDevice, text: string, event?: LoggedEvent): HandlerResult {
  if (!peerDevice.inHandshake) return { ...peerFault(peerDevice, 'sizes', text), event };
  logLine(peerDevice, 'error', text, event);
  noteRefusal(peerDevice.connection, { kind: 'peer-fault', text });
  noteHandshakeResult(peerDevice, 'disconnect');
  return 'ok';
}

function warnOfDifference(peerDevice: PeerDevice, what: string, own: number, peer: number): void {
  if (own > 0 && peer > 0 && Math.abs(own - peer) * 8 > Math.max(own, peer))
    logLine(peerDevice, 'warning', `Considerable difference in ${what}: ${own}s vs. ${peer}s`);
}

/** The configured size is the peer's from now on; in a handshake the smaller one, if both are configured. */
function adoptUserSize(peerDevice: PeerDevice): void {
  const { device, sizes, inHandshake } = peerDevice;
  // A diskless peer without a configured `size` does not change ours.
  if (sizes.uSize === 0 && sizes.dSize === 0) return;
  if (!inHandshake) return changeOptionsOfDisk(device, { size: sizes.uSize });
  const own = device.diskOptions?.size ?? 0;
  warnOfDifference(peerDevice, 'user requested size', own, sizes.uSize);
  changeOptionsOfDisk(device, { size: smallest([own, sizes.uSize]) });
}

/** Returns the text for the log. */
export function notePeerDiskTooSmall({ connection, device }: PeerDevice, available: number): string {
  const { vnr, size } = device;
  noteRefusal(connection, { kind: 'peer-disk-too-small', volume: vnr, available, needed: size });
  return `The peer's disk size is too small! (${available} < ${size} sectors)`;
}

/** `told`: the size in the peer's previous P_SIZES; 0 = there was none. */
function adoptWithDisk(peerDevice: PeerDevice, told: number): HandlerResult {
  const { device, sizes, now } = peerDevice;
  const size = sizeWith(peerDevice);
  const consistent = device.now.disk >= DiskState.Outdated;
  const joining = now.repl < ReplicationState.Established || now.pdsk === DiskState.Diskless;
  const lacksRoom = sizes.dSize > 0 && sizes.dSize < device.size;
  const holdsData = consistent || cutsOffOthers(peerDevice);
  if (size < device.size && holdsData && (joining || lacksRoom)) {
    sizes.maxSize = 0;
    // The peer may only be holding our blank disk to a size that the others have left. A handshake tells that from a small disk.
    if (!consistent && !peerDevice.inHandshake && isKnownDisk(now.pdsk))
      return reconnectBecause(peerDevice.connection, 'The peer asks for a smaller size', 'info');
    return refuse(peerDevice, notePeerDiskTooSmall(peerDevice, size));
  }
  const own = maximumSize(device);
  if (!peerDevice.inHandshake && sizes.cSize > own) {
    const text = `Peer's size larger than my maximum capacity (${own} < ${sizes.cSize} sectors)`;
    const sized = { volume: device.vnr, available: own, needed: sizes.cSize };
    noteRefusal(peerDevice.connection, { kind: 'own-disk-too-small', ...sized });
    return refuse(peerDevice, text);
  }
  const known = device.size;
  const hasGrown = known > 0 && size > known;
  if (size !== device.size) resizeDevice(device, size);
  if (size < known && lacksRoom) passOnSmallerSize(peerDevice);
  if (peerDevice.inHandshake) {
    if (sizes.dSize > 0) expectNewStorage(peerDevice, Math.min(known, sizes.cSize));
  } else if (hasGrown) {
    persistSize(device);
    // The peer may be attaching a disk with the old size, and what follows, above all a bitmap, has the new one.
    if (sizes.cSize !== size) sendSizes(peerDevice, 0);
    syncGrown(peerDevice);
  } else if (told > 0 && told < size && sizes.cSize === size) syncGrown(peerDevice);
  // The peer's disk returns with the size from before the others grew.
  else if (sizes.cSize < size && sizes.dSize >= size) sendSizes(peerDevice, 0);
  if (!hasGrown) return 'ok';
  // The peer was sent our old size, and may not know all other nodes as we do: both bitmaps must have the same length.
  if (peerDevice.inHandshake) sendSizes(peerDevice, 0);
  tellOthers(peerDevice, known);
  return exchangesBitmaps(peerDevice) ? restartBitmapExchange(peerDevice) : 'ok';
}
/**
 * A disk that is worse than the peer's gets the new storage with the rest of its resync. As a source it would make the peer wait, and three
 * such disks could deadlock beside an UpToDate one that has all data.
 */
const mayLead = ({ device, now }: PeerDevice): boolean => device.now.disk >= now.pdsk;

/** While a disk is Negotiating no resync can start, so it is postponed until the attach ends. */
function syncGrown(peerDevice: PeerDevice): void {
  const { device, now } = peerDevice;
  const { Negotiating } = DiskState;
  if (device.now.disk === Negotiating || now.pdsk === Negotiating) resyncAfterNegotiation(peerDevice, true);
  else if (mayLead(peerDevice)) syncNewStorage(peerDevice);
}

/** The other peers learn the new size before anything is written to the new storage, and get it resynced. */
function tellOthers(peerDevice: PeerDevice, known: number): void {
  for (const other of peerDevice.device.peerDevices) {
    if (other === peerDevice || !hasOurSizes(other)) continue;
    if (exchangesBitmaps(other)) {
      restartBitmapExchange(other);
      continue;
    }
    sendSizes(other, 0);
    if (other.inHandshake) expectNewStorage(other, known);
    else if (actsAsEstablished(other.now.repl) && mayLead(other)) syncNewStorage(other);
  }
}

/** Another connected disk is too small for `size`: the peer will have to shrink when those two connect. */
const hasSmallerPeer = ({ peerDevices }: Device, size: number): boolean =>
  peerDevices.some(
    ({ now, sizes }) => now.pdsk > DiskState.Diskless && sizes.maxSize > 0 && sizes.maxSize < size,
  );

function adoptDiskless(peerDevice: PeerDevice): HandlerResult {
  const { device, sizes, resource } = peerDevice;
  const size = sizes.cSize > 0 ? sizes.cSize : smallest([sizes.uSize, sizes.dSize]);
  if (size === 0 || size === device.size) return 'ok';
  const fromDiskless = sizes.dSize === 0;
  if (device.size > 0 && (fromDiskless || hasSmallerPeer(device, size))) return 'ok';
  // The disks that serve us must have grown first, and then tell us.
  if (claimsMore(peerDevice) && device.hasData && peerDevice.now.pdsk !== DiskState.UpToDate) return 'ok';
  // The peer's disk was absent while the device grew, and grows when it connects to another disk.
  const canFollow = device.size > size && sizes.dSize >= device.size;
  if (canFollow && !peerDevice.inHandshake) return 'ok';
  // A Secondary keeps the size of the disks that serve it: they would not tell it again.
  const keepsSize = resource.isPrimary || (canFollow && device.hasData);
  if (device.size < size || !keepsSize) resizeDevice(device, size);
  else if (canFollow) noteHandshakeResult(peerDevice, 'retry');
  // The packet may be older than the growth that another disk has reported. A handshake tells that from a small disk.
  else if (!peerDevice.inHandshake)
    return reconnectBecause(peerDevice.connection, 'The peer asks for a smaller size', 'info');
  else {
    const text = `The peer's device size is too small! (${size} < ${device.size} sectors); demote me first!`;
    return refuse(peerDevice, text);
  }
  return 'ok';
}
