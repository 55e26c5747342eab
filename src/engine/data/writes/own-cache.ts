/**
 * Completed writes that are still in the cache of the Primary's own disk. A disk that fails may drop them, and still
 * accept the next flush when it is attached again.
 */
import { DiskState } from '../../../contract/states';
import { UUID_FLAG } from '../../../wire/uuids110';
import { isDetached, isSetTo } from '../../facts/data-trust';
import { getsEstablished, hasAccessibleData, peerSays } from '../../facts/derived';
import { becomes, ceases } from '../../facts/transitions';
import { peerMayLackWrites } from '../../facts/equal-uuids';
import { writableBacking } from '../../facts/may-write';
import { isOwnDiskAbsent } from '../../facts/node-data';
import { isElsewhere, mayLackAcknowledged } from '../../facts/unflushed-writes';
import { equivalentUuids } from '../../facts/unused-uuid';
import { type OpenedBy } from '../../model/io-state';
import { logLine } from '../../model/object-log';
import { type Connection, type Device, type PeerDevice } from '../../model/objects';
import { type DeviceChange, type PeerDeviceChange } from '../../model/state-change';
import { type WriteRequest } from '../../model/write-request';
import { becomesUpToDate } from '../peers';

export function noteCachedWrite({ device: { io }, backing, localOk, fua }: WriteRequest): void {
  if (!localOk || fua || backing === undefined) return;
  io.cachedOn = backing.dataDisk;
  io.cachedMark = backing.dataDisk.flushMark;
}

/** The disk is gone, and no flush has succeeded on it since its last write. */
export function mayHaveLostCache(device: Device): boolean {
  const { cachedOn, cachedMark } = device.io;
  if (cachedOn === undefined || cachedOn === writableBacking(device)?.dataDisk) return false;
  return !cachedOn.isFlushedSince(cachedMark);
}

/** The disk that leaves has the cached writes. That of an aborted attach says nothing of the one that failed before. */
const hasKeptCache = ({ backing, io }: Device): boolean =>
  backing?.aborted === false && backing.dataDisk === io.cachedOn && io.cachedOn.watch.cache === 'intact';

/** A peer was lost, or its disk failed, with completed writes in its cache, and its data may have been treated as equal to ours since. */
const mayPeersLackWrites = ({ peerDevices, exposedUuid, backing }: Device): boolean =>
  peerDevices.some(({ known, refusedWrite }) => {
    const lacking = refusedWrite === 'completed' ? known.reportedUuid.uuid : known.unflushedUuid;
    const stored = backing?.superblockWriter.durable.currentUuid ?? exposedUuid;
    return isSetTo(lacking, exposedUuid) || isSetTo(lacking, stored);
  });

/** The returning peer lost only its connection or its daemon, not its cache, and had acknowledged every completed write. */
const hasKeptAllWrites = (peerDevice: PeerDevice): boolean =>
  peerDevice.connection.options.protocol === 'C' &&
  peerSays(peerDevice, UUID_FLAG.RECONNECT) &&
  !peerMayLackWrites(peerDevice);

/** The peer has returned without the disk that cached the writes. After its attach, RECONNECT no longer shows that. */
const returnsWithoutCache = (peer: PeerDeviceChange): boolean =>
  peer.peerDevice.known.unflushedUuid !== 0n && getsEstablished(peer) && isDetached(peer.new.pdsk);

/** Makes the next flush fail: our disk has failed, and now the last peer with its unflushed writes is lost. They cannot be resent. */
export function noteLostCopies(connection: Connection): void {
  const { resource, io } = connection;
  for (const { device, stage, localOk, keeps } of io.sentWrites.all()) {
    if (stage !== 'completed' || !localOk || keeps || device.io.flushFails !== undefined) continue;
    if (!resource.isPrimary || writableBacking(device) || isElsewhere(device, connection)) continue;
    failNextFlush(device, 'unless-found');
  }
}

function failNextFlush(device: Device, how: 'once' | 'unless-found'): void {
  device.io.flushFails = how;
  logLine(device, 'error', 'Writes that were not flushed may be lost: the next flush fails.');
  device.resource.host.settings.onRecordChanged?.(device.resource.name);
}

/** The daemon has crashed with its retained writes, and an absent disk may have lost them with its cache. */
export function noteInheritedWrites({ io, exposedUuid }: Device): void {
  io.inheritedUuid = exposedUuid;
}
/** No newer UUID has excluded that disk yet. */
const needsInherited = (device: Device): boolean =>
  equivalentUuids(device).some((uuid) => isSetTo(device.io.inheritedUuid, uuid));

/** Our own disk is such a disk. */
export const mayLackInherited = (device: Device): boolean =>
  isOwnDiskAbsent(device) && needsInherited(device);

/** The last disk that is known to have the inherited writes leaves. */
const leavesWithInherited = (node: DeviceChange): boolean =>
  ceases((side) => hasAccessibleData(node, side)) && needsInherited(node.device);

/** A disk that may lack the inherited writes returns as UpToDate. */
function losesInherited(node: DeviceChange): boolean {
  const { device, peers } = node;
  if (!isSetTo(device.io.inheritedUuid, device.exposedUuid)) return false;
  // That disk may be our own, if it failed during the restart.
  if (node.new.disk === DiskState.UpToDate)
    return node.old.disk <= DiskState.Negotiating && device.known.lostDiskUuid === 0n;
  return peers.some((peer) => becomesUpToDate(peer) && peerMayLackWrites(peer.peerDevice));
}

/** We have lost our own data and then the last peer with data, and the next one may lack writes that it has acknowledged. */
const getsOlderData = (node: DeviceChange): boolean =>
  node.new.disk <= DiskState.Inconsistent &&
  !node.device.options.intentionalDiskless &&
  !hasAccessibleData(node, 'old') &&
  node.peers.some((peer) => becomesUpToDate(peer) && mayLackAcknowledged(peer.peerDevice));

/** Our disk is not Diskless yet, but a peer that lacks completed writes may return as UpToDate before that. */
const leavesWithOnlyCopy = (node: DeviceChange): boolean =>
  (node.new.disk === DiskState.Failed || node.new.disk === DiskState.Detaching) &&
  !hasAccessibleData(node, 'new') &&
  mayPeersLackWrites(node.device);

/** An UpToDate peer has all completed writes. That is no help if it has returned during an attach that makes our disk UpToDate as it is. */
const isServedByPeer = ({ new: now, peers }: DeviceChange): boolean =>
  now.disk !== DiskState.UpToDate &&
  peers.some((peer) => peer.new.pdsk === DiskState.UpToDate && peer.peerDevice.refusedWrite === undefined);

/** Decides after each state change whether the next flush must fail. */
export function followOwnCache(node: DeviceChange): void {
  const { device, old, new: now, peers } = node;
  const { io, resource } = device;
  if (!resource.isPrimary) {
    io.flushFails = undefined;
    io.flushErrorOwed = false;
    io.cachedOn = undefined;
    io.inheritedUuid = 0n;
    return;
  }
  if (losesInherited(node) || getsOlderData(node)) failNextFlush(device, 'once');
  if (io.flushFails === undefined && (leavesWithOnlyCopy(node) || leavesWithInherited(node)))
    failNextFlush(device, 'unless-found');
  const isAttached = becomes((side) => node[side].disk >= DiskState.Inconsistent);
  const isGone =
    (old.disk === DiskState.Failed || old.disk === DiskState.Detaching) && now.disk === DiskState.Diskless;
  if (isGone && hasKeptCache(device)) io.cachedOn = undefined;
  if ((isAttached || isGone) && io.flushFails !== 'once' && !isServedByPeer(node)) {
    const seeksInherited = io.flushFails !== undefined && needsInherited(device);
    if (seeksInherited || mayHaveLostCache(device) || (isGone && mayPeersLackWrites(device)))
      failNextFlush(device, isAttached ? 'once' : 'unless-found');
    else io.flushFails = undefined;
  }
  if (io.flushFails !== undefined && peers.some(returnsWithoutCache)) io.flushFails = 'once';
  // Before its resync has ended, the disk may fail again, and return as UpToDate without the writes.
  const isSettled = now.disk === DiskState.UpToDate || (isAttached && io.flushFails !== undefined);
  if (isSettled && io.cachedOn !== device.backing?.dataDisk) io.cachedOn = undefined;
  // The first disk that returns decides, since the next writes build on its data.
  const first = io.flushFails === 'unless-found' ? peers.find(becomesUpToDate) : undefined;
  if (first === undefined) return;
  io.flushFails = isDetached(now.disk) && hasKeptAllWrites(first.peerDevice) ? undefined : 'once';
}
/** The last disk that had a completed write has dropped it. */
export function noteDroppedWrite({ io, resource }: Device): void {
  io.flushFails = 'once';
  resource.host.settings.onRecordChanged?.(resource.name);
}
/** After a restart, some writer's flush has yet to fail for lost writes. Reads go on, since one flush has reported the loss already. */
export function noteOwedFlushError({ io }: Device): void {
  io.flushErrorOwed = true;
}
export const failsEveryFlush = ({ io }: Device): boolean => io.flushFails !== undefined || io.flushErrorOwed;

/** This opener has seen the error, so its later flushes may succeed. The lost writes may be those of any other writer. */
export function noteFlushFailed(device: Device, opener: OpenedBy): void {
  const { io, resource } = device;
  if (failsEveryFlush(device)) for (const file of io.openFiles) file.flushFails ||= file.writable;
  if (failsEveryFlush(device) || opener.flushFails) resource.host.settings.onRecordChanged?.(resource.name);
  io.flushFails = undefined;
  io.flushErrorOwed = false;
  opener.flushFails = false;
}
