/**
 * The superblock of an attached disk and its way to the disk: changed in memory by uuid/, state/ and data/, written at
 * the next sync, at the latest 5 s after the change (engine.md 11.1). Never two writes at once.
 */
import { type Bases, takeBases, withBases } from '../../metadata/bitmap-basis';
import { invalidated } from '../../metadata/bookmark';
import { withGeneration } from '../../metadata/generation-mark';
import { encodeSuperblock09, type Superblock09 } from '../../metadata/superblock-09';
import { DeviceFlag, PeerFlag } from '../../metadata/superblock-flags';
import { complement, nodeBit, type NodeMask, nodesWhere } from '../node-mask';
import { Errno, type TimerHandle, type TimerWaiter } from '../ports';
import { type ActivityLog } from './activity-log';
import { type BitmapWriter } from './bitmap-writer';
import { type Done, unlessFailed } from './disk-batch';
import { flushBefore, type MetaDataTarget, MetaDataWriter, secureWrites } from './meta-data-writer';
import { differOnlyInDiskRecord } from '../../metadata/disk-record';

const DIRTY_MILLISECONDS = 5000;

/** The superblock to store while bitmap and activity log cannot be trusted: everything is out of sync, and the log is to be ignored. */
export function distrustful(superblock: Superblock09): Superblock09 {
  const flags = ((superblock.flags & ~DeviceFlag.PRIMARY_IND) | DeviceFlag.AL_DISABLED) >>> 0;
  const peers = superblock.peers.map((peer) => ({
    ...peer,
    flags: (peer.flags | PeerFlag.FULL_SYNC) >>> 0,
  }));
  return { ...superblock, ...invalidated(superblock), flags, peers };
}

const noFlush: typeof flushBefore = (_, done) => done(0);

export class SuperblockWriter extends MetaDataWriter implements TimerWaiter {
  private dirty = false;
  private timer: TimerHandle | undefined;
  /** What is on stable storage. */
  durable = summaryOf(this.target.superblock);
  /** The flags of the superblock that is being written: after a power cut the disk has either these or the durable ones. */
  private flagsInFlight: number | undefined;
  /** Callbacks that wait for the next write of the superblock. */
  private readonly waiters: Done[] = [];
  private durableBytes: Uint8Array | undefined;
  private contentsLost = false;
  private waitsForBitmap = false;
  /** Stored with the superblock; changed by out-of-sync/bitmap-basis.ts. */
  readonly bases: Bases = takeBases(this.target.superblock);

  constructor(
    target: MetaDataTarget,
    private readonly onTimerExpired: () => void,
    private readonly bitmapWriter: BitmapWriter,
    private readonly activityLog: ActivityLog,
  ) {
    super(target);
  }

  /** PRIMARY_IND is on stable storage, and stays there. */
  get hasPrimaryFlag(): boolean {
    return (this.durable.flags & (this.flagsInFlight ?? ~0) & DeviceFlag.PRIMARY_IND) !== 0;
  }
  /** The flag is on stable storage, or on its way there. */
  mayHaveFlag(flag: number): boolean {
    return ((this.durable.flags | (this.flagsInFlight ?? 0)) & flag) !== 0;
  }
  protected get hasWork(): boolean {
    return this.waiters.length > 0;
  }

  markDirty(): void {
    this.dirty = true;
    this.timer ??= this.target.scheduler.after(DIRTY_MILLISECONDS, this);
  }
  /** Makes the next superblock wait for the bitmap: it may claim that a slot covers an older UUID, which needs the new bits. */
  followBitmap(): void {
    this.waitsForBitmap = true;
  }
  onTimer(): void {
    this.timer = undefined;
    if (!this.dirty) return;
    this.onTimerExpired();
    this.sync();
  }
  /** Writes the superblock if it is dirty. `done` is called when what it says now is on stable storage. */
  sync(done: Done = () => undefined): void {
    this.waiters.push(done);
    this.schedule();
  }
  /** Cancels the write that the timer would start. */
  stop(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  // --- moving (move-meta-data.ts)

  /** Bitmap and log are not where the superblock says, so it demands a full sync for as long as this disk is attached. */
  loseContents(): void {
    this.contentsLost = true;
    this.markDirty();
  }
  /** The superblock as it would be written now, except that a stored PRIMARY_IND stays. */
  imageWithPrimaryFlag(): Superblock09 {
    const primaryFlag = this.durable.flags & DeviceFlag.PRIMARY_IND;
    const superblock = withBases(this.target.superblock, this.bases);
    return { ...superblock, flags: withGeneration({ ...superblock, flags: superblock.flags | primaryFlag }) };
  }
  /** Records what a move, which holds this writer, has brought to stable storage. */
  wrote(summary: SuperblockWriter['durable']): void {
    this.durable = summary;
    this.durableBytes = undefined;
  }

  protected work(): void {
    const waiters = this.waiters.splice(0);
    if (!this.dirty || this.target.closed) {
      for (const done of waiters) done(this.dirty ? Errno.EIO : 0);
      return;
    }
    this.dirty = false;
    this.stop();
    this.beginWrite();
    // The superblock is copied before the bitmap is written: a later change may rely on bits that this bitmap write lacks.
    const trusted = this.image();
    const image = this.contentsLost ? distrustful(trusted) : trusted;
    const bytes = encodeSuperblock09({ ...image, flags: withGeneration(image) });
    const summary = summaryOf(image);
    this.flagsInFlight = image.flags;
    const followsBitmap = this.waitsForBitmap;
    this.waitsForBitmap = false;
    const onDiskDone: Done = (error) => {
      this.flagsInFlight = undefined;
      this.endWrite();
      this.durableBytes = error === 0 ? bytes : undefined;
      if (error === 0) this.durable = summary;
      else {
        this.waitsForBitmap ||= followsBitmap;
        this.dirty = true;
        this.target.onMetaDataError('drbd_md_write');
      }
      for (const done of waiters) done(error);
      this.schedule();
    };
    const clearsPrimaryFlag = (this.durable.flags & ~trusted.flags & DeviceFlag.PRIMARY_IND) !== 0;
    const needsBitmap = followsBitmap || clearsPrimaryFlag;
    // A step of the position claims nothing of unflushed writes, and must not flush them every second.
    const isStep = this.durableBytes !== undefined && differOnlyInDiskRecord(bytes, this.durableBytes);
    const write = (): void =>
      this.write(bytes, needsBitmap ? secureWrites : isStep ? noFlush : flushBefore, onDiskDone);
    if (needsBitmap) this.bitmapWriter.writeDirty(unlessFailed(onDiskDone, write));
    else write();
  }

  /** PRIMARY_IND makes apply-al read the log. It is cleared only when no write is in flight and the bitmap on disk has all bits. */
  private image(): Superblock09 {
    const { superblock } = this.target;
    const kept = this.activityLog.referenced > 0 ? this.durable.flags & DeviceFlag.PRIMARY_IND : 0;
    if ((kept & ~superblock.flags) !== 0) this.markDirty();
    return withBases({ ...superblock, flags: (superblock.flags | kept) >>> 0 }, this.bases);
  }

  private write(bytes: Uint8Array, flush: typeof flushBefore, onDiskDone: Done): void {
    const { layout, metaDisk } = this.target;
    const write = (): void =>
      metaDisk.write(layout.superblockByte, bytes, this.target.mdFlushes(), { onDiskDone });
    flush(this.target, unlessFailed(onDiskDone, write));
  }
}

export const summaryOf = (superblock: Superblock09) => ({
  flags: superblock.flags,
  currentUuid: superblock.currentUuid,
  effectiveSize: superblock.effectiveSize,
  absent: absentNodes(superblock),
  timeline: superblock.diskRecord?.timeline,
  lastStep: superblock.diskRecord?.lastStep,
});

/** The nodes that this superblock does not require for quorum after a restart. */
export function absentNodes({ peers, members, nodeId, flags }: Superblock09): NodeMask {
  if ((flags & DeviceFlag.HAVE_QUORUM) !== 0 && members === nodeBit(nodeId)) return complement(members);
  return nodesWhere(
    peers,
    (slot) => (slot.flags & (PeerFlag.OUTDATED | PeerFlag.CONNECTED)) === PeerFlag.OUTDATED,
  );
}
