/**
 * An attached disk with its meta-data: superblock, bitmap, activity log. Exists from Attaching until Diskless.
 * The record `superblock` is changed by uuid/ and state/ too, each change followed by `markDirty()`.
 */
import { type Bases } from '../../metadata/bitmap-basis';
import { trackedSlot } from '../../metadata/bookmark';
import { attachCapacitySectors, INDEX_INTERNAL, type Layout } from '../../metadata/layout';
import { unusedSlots } from '../../metadata/slot-owners';
import { type Superblock09 } from '../../metadata/superblock-09';
import { DeviceFlag, PeerFlag } from '../../metadata/superblock-flags';
import { BadBlocks } from '../bitmap/bad-blocks';
import { DeviceBitmap } from '../bitmap/device-bitmap';
import { DifferingBlocks } from '../bitmap/differing-blocks';
import { type Share } from '../bitmap/shared-bitmap';
import { NO_NODES, nodesWhere } from '../node-mask';
import { type DiskOptions } from '../options';
import { type DiskWaiter, Errno } from '../ports';
import { ActivityLog } from './activity-log';
import { BitmapWriter } from './bitmap-writer';
import { type Done, forAll, unlessFailed } from './disk-batch';
import { type DiskWatchOwner, type WatchedDisk } from './disk-watch';
import { loadBitmap, recoverBitmap, type Recovery } from './load-bitmap';
import { type MetaDataTarget } from './meta-data-writer';
import { SuperblockWriter } from './superblock-writer';
import { type DiskLabel, isSameLabel } from '../../metadata/disk-label';
import { removeDisputed } from './disputed-blocks';
import { Scope } from '../scope';
import { TrackedChanges } from './tracked-changes';

/** Where errors of the disk go; implemented by disk-errors.ts. */
export interface BackingOwner extends DiskWatchOwner {
  readonly crc32c: MetaDataTarget['crc32c'];
  diskOptions(): DiskOptions;
  onMetaDataError(where: string): void;
  /** The dirty timer of the superblock expired (a log line). */
  onDirtyTimer(): void;
  readonly share?: Share;
  readonly unshare?: () => void;
  /** Set for an attach after a restart of the daemon, when no `apply-al` has run before. */
  readonly recovery?: Recovery | undefined;
}

export interface OpenedDisks {
  readonly dataDisk: WatchedDisk;
  readonly metaDisk: WatchedDisk;
  /** Place of the meta-data as in layout.ts. */
  readonly metaIndex: number;
  readonly layout: Layout;
  readonly superblock: Superblock09;
  /** Number of the next activity log transaction of this minor. */
  readonly firstTransaction: number;
}

export class BackingDevice implements MetaDataTarget {
  readonly scheduler = this.owner.scheduler;
  /** Ends when this is no longer the device's disk. */
  readonly scope = new Scope();
  readonly crc32c = this.owner.crc32c;
  readonly dataDisk = this.opened.dataDisk;
  readonly metaDisk = this.opened.metaDisk;
  /** The data disk and, if external, the meta-data disk. */
  readonly disks = [...new Set([this.dataDisk, this.metaDisk])];
  readonly superblock = this.opened.superblock;
  /** The current UUID that the disk came with. */
  readonly attachedUuid = this.superblock.currentUuid;
  /** Nodes that were not connected when the disk was last used beside a Primary: `degr-wfc-timeout` applies to them. */
  readonly absentBeforeAttach =
    this.superblock.flags & DeviceFlag.PRIMARY_IND
      ? nodesWhere(this.superblock.peers, (peer) => (peer.flags & PeerFlag.CONNECTED) === 0)
      : NO_NODES;
  readonly metaIndex = this.opened.metaIndex;
  /** Changes when the meta-data move (move-meta-data.ts). */
  layout = this.opened.layout;
  /** During a move, the place that the meta-data leave. It is no room for data until it has been wiped. */
  formerLayout: Layout | undefined;
  readonly activityLog: ActivityLog;
  readonly bitmapWriter: BitmapWriter = new BitmapWriter(this);
  readonly superblockWriter: SuperblockWriter;
  readonly changes: TrackedChanges = new TrackedChanges(this);
  /** Queued checks of the disks' sizes (follow-disks.ts); undefined: no check is running. */
  looks: (() => void)[] | undefined;
  /** Sectors that become the effective size when the bitmap is written (persist-size.ts). */
  sizeToPersist: number | undefined;
  private unstoredRemovals = 0;
  /** The label that the disk had before this attach. */
  formerLabel: DiskLabel | undefined;
  /** `attach --discard-my-data`. It counts while the disk is Negotiating. */
  isToBeDiscarded = false;
  /** Empty until `loadBitmap`. */
  bitmap = this.emptyBitmap(0);
  /** What a verify has found. Each change is followed by `storeDiffering()`. */
  differing = new DifferingBlocks(this.superblock, 0);
  /** `readData` and `healing` take the bad blocks into account, so all data I/O goes through them. */
  bad = new BadBlocks(this.superblock, 0);
  /** Asks the peers for a block that cannot be read. False: on-io-error was applied instead. */
  seekCopy: (block: { readonly sector: number; readonly sectors: number }) => boolean = () => true;
  /** I/O in flight on the data disk: the statistics counter lower-pending. */
  references = 0;
  /** Set by a forced detach: I/O in flight counts as failed. */
  aborted = false;
  /** Failed or Detaching was committed. */
  leaving = false;
  closed = false;
  /** All bits are set and no peer is connected, so the activity log adds nothing (engine.md 11.5). */
  alSuspended = false;
  /** At the attach, a connected peer had out-of-sync blocks that this disk may lack (`isInDoubt`). */
  blocksInDoubt = false;
  /** The bitmap has all bits that a crashed daemon had in memory. */
  hasFormerBits = false;
  private idleWaiter: (() => void) | undefined;

  constructor(
    private readonly owner: BackingOwner,
    private readonly opened: OpenedDisks,
  ) {
    const { alExtents } = owner.diskOptions();
    this.activityLog = new ActivityLog(this, this.bitmapWriter, alExtents, opened.firstTransaction);
    const onDirtyTimer = (): void => owner.onDirtyTimer();
    this.superblockWriter = new SuperblockWriter(this, onDirtyTimer, this.bitmapWriter, this.activityLog);
  }

  /** The disk came with the label of another volume: it is a clone, or its resource was renamed. */
  get isRelabelled(): boolean {
    const { formerLabel, superblock } = this;
    return (
      formerLabel !== undefined &&
      superblock.label !== undefined &&
      !isSameLabel(formerLabel, superblock.label)
    );
  }

  // --- MetaDataTarget
  diskFlushes(): boolean {
    const { diskFlushes, diskBarrier } = this.owner.diskOptions();
    return diskFlushes || diskBarrier;
  }
  mdFlushes(): boolean {
    return this.owner.diskOptions().mdFlushes || this.metaDisk.needsWriteBack || this.dataDisk.needsWriteBack;
  }
  /**
   * If there is a Primary, the stored superblock has PRIMARY_IND. Without that flag apply-al ignores the log after a crash (metadata.md
   * 6.4). It also ignores what lies beyond the stored size, so writes wait for a larger size in the same way. And a disk that has
   * become Inconsistent must not come back from a power cut as Outdated, with a new write but without those before it.
   */
  beforeWrite(sector: number, sectors: number): void {
    this.changes.endFlush();
    if (this.superblock.disputed === undefined || !removeDisputed(this.superblock, { sector, sectors }))
      return;
    this.unstoredRemovals++;
    this.writeSuperblock(() => void this.unstoredRemovals--);
  }
  isReadyForWrites(): boolean {
    if (this.unstoredRemovals > 0 || this.changes.holdsWrites) return false;
    const size = this.sizeToPersist ?? this.superblock.effectiveSize;
    if (size > this.superblockWriter.durable.effectiveSize) return false;
    if (this.superblockWriter.mayHaveFlag(~this.superblock.flags & DeviceFlag.CONSISTENT)) return false;
    const inMemory = this.superblock.flags & DeviceFlag.PRIMARY_IND;
    return inMemory === 0 || this.superblockWriter.hasPrimaryFlag;
  }
  /** A Primary's resent writes may arrive before the commit of the connect, which tells us its role. */
  setPrimaryFlag(): void {
    this.superblock.flags = (this.superblock.flags | DeviceFlag.PRIMARY_IND) >>> 0;
  }
  getReadyForWrites(done: Done): void {
    if (this.sizeToPersist === undefined) this.writeSuperblock(done);
    else this.writeAll(done);
  }
  onMetaDataError(where: string): void {
    this.owner.onMetaDataError(where);
  }

  // --- sizes, in sectors

  /** What the data disk can hold at most with this meta-data. */
  get maxSectors(): number {
    return Math.min(this.maxSectorsWith(this.layout), this.maxSectorsWith(this.formerLayout ?? this.layout));
  }
  /** The same, with the meta-data at `layout`. */
  maxSectorsWith(layout: Layout): number {
    const { bmBytesPerBit, bmMaxPeers } = this.superblock;
    const capacity = attachCapacitySectors(layout, this.metaIndex, bmBytesPerBit, bmMaxPeers);
    return this.metaIndex === INDEX_INTERNAL
      ? capacity
      : Math.min(Math.floor(this.dataDisk.size / 512), capacity);
  }
  private emptyBitmap(sectors: number): DeviceBitmap {
    const { bmMaxPeers, bmBytesPerBit } = this.superblock;
    return new DeviceBitmap(sectors, bmMaxPeers, bmBytesPerBit, this.owner.share);
  }

  // --- superblock

  get bases(): Bases {
    return this.superblockWriter.bases;
  }
  /** The superblock in memory was changed: it is written at the next sync, at the latest after 5 s. */
  markDirty(): void {
    this.superblockWriter.markDirty();
  }
  /** `done` is called when what the superblock says now is on stable storage. */
  syncSuperblock(done?: Done): void {
    this.superblockWriter.sync(done);
  }
  /** As `syncSuperblock`, after a change. */
  writeSuperblock(done?: Done): void {
    this.markDirty();
    this.syncSuperblock(done);
  }
  /** Bitmap slot of a node id, -1 = none. */
  slotOf(nodeId: number): number {
    return this.superblock.peers[nodeId]?.bitmapIndex ?? -1;
  }

  // --- bitmap

  /** Reads the bitmap for a device of `sectors`; what lies beyond is ignored. */
  loadBitmap(sectors: number, done: Done): void {
    const bitmap = this.emptyBitmap(sectors);
    const { recovery } = this.owner;
    this.hold();
    const finish: Done = (error) => {
      bitmap.setComplete(error === 0);
      done(error);
      this.release();
    };
    const loaded = unlessFailed(finish, () => {
      this.useBitmap(bitmap);
      if (recovery === undefined) finish(0);
      else recoverBitmap(this, recovery, finish);
    });
    if (bitmap.pages === 0) this.scheduler.soon({ run: () => loaded(0) });
    else loadBitmap(this.metaDisk, this.layout.bitmapByte, bitmap, loaded);
  }
  /** The device has another size: bits of new blocks are set in every slot if `setNewBits`. */
  resizeBitmap(sectors: number, setNewBits: boolean): void {
    const bitmap = this.emptyBitmap(sectors);
    bitmap.adoptFrom(this.bitmap, setNewBits);
    // The peers may have the same in the new blocks, but no backup has, and no disk of day 0: after a shrink they are not zeros.
    if (sectors > this.bitmap.sectors)
      for (const slot of [trackedSlot(this.superblock), ...unusedSlots(this.superblock)])
        bitmap.setRange(slot, this.bitmap.sectors, sectors - this.bitmap.sectors);
    this.changes.endFlush();
    this.bitmap.setComplete(false);
    bitmap.setComplete(true);
    this.useBitmap(bitmap);
  }
  private useBitmap(bitmap: DeviceBitmap): void {
    this.bitmap = bitmap;
    this.differing = new DifferingBlocks(this.superblock, bitmap.sectors);
    this.bad = new BadBlocks(this.superblock, bitmap.sectors);
  }
  storeDiffering(): void {
    if (this.differing.store()) this.writeSuperblock();
  }
  /** Sets a range out of sync in every slot but `except`. */
  setInAllSlots(sector: number, sectors: number, except = -1): void {
    for (let slot = 0; slot < this.bitmap.slots; slot++)
      if (slot !== except) this.bitmap.setRange(slot, sector, sectors);
  }
  /** Writes the dirty pages of the bitmap, then the superblock: everything on stable storage when `done` is called. */
  writeAll(done: Done): void {
    this.bitmapWriter.writeDirty(unlessFailed(done, () => this.writeSuperblock(done)));
  }

  // --- data

  /** `toCompare`: for a scrub or a verify, which may see damaged blocks. */
  readData(sector: number, into: Uint8Array, waiter: DiskWaiter, toCompare = false): void {
    const sectors = into.length / 512;
    if (!this.bad.overlaps(sector, sectors)) return this.dataDisk.read(sector * 512, into, waiter);
    if (this.bad.holdsWrongData(sector, sectors) && !(toCompare && this.bad.isOnlyUntouched(sector, sectors)))
      return this.scheduler.soon({ run: () => waiter.onDiskDone(Errno.EIO) });
    const onDiskDone: Done = (error) => {
      if (error === 0) this.bad.noteReadable(sector, sectors);
      waiter.onDiskDone(error);
    };
    this.dataDisk.read(sector * 512, into, { onDiskDone });
  }
  /** As `seek` of the disk, but a lost block is no hole: it must not be taken for zeros. */
  seekData(offset: number, what: 'data' | 'hole', onFound: (offset: number) => void): void {
    this.dataDisk.seek(offset, what, (found) => {
      const lost = what === 'data' ? this.bad.findLost(offset / 512, Infinity) : undefined;
      onFound(lost ? Math.min(found, Math.max(offset, lost.sector * 512)) : found);
    });
  }
  /** Wraps the waiter of a write. A write that replaces lost sectors completes only when the stored superblock no longer lists them. */
  healing(sector: number, sectors: number, waiter: DiskWaiter): DiskWaiter {
    this.changes.noteWrite(sector, sectors);
    if (!this.bad.overlaps(sector, sectors)) return waiter;
    const done: Done = (error) => waiter.onDiskDone(error);
    const heal = (): void => (this.bad.noteWritten(sector, sectors) ? this.writeSuperblock(done) : done(0));
    return { onDiskDone: unlessFailed(done, heal) };
  }

  // --- references

  /** Every I/O on the data disk holds a reference. */
  hold(): void {
    this.references++;
  }
  release(): void {
    this.references--;
    this.checkIdle();
  }
  /** Takes a reference for one operation. Its waiter calls `done`, and then drops the reference. */
  holdUntil(done: Done): DiskWaiter {
    this.hold();
    const onDiskDone: Done = (error) => {
      done(error);
      this.release();
    };
    return { onDiskDone };
  }
  abort(): void {
    this.aborted = true;
  }
  get hasLostCache(): boolean {
    return this.dataDisk.watch.cache === 'lost';
  }
  /** One waiter: called when nothing on the disk is in flight any more (detach). */
  whenIdle(waiter: () => void): void {
    this.idleWaiter = waiter;
    this.writerPaused();
  }
  /** Nothing on the disk is in flight or about to be. */
  get isQuiet(): boolean {
    return (
      this.references === 0 && this.activityLog.idle && this.bitmapWriter.idle && this.superblockWriter.idle
    );
  }
  writerPaused(): void {
    if (this.idleWaiter !== undefined) this.scheduler.soon({ run: () => this.checkIdle() });
  }
  private checkIdle(): void {
    const waiter = this.idleWaiter;
    if (waiter === undefined || !this.isQuiet) return;
    this.idleWaiter = undefined;
    waiter();
  }

  /** Closes both disks; nothing may be in flight. */
  close(done: () => void): void {
    this.closed = true;
    this.bitmap.setComplete(false);
    this.owner.unshare?.();
    this.superblockWriter.stop();
    this.activityLog.stop();
    forAll(this.disks, (disk, waiter) => disk.close(waiter), done);
  }
}
