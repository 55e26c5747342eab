/**
 * Resizing without a two-phase commit (wire-protocol.md 7.5). A node that gets P_SIZES checks its disk's size again, takes the smaller of
 * both, and answers if the sender's size differs from that. Both then start the resync of the new storage by themselves.
 */
import { StateCode } from '../../contract/codes';
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { type PacketOf } from '../../wire/packets';
import { notePeerDiskTooSmall, receiveSizes as receiveFirstSizes } from '../connection/receive-sizes';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { giveUp, type HandlerResult } from '../model/packet-handler';
import { type ChangeDone, type ResizePlan } from '../model/twopc-state';
import { sendSizes, sizesPacket } from '../send/announce';
import { adoptAgreedSize } from '../size/cluster-resize';
import { followDeviceDisks } from '../size/look-at-disks';
import { setState } from '../state/transaction';
import { sendUuids } from './announce';
import { awaitAnswer, connectAgain, pauseUntilTask, volumeOf } from './session';
import { awaitSyncUuid, storeSyncUuid } from './sync-uuid';

/** A current size of 0 makes the peer answer in any case. */
export function requestResize(peerDevice: PeerDevice, plan: ResizePlan, done: ChangeDone): void {
  const { connection } = peerDevice;
  const { userSize, ddsFlags } = plan;
  const volume = volumeOf(peerDevice);
  volume.askedDdsFlags = ddsFlags;
  sendUuids(peerDevice);
  connection.link.sendData({ ...sizesPacket(peerDevice, ddsFlags), userSize, currentSize: 0 });
  volume.onSizes = awaitAnswer(connection, 'a resize', StateCode.NeedConnection, (code) => {
    volume.onSizes = undefined;
    done(code, []);
  });
}

export function receiveSizes(peerDevice: PeerDevice, packet: PacketOf<'P_SIZES'>): HandlerResult {
  const { connection, device, now } = peerDevice;
  const { onSizes, askedDdsFlags } = volumeOf(peerDevice);
  // Each node would follow the other's options.
  if (
    onSizes !== undefined &&
    packet.currentSize === 0 &&
    packet.diskSize > 0 &&
    packet.ddsFlags !== askedDdsFlags
  )
    return connectAgain(connection, 'Both nodes are being resized, with different options');
  const isResize =
    now.repl >= ReplicationState.Established && (now.pdsk >= DiskState.Inconsistent || onSizes !== undefined);
  if (!isResize || device.now.disk < DiskState.Inconsistent) {
    const result = receiveFirstSizes(peerDevice, packet);
    if (result === 'ok' && isResize && packet.currentSize === 0) sendSizes(peerDevice, packet.ddsFlags);
    onSizes?.(StateCode.IsDiskless);
    return result;
  }
  const { streams } = connection.link;
  const room = device.backing?.maxSectors;
  const readOn = pauseUntilTask(connection);
  const goOn = (): void => {
    if (!streams.isOver) followSizes(peerDevice, packet, room);
    readOn();
  };
  if (now.repl > ReplicationState.Established) goOn();
  else followDeviceDisks(device, goOn);
  return 'ok';
}

function followSizes(peerDevice: PeerDevice, packet: PacketOf<'P_SIZES'>, roomBefore?: number): void {
  const { connection, device, sizes } = peerDevice;
  const { diskSize, userSize, currentSize, ddsFlags } = packet;
  const volume = volumeOf(peerDevice);
  const room = device.backing?.maxSectors;
  if (room === undefined) return volume.onSizes?.(StateCode.Success);
  // A diskless peer has the size that it took from us, or that of the disk which it will attach again.
  const maxSize = diskSize || sizes.maxSize;
  const possible = Math.min(room, maxSize || room);
  const size = userSize > 0 && userSize <= possible ? userSize : possible;
  if (size < device.size && size !== userSize) {
    logLine(peerDevice, 'error', notePeerDiskTooSmall(peerDevice, size));
    return void giveUp(connection);
  }
  Object.assign(sizes, { dSize: diskSize, uSize: userSize, cSize: size, maxSize });
  const hasNewStorage = adoptAgreedSize(device, { size, userSize, ddsFlags });
  if (currentSize !== size || room !== roomBefore) sendSizes(peerDevice, ddsFlags);
  if (hasNewStorage) resyncNewStorage(peerDevice);
  volume.onSizes?.(StateCode.Success);
}

function resyncNewStorage(peerDevice: PeerDevice): void {
  const { connection, resource, now, device } = peerDevice;
  if (now.repl !== ReplicationState.Established || now.pdsk < DiskState.Inconsistent) return;
  logLine(peerDevice, 'info', 'Resync of new storage after online grow');
  const { role } = resource.now;
  const isSource =
    role === volumeOf(peerDevice).peerRole ? connection.resolveConflicts : role === Role.Primary;
  if ((isSource ? device.now.disk : now.pdsk) !== DiskState.UpToDate)
    return void connectAgain(connection, 'The source of the new storage is not UpToDate');
  if (!isSource) return awaitSyncUuid(peerDevice);
  const { streams } = connection.link;
  storeSyncUuid(peerDevice, () => {
    if (streams.isOver || now.repl !== ReplicationState.Established) return;
    setState(peerDevice, { repl: ReplicationState.SyncSource }, { tag: 'resize', hard: true, verbose: true });
  });
}
