/**
 * A flush of the application is a promise: all writes that were answered before it was asked for are on stable storage, on our disk if
 * that is UpToDate and on each UpToDate peer that acknowledges what is written (protocol C). One peer under protocol A or B is enough,
 * and waited for, where nobody else has an UpToDate disk. Stricter than the kernel module, which waits for one disk only (engine.md 10.3).
 */
import { DiskState, Role } from '../../../control/contract/states';
import { type IoWaiter } from '../../application-io';
import { type BackingDevice } from '../../disk/backing-device';
import { isConnected } from '../../facts/derived';
import { isBlocked } from '../../facts/may-write';
import { hasLeftUndurable } from '../../facts/unflushed-writes';
import { type WaitingFlush } from '../../model/io-state';
import { type Device, type PeerDevice } from '../../model/objects';
import { type DiskWaiter, Errno, type ErrnoCode, type Task } from '../../ports';
import { sendOwedBarriers } from '../../send/transfer-log';
import { noteCompletedWrite } from '../../uuid/note-node-data';
import { flushUnsupported, handleFlushError } from '../disk/disk-errors';
import { askForNewUuid } from './admit-write';
import { mayHaveLostCache } from './own-cache';

export class AppFlush implements WaitingFlush, Task {
  /** Position in the stream of writes: what was answered lies before it, but for what is sent again since. */
  private readonly askedAt: number;
  private local: LocalFlush | undefined;
  private answered = false;
  private error: ErrnoCode = 0;

  constructor(
    private readonly device: Device,
    private readonly waiter: IoWaiter,
  ) {
    this.askedAt = device.io.answeredUpTo;
  }
  private get upTo(): number {
    return Math.max(this.askedAt, this.device.io.repeatedUpTo);
  }
  start(): void {
    const { resource } = this.device;
    const { io } = resource;
    io.flushes.push(this);
    io.flushesEach = io.sinceFlush === 1;
    io.sinceFlush = 0;
    // Peers flush at barriers: those of answered writes are to be on their way.
    sendOwedBarriers(resource);
    this.look();
  }
  look(): void {
    const outcome = this.answered ? undefined : this.outcome();
    if (outcome === undefined) return;
    const { resource } = this.device;
    // Now a promise rests on the peers alone: the disk that has failed is not current any more.
    if (outcome === 0 && mayHaveLostCache(this.device)) noteCompletedWrite(this.device, false);
    this.answered = true;
    this.error = outcome;
    resource.io.flushes.splice(resource.io.flushes.indexOf(this), 1);
    resource.host.ports.scheduler.soon(this);
  }
  /** As a task: answers the application. */
  run(): void {
    if (this.error !== 0) this.device.io.failsNextFlush = false;
    this.waiter.onIoDone(this.error);
  }

  /** 0 or an errno; undefined: not yet. */
  private outcome(): ErrnoCode | undefined {
    const { device } = this;
    if (device.cachedErrIo) return Errno.EIO;
    if (isBlocked(device) || this.awaitsGeneration()) return undefined;
    if (device.io.failsNextFlush) return Errno.EIO;
    const backing = device.now.disk >= DiskState.Inconsistent ? device.backing : undefined;
    if (backing !== undefined) {
      if (this.local?.backing !== backing) this.local = new LocalFlush(device, backing, this);
      const { error } = this.local;
      // After an error that counts the disk is about to be given up.
      if (error === undefined || (error !== 0 && !flushUnsupported(error))) return undefined;
    }
    const localError = backing === undefined ? Errno.EIO : (this.local?.error ?? 0);
    // Who is not Primary has written nothing that anybody else could lack.
    if (device.resource.now.role !== Role.Primary) return localError;
    return this.outcomeWithPeers(device.now.disk === DiskState.UpToDate ? localError : Errno.EIO);
  }
  /**
   * Who has left with writes that it had not made durable is not waited for. It must not pass for one that has them: the generation that
   * it does not know is stored first, as for a write.
   */
  private awaitsGeneration(): boolean {
    const { device } = this;
    if (device.newCurrentUuidOwed && (hasLeftUndurable(device, this.upTo) || mayHaveLostCache(device))) {
      askForNewUuid(device);
      return true;
    }
    return device.writingNewCurrentUuid;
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
  private isStableOn({ connection, device, gotNegAck, currentUuidUnconfirmed }: PeerDevice): boolean {
    const oldest = connection.io.sentWrites.first();
    if (gotNegAck || !isConnected(connection)) return false;
    if (device.exposedGenerationUnconfirmed && currentUuidUnconfirmed) return false;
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
