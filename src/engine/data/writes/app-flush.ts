/**
 * An application's flush promises that all writes that completed before it are on stable storage: on our disk if that
 * is UpToDate, and on each peer under protocol C that was sent them. If no other node has an UpToDate disk, one peer under
 * protocol A or B is enough, and is waited for. The kernel module waits for one disk only (engine.md 10.3).
 */
import { DiskState } from '../../../contract/states';
import { type IoWaiter } from '../../application-io';
import { type BackingDevice } from '../../disk/backing-device';
import { isConnected } from '../../facts/derived';
import { isBlocked, writableBacking } from '../../facts/may-write';
import { isOwnDiskAbsent } from '../../facts/node-data';
import { awaitsLossOfDisk, hasLostWrites } from '../../facts/unflushed-writes';
import { type OpenedBy, type WaitingFlush } from '../../model/io-state';
import { type Device, type Resource, wantsBitmap } from '../../model/objects';
import { Errno, type ErrnoCode, type Task, flushFailed } from '../../ports';
import { sendBarriersForFlush } from '../../send/transfer-log';
import { noteCompletedWrite } from '../../uuid/note-node-data';
import { noteUsed } from '../../uuid/unused-uuids';
import { flushData } from '../disk/disk-errors';
import { askForNewUuid } from '../../uuid/create-needed-uuid';
import { completionGate } from '../../facts/completion-gate';
import { bitOf } from '../../node-mask';
import { bitsOf, hasUnflushedUpTo } from '../peers';
import { failsEveryFlush, mayHaveLostCache, mayLackInherited, noteFlushFailed } from './own-cache';
import { noteFlushed } from '../../uuid/advance-position';

interface LocalFlush {
  readonly backing: BackingDevice;
  /** Undefined while the flush is in flight, during which the disk stays attached. */
  error: ErrnoCode | undefined;
}

/** Re-evaluates the flushes that have not completed. Call it after changing anything that they wait for. */
export function lookAtFlushes({ io }: Resource): void {
  if (io.flushes.length === 0) return;
  for (const flush of io.flushes.slice()) flush.look();
}

export class AppFlush implements WaitingFlush, Task {
  /** Position in the write stream: the writes completed before this flush lie before it. It waits for resent ones like any request. */
  private readonly askedAt = this.device.io.completedUpTo;
  private readonly began = this.device.resource.time;
  private local: LocalFlush | undefined;
  private isCompleted = false;
  private error: ErrnoCode = 0;

  constructor(
    private readonly device: Device,
    private readonly opener: OpenedBy,
    private readonly waiter: IoWaiter,
  ) {}
  start(): void {
    const { resource } = this.device;
    resource.io.flushes.push(this);
    sendBarriersForFlush(resource);
    this.look();
  }
  look(): void {
    if (this.isCompleted) return;
    const outcome = this.outcome();
    if (outcome === undefined) return;
    const { resource } = this.device;
    // This flush succeeds on the peers' copies alone, so our failed disk no longer counts as having all completed writes.
    if (outcome === 0 && mayHaveLostCache(this.device)) {
      noteUsed(this.device);
      noteCompletedWrite(this.device, false);
    }
    if (outcome === 0 && resource.isPrimary) noteFlushed(this.device, this.askedAt);
    this.isCompleted = true;
    this.error = outcome;
    resource.io.flushes.splice(resource.io.flushes.indexOf(this), 1);
    resource.scheduler.soon(this);
  }
  /** Runs as a task, and reports the result to the application. */
  run(): void {
    if (this.error !== 0) noteFlushFailed(this.device, this.opener);
    else this.device.io.latency.flush.add(this.device.resource.time - this.began, 0);
    this.waiter.onIoDone(this.error);
  }

  /** 0 or an errno; undefined while the flush has to wait. */
  private outcome(): ErrnoCode | undefined {
    const { device } = this;
    if (device.admission === 'fails') return Errno.EIO;
    // Resent writes go to our disk again, after any flush so far.
    if (device.io.isResending) this.local = undefined;
    if (isBlocked(device)) return undefined;
    if (failsEveryFlush(device) || this.opener.flushFails) return Errno.EIO;
    const localError = this.localOutcome();
    // A Secondary has written nothing that another node could lack.
    if (localError === undefined || !device.resource.isPrimary) return localError;
    return this.outcomeWithPeers(localError);
  }

  private localOutcome(): ErrnoCode | undefined {
    const backing = writableBacking(this.device);
    if (backing === undefined) return Errno.EIO;
    const { error } = this.local?.backing === backing ? this.local : this.flushDisk(backing);
    // After any error but "unsupported" the disk is about to be detached, and the flush waits for that.
    return error === undefined || flushFailed(error) ? undefined : error;
  }

  private flushDisk(backing: BackingDevice): LocalFlush {
    const local: LocalFlush = (this.local = { backing, error: undefined });
    flushData(this.device, backing, (error) => {
      local.error = error;
      this.look();
    });
    return local;
  }

  private outcomeWithPeers(localError: ErrnoCode): ErrnoCode | undefined {
    const { device } = this;
    const own = bitOf(device.resource.nodeId);
    let holding = localError === 0 ? own : 0;
    let lacking = (mayHaveLostCache(device) || mayLackInherited(device) ? own : 0) | absentVoters(device);
    let mayGetCopy = false;
    for (const peer of device.peerDevices) {
      const { connection, now, peerNodeId } = peer;
      if (!hasUnflushedUpTo(connection, this.askedAt)) {
        if (hasLostWrites(peer)) lacking |= bitOf(peerNodeId);
        else if (isConnected(connection)) holding |= bitOf(peerNodeId);
      } else if (!isConnected(connection)) lacking |= bitOf(peerNodeId);
      else if (connection.options.protocol === 'C') return undefined;
      else mayGetCopy ||= now.pdsk === DiskState.UpToDate;
    }
    const verdict = completionGate(device, holding, lacking);
    if (verdict === 'needs-uuid') askForNewUuid(device);
    if (verdict !== 'no-copy') return verdict === 'completes' ? 0 : undefined;
    const isNewsAwaited = mayGetCopy || awaitsLossOfDisk(device);
    return isNewsAwaited ? undefined : localError || Errno.EIO;
  }
}

/**
 * Under quorum an absent disk counts as lacking, as it does for a write. It may have had the last writes of an earlier Primary only in its
 * cache; or it lacks ours, and the peer that was to make a majority for the new current UUID has left before it stored that.
 */
function absentVoters(device: Device): number {
  const { resource, peerDevices } = device;
  if (!resource.usesQuorum) return 0;
  const own = isOwnDiskAbsent(device) ? bitOf(resource.nodeId) : 0;
  return own | bitsOf(peerDevices.filter(wantsBitmap).filter(({ now }) => now.pdsk !== DiskState.UpToDate));
}
