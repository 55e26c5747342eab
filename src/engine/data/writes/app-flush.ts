/**
 * An application's flush promises that all writes that completed before it are on stable storage: on our disk if that
 * is UpToDate, and on each UpToDate peer under protocol C. If no other node has an UpToDate disk, one peer under
 * protocol A or B is enough, and is waited for. The kernel module waits for one disk only (engine.md 10.3).
 */
import { DiskState, Role } from '../../../control/contract/states';
import { type IoWaiter } from '../../application-io';
import { type BackingDevice } from '../../disk/backing-device';
import { isConnected } from '../../facts/derived';
import { isBlocked, writableBacking } from '../../facts/may-write';
import { hasLeftUnflushed, hasYetToConfirmUuid } from '../../facts/unflushed-writes';
import { type WaitingFlush } from '../../model/io-state';
import { type Device, type PeerDevice } from '../../model/objects';
import { type DiskWaiter, Errno, type ErrnoCode, type Task } from '../../ports';
import { sendBarriersForFlush } from '../../send/transfer-log';
import { noteCompletedWrite } from '../../uuid/note-node-data';
import { flushUnsupported, handleFlushError } from '../disk/disk-errors';
import { askForNewUuid } from './admit-write';
import { mayHaveLostCache, noteFlushFailed } from './own-cache';

export class AppFlush implements WaitingFlush, Task {
  /** Position in the write stream: completed writes lie before it, except those that have been resent since. */
  private readonly askedAt: number;
  private local: LocalFlush | undefined;
  /** Undefined until it completes. */
  private error: ErrnoCode | undefined;

  constructor(
    private readonly device: Device,
    private readonly waiter: IoWaiter,
  ) {
    this.askedAt = device.io.completedUpTo;
  }
  private get upTo(): number {
    return Math.max(this.askedAt, this.device.io.repeatedUpTo);
  }
  start(): void {
    const { resource } = this.device;
    resource.io.flushes.push(this);
    sendBarriersForFlush(resource);
    this.look();
  }
  look(): void {
    const outcome = this.error === undefined ? this.outcome() : undefined;
    if (outcome === undefined) return;
    const { resource } = this.device;
    // Now a promise rests on the peers alone: the disk that has failed is not current any more.
    if (outcome === 0 && mayHaveLostCache(this.device)) noteCompletedWrite(this.device, false);
    this.error = outcome;
    resource.io.flushes.splice(resource.io.flushes.indexOf(this), 1);
    resource.host.ports.scheduler.soon(this);
  }
  /** As a task: answers the application. */
  run(): void {
    if (this.error !== 0) noteFlushFailed(this.device);
    this.waiter.onIoDone(this.error ?? Errno.EIO);
  }

  /** 0 or an errno; undefined: not yet. */
  private outcome(): ErrnoCode | undefined {
    const { device } = this;
    if (device.admission === 'fails') return Errno.EIO;
    if (isBlocked(device) || this.awaitsNewUuid()) return undefined;
    if (device.io.failsNextFlush) return Errno.EIO;
    const backing = writableBacking(device);
    if (backing !== undefined) {
      if (this.local?.backing !== backing) this.local = new LocalFlush(device, backing, this);
      const { error } = this.local;
      // After an error that counts the disk is about to be given up.
      if (error === undefined || (error !== 0 && !flushUnsupported(error))) return undefined;
    }
    const localError = backing === undefined ? Errno.EIO : (this.local?.error ?? 0);
    // A Secondary has written nothing that another node could lack.
    if (device.resource.now.role !== Role.Primary) return localError;
    return this.outcomeWithPeers(device.now.disk === DiskState.UpToDate ? localError : Errno.EIO);
  }
  /**
   * A peer that was lost with unflushed writes is not waited for. So that it cannot count as having them, a new current
   * UUID is stored first, as for a write.
   */
  private awaitsNewUuid(): boolean {
    const { device } = this;
    if (device.newUuid.isNeeded && (hasLeftUnflushed(device, this.upTo) || mayHaveLostCache(device))) {
      askForNewUuid(device);
      return true;
    }
    return device.newUuid.isBeingCreated;
  }
  private outcomeWithPeers(localError: ErrnoCode): ErrnoCode | undefined {
    let isStable = localError === 0;
    let waits = false;
    let isStableElsewhere = false;
    for (const peer of this.device.peerDevices) {
      if (peer.now.pdsk !== DiskState.UpToDate) continue;
      const hasAll = this.isStableOn(peer);
      if (peer.connection.options.protocol !== 'C') {
        isStableElsewhere ||= hasAll;
        waits ||= !hasAll;
      } else if (hasAll) isStable = true;
      else return undefined;
    }
    if (isStable || isStableElsewhere) return 0;
    return waits ? undefined : localError;
  }
  /** Its barrier acks are in, and it has refused nothing. */
  private isStableOn(peer: PeerDevice): boolean {
    const oldest = peer.connection.io.sentWrites.first();
    if (peer.refusedWrite !== undefined || !isConnected(peer.connection) || hasYetToConfirmUuid(peer))
      return false;
    return oldest === undefined || oldest.dagtag > this.upTo;
  }
}

/** The flush of our own disk. */
class LocalFlush implements DiskWaiter {
  /** Undefined: under way. */
  error: ErrnoCode | undefined;
  constructor(
    private readonly device: Device,
    readonly backing: BackingDevice,
    private readonly flush: AppFlush,
  ) {
    backing.hold();
    backing.dataDisk.flush(this);
  }
  onDiskDone(error: ErrnoCode): void {
    this.error = error;
    handleFlushError(this.device, error);
    this.flush.look();
    this.backing.release();
  }
}
