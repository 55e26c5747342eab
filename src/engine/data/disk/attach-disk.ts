/** Between a device and its disk: opening for an attach, and the way to Diskless (engine.md 9.1, 9.2). */
import { ErrorCode } from '../../../contract/codes';
import { type Attach } from '../../../contract/requests';
import { DiskState, ReplicationState } from '../../../contract/states';
import { DeviceFlag } from '../../../metadata/superblock-flags';
import { type BackingDevice, type BackingOwner } from '../../disk/backing-device';
import { type Done, unlessFailed } from '../../disk/disk-batch';
import { type AttachWaiter, openBacking } from '../../disk/open-backing';
import { type Recovery } from '../../disk/load-bitmap';
import { noteDiskClosed } from '../../model/device-disk';
import { cancelLazyWrite } from '../../model/meta-data';
import { logLine } from '../../model/object-log';
import { type Device } from '../../model/objects';
import { wakeStateWaiters } from '../../model/waiters';
import { announceDue } from '../../out-of-sync/peers-in-sync';
import { Errno } from '../../ports';
import { flushPeerAck, startNewEpoch } from '../../send/transfer-log';
import { setState } from '../../state/transaction';
import { noteOwnDiskUuid } from '../../uuid/note-node-data';
import { handleReadError, watchBadBlocks } from '../reads/read-errors';
import { releaseWrittenExtents } from '../writes/peer-write';
import { recomputeWriteOrdering } from '../writes/receive-epochs';
import { giveUpHangingDisk, handleDiskError, handleLostCache, patienceWithDisk } from './disk-errors';
import { claimDisk } from './own-disk';

export type AttachOrder = Attach & { readonly recovery?: Recovery };

/** `device.diskOptions` must be set. */
export function openBackingFor(device: Device, request: AttachOrder, waiter: AttachWaiter): void {
  const { resource, minor } = device;
  const options = device.diskOptions;
  if (options === undefined) throw new Error(`drbd${minor} has no disk options`);
  const owner: BackingOwner = {
    crc32c: device.resource.host.ports.digests.crc32c,
    scheduler: resource.scheduler,
    diskOptions: () => device.diskOptions ?? options,
    onMetaDataError: (where) => handleDiskError(device, where, 'meta-data'),
    patience: () => patienceWithDisk(device),
    onDiskHangs: (limit) => giveUpHangingDisk(device, limit),
    onCacheLost: () => handleLostCache(device),
    onExamination: () => resource.host.settings.onRecordChanged?.(resource.name),
    onException: resource.scheduler.onException,
    onDirtyTimer: () => logLine(device, 'warning', 'md_sync_timer expired! Worker calls drbd_md_sync().'),
    share: (words) => resource.host.ports.sharedMemory?.allocate(minor, words),
    unshare: () => resource.host.ports.sharedMemory?.release(minor),
    recovery: request.recovery,
  };
  const where = {
    dataPath: request.backingDevice,
    metaPath: request.metaDevice,
    metaIndex: request.metaIndex,
    minor,
    nodeId: resource.nodeId,
    diskSize: options.size,
    currentSize: device.size,
    firstTransaction: device.io.nextTransaction,
  };
  device.io.diskWatch = openBacking(resource.host.ports.disks, owner, where, {
    onBackingOpened: (backing) => {
      // The minor may have been deleted while a slow disk was being opened.
      const failure = device.unregistered ? { code: ErrorCode.MinorInvalid } : claimDisk(device, backing);
      if (failure !== undefined) return backing.close(() => waiter.onAttachFailed(failure));
      if (!options.alUpdates) backing.activityLog.disableUpdates();
      backing.activityLog.onStarving = () => relieveActivityLog(device);
      backing.activityLog.onExtentIdle = (extent) => announceDue(device, extent);
      backing.seekCopy = (block) => handleReadError(device, backing, block) !== 'failed';
      backing.isToBeDiscarded = request.discardMyData === true;
      if (backing.superblock.lostSectors) watchBadBlocks(backing, device);
      waiter.onBackingOpened(backing);
    },
    onAttachFailed: (failure) => waiter.onAttachFailed(failure),
  });
}

/** Writes wait for extents that finished writes still hold: sends the barriers and peer acks that release them. */
function relieveActivityLog({ resource }: Device): void {
  startNewEpoch(resource);
  flushPeerAck(resource);
  for (const connection of resource.connections) releaseWrittenExtents(connection);
}

/** Failed or Detaching was committed: detaches the disk as soon as no request uses it. */
export function goDiskless(device: Device): void {
  const { backing } = device;
  if (backing === undefined || backing.leaving) return;
  backing.leaving = true;
  if (device.forceDetach || device.now.disk === DiskState.Failed) {
    backing.abort();
    backing.activityLog.abort(Errno.EIO);
  }
  backing.whenIdle(() => writeLastState(device, backing));
}
function writeLastState(device: Device, backing: BackingDevice): void {
  const { bitmap } = backing;
  backing.bitmapWriter.writeDirty((error) => {
    // A bitmap that could not be written needs no full sync: the activity log stays in force, as after a crash.
    if (bitmap !== backing.bitmap || error !== 0 || backing.aborted) backing.markDirty();
    backing.syncSuperblock(() => closeDisk(device, backing));
  });
}
function closeDisk(device: Device, backing: BackingDevice): void {
  const { resource } = device;
  // A flush for a barrier, or another late request, may have begun while the last state was being written.
  if (!backing.isQuiet) return backing.whenIdle(() => closeDisk(device, backing));
  device.io.nextTransaction = backing.activityLog.nextTransaction;
  // The next disk may be another one: late answers to this one's resync requests must clear no bits there.
  device.io.countLostWrite();
  cancelLazyWrite(device);
  noteOwnDiskUuid(device, backing.superblock.currentUuid);
  setState(device, { disk: DiskState.Diskless }, { hard: true, tag: 'go-diskless' });
  backing.close(() => {
    noteDiskClosed(device);
    recomputeWriteOrdering(resource);
    wakeStateWaiters(resource);
  });
}

// --- activity log updates, engine.md 11.5

/** Suspends activity log updates if all bits of all slots are set and no peer is connected: the log then adds nothing to the bitmap. */
export function trySuspendActivityLog(device: Device): void {
  const { backing } = device;
  if (backing === undefined || backing.alSuspended || backing.bitmap.bits === 0) return;
  if (!backing.bitmap.allSet()) return;
  if (device.peerDevices.some(({ now }) => now.repl > ReplicationState.Off)) return;
  backing.alSuspended = true;
  logLine(device, 'info', 'Suspended AL updates');
}
export function resumeActivityLog(device: Device): void {
  if (!device.backing?.alSuspended) return;
  device.backing.alSuspended = false;
  logLine(device, 'info', 'Resumed AL updates');
}
/**
 * Applies the disk option al-updates. At every moment either the log is complete, or AL_DISABLED is stored, which makes a crash cost a full
 * sync. While the option is on, the log keeps being written, whatever AL_SUSPENDED says.
 */
export function reconsiderActivityLog(device: Device, done: Done = () => undefined): void {
  const { backing } = device;
  // An attach has to see the stored flag first.
  if (backing === undefined || device.next.disk < DiskState.Negotiating) return done(0);
  const { superblock, activityLog } = backing;
  const isOff = (): boolean => device.diskOptions?.alUpdates === false;
  const disabled = isOff();
  const hasFlag = (superblock.flags & DeviceFlag.AL_DISABLED) !== 0;
  if (disabled === activityLog.updatesDisabled && disabled === hasFlag) return done(0);
  logLine(device, 'info', disabled ? 'Disabling local AL-updates (config)' : 'Enabling local AL-updates');
  const storeFlag = (): void => {
    if (disabled !== isOff()) return done(0);
    superblock.flags =
      ((superblock.flags & ~DeviceFlag.AL_DISABLED) | (disabled ? DeviceFlag.AL_DISABLED : 0)) >>> 0;
    backing.superblockWriter.followBitmap();
    backing.writeSuperblock((error) => {
      if (disabled && isOff() && error === 0) activityLog.disableUpdates();
      done(error);
    });
  };
  if (disabled) storeFlag();
  else activityLog.enableUpdates(unlessFailed(done, storeFlag));
}
