/** Requests on a minor (engine.md 9.1-9.7). */
import { ErrorCode, isSuccess, StateCode } from '../../contract/codes';
import { deviceOptionRefusal } from '../../contract/option-refusals';
import {
  type ChangeDiskOptions,
  type DeleteMinor,
  type Detach,
  type Invalidate,
  type NewMinor,
  type Outdate,
  type ResumeIo,
} from '../../contract/requests';
import { DiskState, ReplicationState } from '../../contract/states';
import { reconsiderActivityLog } from '../data/disk/attach-disk';
import { reconsiderResyncAfter } from '../data/resync/resync-after';
import { recomputeWriteOrdering } from '../data/writes/receive-epochs';
import { limitText, peerWith84, volumeLimit } from '../drbd84/limits';
import { isConnected } from '../facts/derived';
import { resyncDifferingBlocks } from '../facts/verify-choice';
import { changeOptionsOfDisk } from '../model/device-disk';
import { setAllSlots, writeBitmap } from '../model/meta-data';
import { type Device, type Resource } from '../model/objects';
import { deviceOptions, diskOptions, keptOptions } from '../options';
import { forgetViolation } from '../state/invariants';
import { afterDeferred, changeState, setState } from '../state/transaction';
import { agreeOnResync } from '../twopc/agree-on-resync';
import { createNeededUuids } from '../uuid/create-needed-uuid';
import { type Answer, invalid, OK, refuse, refuseWith } from './answer';
import { goesWithoutBitmap } from './bitmap-slots';
import { detach } from './detach';
import { createDevice, destroyDevice } from './object-tree';
import { NOT_STORED, storedReply } from './stored-result';

const MAX_MINOR = (1 << 20) - 1;
const MAX_VOLUME = 65534;

export function newMinor(resource: Resource, request: NewMinor, answer: Answer): void {
  const { host } = resource;
  const { minor, volume } = request;
  if (minor < 0 || minor > MAX_MINOR) return answer(invalid('requested minor out of range'));
  if (volume < 0 || volume > MAX_VOLUME) return answer(invalid('requested volume id out of range'));
  if (host.minors.has(minor) || resource.volume(volume)) return answer(refuse(ErrorCode.MinorOrVolumeExists));
  const peer = peerWith84(resource);
  const limit = peer && volumeLimit(peer, volume);
  if (limit !== undefined) return answer(invalid(limitText(limit)));
  const refused = deviceOptionRefusal(request.options);
  if (refused !== undefined) return answer(refuseWith(refused));
  host.deviceAppeared(createDevice(resource, minor, volume, deviceOptions(request.options)));
  answer(OK);
}

export function deleteMinor(device: Device, _request: DeleteMinor, answer: Answer): void {
  if (device.now.disk !== DiskState.Diskless || device.attaching || device.openCount > 0)
    return answer(refuse(ErrorCode.MinorConfigured));
  changeState(device.resource, { tag: 'del-minor', hard: true }, () => {
    for (const peerDevice of device.peerDevices) peerDevice.next.repl = ReplicationState.Off;
  });
  afterDeferred(device.resource, () => {
    destroyDevice(device);
    answer(OK);
  });
}

export function detachMinor(device: Device, request: Detach, answer: Answer): void {
  detach(device, { ...request, tag: 'detach' }, (code, infoTexts) => answer(refuse(code, ...infoTexts)));
}

export function changeDiskOptions(device: Device, request: ChangeDiskOptions, answer: Answer): void {
  if (device.backing === undefined || device.diskOptions === undefined)
    return answer(refuse(ErrorCode.NoDisk));
  const { size, bitmap } = device.diskOptions;
  const options = { ...diskOptions(request.options, keptOptions(request, device.diskOptions)), size };
  if (bitmap && !options.bitmap) return answer(invalid('Online freeing of the bitmap not supported'));
  const getsBitmap = options.bitmap && goesWithoutBitmap(device);
  changeOptionsOfDisk(device, options);
  device.backing.activityLog.resize(options.alExtents);
  recomputeWriteOrdering(device.resource);
  reconsiderResyncAfter(device.resource.host);
  reconsiderActivityLog(device, (error) => {
    if (error !== 0) return answer(NOT_STORED);
    if (!getsBitmap) return answer(OK);
    // A kernel module that used this disk with `bitmap no` has kept no record of its writes.
    setAllSlots(device);
    writeBitmap(device, (later) => answer(storedReply(later)));
  });
}

export function outdate(device: Device, _request: Outdate, answer: Answer): void {
  const code = setState(device, { disk: DiskState.Outdated }, { tag: 'outdate', verbose: true });
  afterDeferred(device.resource, () => answer(refuse(code)));
}

export function resumeIo(device: Device, _request: ResumeIo, answer: Answer): void {
  const { resource } = device;
  forgetViolation(resource);
  for (const { backing } of resource.devices) backing?.changes.endFlush();
  createNeededUuids(resource, () => {
    const code = changeState(resource, { tag: 'resume-io' }, () => {
      resource.next.suspUser = false;
      resource.next.suspNoData = false;
      resource.next.suspQuorum = false;
      for (const connection of resource.connections) connection.next.suspFencing = false;
    });
    afterDeferred(resource, () => answer(refuse(code)));
  });
}

/** Full sync of the own disk from a peer; without any connected peer the disk just becomes Inconsistent (9.4). */
export function invalidate(device: Device, request: Invalidate, answer: Answer): void {
  if (device.backing === undefined) return answer(refuse(ErrorCode.NoDisk));
  const wanted = request.syncFromPeerNodeId ?? -1;
  const candidates = device.peerDevices.filter(({ peerNodeId }) => wanted < 0 || peerNodeId === wanted);
  const resetBitmap = request.resetBitmap !== false;
  const wasConnected = device.resource.connections.some(isConnected);
  const tryNext = (): void => {
    const peerDevice = candidates.pop();
    if (peerDevice === undefined) return invalidateAlone(device, wasConnected, answer);
    const repl = resetBitmap ? ReplicationState.StartingSyncT : ReplicationState.WFBitMapT;
    agreeOnResync(peerDevice, repl, 'invalidate', (code, infoTexts) => {
      if (isSuccess(code) && !resetBitmap) resyncDifferingBlocks(peerDevice);
      if (code === StateCode.NeedConnection || code === StateCode.NoRemoteDisk) tryNext();
      else answer(refuse(code, ...infoTexts));
    });
  };
  tryNext();
}
/** `invalidate` without a sync source. Refused if a peer is connected, or was when the command came: ours may be the last current disk. */
function invalidateAlone(device: Device, wasConnected: boolean, answer: Answer): void {
  const { resource } = device;
  if (wasConnected || resource.connections.some(isConnected)) {
    const text = 'No connected peer can be the source. Connect one with a disk, or disconnect from all.';
    return answer(refuse(StateCode.NoUpToDateDisk, text));
  }
  const code = setState(device, { disk: DiskState.Inconsistent }, { tag: 'invalidate', verbose: true });
  if (!isSuccess(code)) return afterDeferred(resource, () => answer(refuse(code)));
  setAllSlots(device);
  device.backing?.superblockWriter.followBitmap();
  answer(refuse(StateCode.Success));
}
