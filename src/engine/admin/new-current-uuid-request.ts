/** new-current-uuid (engine.md 4.11, 9.6). */
import { ErrorCode } from '../../contract/codes';
import { type NewCurrentUuid } from '../../contract/requests';
import { DiskState, ReplicationState } from '../../contract/states';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { UUID_FLAG } from '../../wire/uuids110';
import { currentUuidOf } from '../facts/data-trust';
import { syncMetadata, writeBitmap } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type Device, type PeerDevice } from '../model/objects';
import { forgetBasis } from '../out-of-sync/bitmap-basis';
import { clearAllSlots } from '../out-of-sync/clear-bits';
import { sendState, sendUuids } from '../send/announce';
import { raiseDisk } from '../state/raise-disk';
import { afterDeferred, changeState } from '../state/transaction';
import { compareAtNextState } from '../twopc/exchange';
import { newCurrentUuidByAdmin } from '../uuid/new-current-uuid';
import { setBitmapUuid, setBitmapUuidWithHistory } from '../uuid/stored-uuids';
import { logOwnUuids } from '../uuid/uuid-log';
import { type Answer, refuse } from './answer';
import { NOT_STORED, storedReply } from './stored-result';

export function newCurrentUuidRequest(device: Device, request: NewCurrentUuid, answer: Answer): void {
  const superblock = device.backing?.superblock;
  if (superblock === undefined) return answer(refuse(ErrorCode.NoDisk));
  const { clearBitmap, forceResync } = request;
  // While our disk is just created, established peers can be told to take our new UUID.
  const isInitial = (clearBitmap || forceResync) && superblock.currentUuid === UUID_JUST_CREATED;
  const fresh = device.peerDevices.filter(
    ({ now }) => isInitial && now.repl === ReplicationState.Established,
  );
  if (device.peerDevices.some((peer) => !fresh.includes(peer) && peer.now.repl !== ReplicationState.Off))
    return answer(refuse(ErrorCode.Connected));
  const diskful = fresh.filter((peer) => peer.now.pdsk >= DiskState.Inconsistent);
  for (const peer of diskful)
    logLine(peer, 'info', clearBitmap ? 'Preparing to skip initial sync' : 'Preparing to force initial sync');
  superblock.peers.forEach((slot, node) => {
    forgetBasis(device, node);
    if (node !== device.resource.nodeId && slot.bitmapUuid !== 0n) setBitmapUuidWithHistory(device, node, 0n);
  });
  newCurrentUuidByAdmin(device, (isStored) =>
    isStored ? afterRotation(device, request, fresh, diskful, answer) : answer(NOT_STORED),
  );
}

function afterRotation(
  device: Device,
  request: NewCurrentUuid,
  fresh: readonly PeerDevice[],
  diskful: readonly PeerDevice[],
  answer: Answer,
): void {
  const { resource } = device;
  const raise = (peers: readonly PeerDevice[]): void =>
    void changeState(resource, { tag: 'new-c-uuid', verbose: true, hard: true }, () => {
      raiseDisk(device, 'operator');
      for (const peer of peers) peer.next.pdsk = DiskState.UpToDate;
    });
  if (request.forceResync) {
    raise([]);
    for (const peer of fresh) {
      if (diskful.includes(peer)) {
        logLine(peer, 'info', 'Forcing resync');
        compareAtNextState(peer);
        sendUuids(peer, UUID_FLAG.RESYNC);
        sendState(peer);
      } else sendUuids(peer, 0n);
    }
  }
  if (request.clearBitmap) {
    clearAllSlots(device);
    writeBitmap(device);
    for (const peer of fresh) {
      setBitmapUuid(device, peer.peerNodeId, 0n);
      logOwnUuids(peer, 'cleared bitmap UUID');
      sendUuids(peer, UUID_FLAG.SKIP_INITIAL_SYNC);
      if (peer.uuids) peer.uuids.currentUuid = currentUuidOf(device);
    }
    if (fresh.length > 0) raise(diskful);
  }
  // The command does not wait for the cleared bitmap, which takes long on a large disk: losing it only costs a resync.
  syncMetadata(device, (error) => afterDeferred(resource, () => answer(storedReply(error))));
}
