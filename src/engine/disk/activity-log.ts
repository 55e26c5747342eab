/**
 * The activity log of an attached disk (engine.md 11.3): which extents of 4 MiB may differ from the peers after a
 * crash. A write takes references on its extents first; if one of them is not in the log, the write waits until the
 * transaction that puts it there is on stable storage.
 *
 * Before a transaction that evicts extents, their dirty bitmap pages are written and both disks are flushed, unless a
 * flush has covered them already: from then on only the bitmap knows which of their blocks are out of sync.
 *
 * `al-extents` may change at any time. Extents never change their slots, so the ring is valid at every moment: a larger
 * log gets further slots, and a smaller one keeps its slots and frees the surplus by ordinary transactions.
 * So are extents freed that have long been idle.
 */
import {
  AL_BLOCK_BYTES,
  AL_FREE,
  AL_UPDATES_PER_TRANSACTION,
  alBlockOfTransaction,
  alBlocks,
  alMaxExtents,
  type AlUpdate,
  encodeAlTransaction,
  initializedActivityLog,
  nextContextStart,
} from '../../metadata/activity-log';
import { type ActivityLogGeometry } from '../../metadata/layout';
import { type ErrnoCode, type TimerHandle } from '../ports';
import { AgeList } from './age-list';
import { type BitmapWriter } from './bitmap-writer';
import { type Done, unlessFailed } from './disk-batch';
import { ExtentForecast } from './extent-forecast';
import { AL_EXTENT_SECTORS, extentOfSector, pagesOfExtents, Slot } from './extents';
import { secureWrites, type MetaDataTarget, MetaDataWriter } from './meta-data-writer';

/** An extent is dropped after IDLE_TICKS idle ticks of TICK milliseconds each, unless the log holds only FEW extents. */
const [IDLE_TICKS, TICK, FEW] = [10, 60_000, 256];

export interface ExtentWaiter {
  /** The extents are in the log on stable storage, and referenced; with an error they are neither. */
  onExtentsActive(error: ErrnoCode): void;
}

interface Waiting {
  readonly sector: number;
  readonly sectors: number;
  readonly first: number;
  readonly last: number;
  readonly waiter: ExtentWaiter;
}

export class ActivityLog extends MetaDataWriter {
  /** Transactions written: the statistics counter al-writes. */
  writes = 0;
  /** Without log writes every extent counts as active (disk option al-updates, engine.md 11.5). */
  updatesDisabled = false;
  /** Called when requests wait and every slot is referenced, so that the owner releases some. */
  onStarving: () => void = () => undefined;
  /** Called when the last write to an extent has released it. */
  onExtentIdle: (extent: number) => void = () => undefined;

  /** Extents that may be in the log: `wanted`, as far as the ring allows. */
  private limit: number;
  /** Slots that transactions describe; never less than `limit`. */
  private capacity: number;
  /** Slots below this index were never used. New extents take them from the highest down (metadata.md 6.2). */
  private untouched: number;
  /** Further free slots, left by a change of al-extents. */
  private spare: number[] = [];
  private readonly byExtent = new Map<number, Slot>();
  /** The slots without references. */
  private readonly idleSlots = new AgeList<Slot>();
  private readonly forecast = new ExtentForecast(this, this.target.scheduler);
  private readonly queue: Waiting[] = [];
  private unlogged: Slot[] = [];
  /** A transaction could not be written: the disk is being given up, and no extent can be relied on. */
  private broken: ErrnoCode = 0;
  /** The latest `idleSince` of the evicted extents. */
  private evictedSince = 0;
  private contextStart = 0;
  /** The extent that the written transactions have put into each slot; undefined: to be recomputed. */
  private written: Uint32Array | undefined;
  private tick = 0;
  private ticker: TimerHandle | 'stopped' | undefined;
  private readonly block = new Uint8Array(AL_BLOCK_BYTES);

  constructor(
    target: MetaDataTarget,
    private readonly bitmapWriter: BitmapWriter,
    /** The option al-extents; the ring may hold fewer. */
    private wanted: number,
    /** The number of the next transaction to be written. */
    public nextTransaction: number,
  ) {
    super(target);
    this.limit = this.capacity = this.untouched = Math.min(wanted, alMaxExtents(target.superblock));
  }

  /** Requests wait and every slot is referenced. */
  starving = false;
  /** Requests wait for a transaction. */
  get contended(): boolean {
    return this.queue.length > 0;
  }
  get usedExtents(): number {
    return this.byExtent.size;
  }
  /** Extents with references. */
  get referenced(): number {
    return this.byExtent.size - this.idleSlots.count;
  }
  protected get hasWork(): boolean {
    return this.queue.length > 0 || this.hasSurplus;
  }
  /** More extents than allowed or needed, and some of them can be evicted now. */
  private get hasSurplus(): boolean {
    const { byExtent } = this;
    const { oldest } = this.idleSlots;
    if (oldest === undefined || this.broken !== 0) return false;
    const isStale = this.tick - oldest.idleTick > IDLE_TICKS && this.ticker !== 'stopped';
    return byExtent.size > (isStale ? Math.min(FEW, this.limit) : this.limit);
  }
  private keepTicking(): void {
    if (this.byExtent.size > FEW) this.ticker ??= this.target.scheduler.after(TICK, this);
  }
  onTimer(): void {
    this.ticker = undefined;
    this.tick++;
    this.keepTicking();
    if (this.hasWork) this.schedule();
  }
  /** The disk is being detached: no more transactions are written just to drop idle extents. */
  stop(): void {
    if (this.ticker !== 'stopped') this.ticker?.cancel();
    this.ticker = 'stopped';
  }
  /** The option al-extents has changed. */
  resize(slots: number): void {
    this.wanted = slots;
    if (this.isHeld) return;
    this.limit = Math.min(slots, alMaxExtents(this.target.superblock));
    while (this.capacity < this.limit) this.spare.push(this.capacity++);
    this.written = undefined;
    if (this.hasWork) this.schedule();
  }
  disableUpdates(): void {
    this.updatesDisabled = true;
  }
  /** `done` when the extents that became active without log writes are in the ring too. */
  enableUpdates(done: Done): void {
    if (this.updatesDisabled) this.unlogged = [...this.byExtent.values()];
    this.updatesDisabled = false;
    if (this.unlogged.length === 0 && this.idle) return done(0);
    const onExtentsActive = (error: ErrnoCode): void =>
      error === 0 && this.unlogged.length > 0 ? this.enableUpdates(done) : done(error);
    this.queue.push({ sector: 0, sectors: 0, first: 0, last: -1, waiter: { onExtentsActive } });
    this.schedule();
  }
  /** Some extent of the range is referenced by a write. */
  inUse(sector: number, sectors: number): boolean {
    if (this.referenced === 0) return false;
    const last = extentOfSector(sector + sectors - 1);
    for (let extent = extentOfSector(sector); extent <= last; extent++)
      if ((this.byExtent.get(extent)?.references ?? 0) > 0) return true;
    return false;
  }

  /**
   * Takes a reference on every extent of the range. True: the write may be submitted now. False: the waiter will be
   * called, as a later input.
   */
  begin(sector: number, sectors: number, waiter: ExtentWaiter): boolean {
    this.target.beforeWrite(sector, sectors);
    const isActive = this.take(sector, sectors, waiter);
    this.forecast.noteWrite(sector, sectors, isActive);
    return isActive;
  }
  has(extent: number): boolean {
    return this.byExtent.has(extent);
  }
  hasRoomFor(count: number): boolean {
    return this.byExtent.size + this.queue.length * count <= this.limit;
  }
  mayReference(count: number): boolean {
    return (this.referenced + AL_UPDATES_PER_TRANSACTION + count) * 2 <= this.limit;
  }
  /** Activates the extents from `first` to before `end`, like an empty write that ends at once. */
  activate(first: number, end: number): void {
    const sector = first * AL_EXTENT_SECTORS;
    const sectors = Math.min(end * AL_EXTENT_SECTORS, this.target.bitmap.sectors) - sector;
    const last = extentOfSector(sector + sectors - 1);
    if (this.allActive(first, last)) return;
    const waiter = { onExtentsActive: (error: ErrnoCode) => error === 0 && this.end(sector, sectors) };
    this.queue.push({ sector: 0, sectors: 0, first, last, waiter });
    this.schedule();
  }
  private take(sector: number, sectors: number, waiter: ExtentWaiter): boolean {
    const first = extentOfSector(sector);
    const last = extentOfSector(sector + Math.max(sectors, 1) - 1);
    const mayBegin = this.mayOvertake && this.broken === 0 && this.target.isReadyForWrites();
    if (mayBegin && this.allActive(first, last)) {
      this.reference(first, last);
      this.target.bitmap.writeBegins(sector, sectors);
      return true;
    }
    this.queue.push({ sector, sectors, first, last, waiter });
    this.schedule();
    return false;
  }
  /** A write to active extents need not wait for the transactions of others, as long as it leaves them enough slots. */
  private get mayOvertake(): boolean {
    return this.queue.length === 0 || (this.referenced + AL_UPDATES_PER_TRANSACTION) * 2 <= this.slotCount;
  }
  /** Drops the references that `begin` took. */
  end(sector: number, sectors: number): void {
    const last = extentOfSector(sector + Math.max(sectors, 1) - 1);
    for (let extent = extentOfSector(sector); extent <= last; extent++) {
      const slot = this.byExtent.get(extent);
      if (slot === undefined || slot.references === 0)
        throw new RangeError(`extent ${extent} is not referenced`);
      if (--slot.references > 0) continue;
      slot.idleSince = this.target.dataDisk.flushMark;
      slot.idleTick = this.tick;
      this.idleSlots.pushNewest(slot);
      this.target.bitmap.writesEnded(extent);
      this.onExtentIdle(extent);
    }
    if (this.hasWork) this.schedule();
  }
  /** Calls every waiting request back with an error (forced detach). */
  abort(error: ErrnoCode): void {
    // The disk is being detached: no transaction is needed just to shrink the log.
    this.limit = this.capacity;
    this.stop();
    for (const { waiter } of this.queue.splice(0)) waiter.onExtentsActive(error);
  }

  private allActive(first: number, last: number): boolean {
    for (let extent = first; extent <= last; extent++) {
      const slot = this.byExtent.get(extent);
      if (slot === undefined || slot.pending) return false;
    }
    return true;
  }
  private reference(first: number, last: number): void {
    for (let extent = first; extent <= last; extent++) {
      const slot = this.byExtent.get(extent);
      if (slot !== undefined && slot.references++ === 0) this.idleSlots.unlink(slot);
    }
  }

  protected work(): void {
    if (this.broken !== 0) return this.abort(this.broken);
    if (this.target.isReadyForWrites() || this.queue.length === 0) return this.startTransaction();
    this.beginWrite();
    this.target.getReadyForWrites((error) => {
      this.endWrite();
      if (error !== 0) this.abort(error);
      this.run();
    });
  }

  // --- moving (move-meta-data.ts)

  /** Slots that another ring would need. */
  get slotCount(): number {
    return Math.max(this.limit, this.byExtent.size);
  }
  override resume(): void {
    super.resume();
    this.resize(this.wanted);
  }
  /** A new ring with the log's present contents; later transactions continue after it. Call only while the writer is held. */
  copyRing(geometry: ActivityLogGeometry): Uint8Array {
    const ring = initializedActivityLog(geometry);
    const blocks = alBlocks(geometry);
    if (this.capacity > this.slotCount) this.renumber();
    const extents = this.extents();
    // Starts at the beginning of the ring: only there is a torn first transaction recognised (metadata.md 6.4).
    this.nextTransaction = (Math.ceil(this.nextTransaction / blocks) * blocks) >>> 0;
    this.contextStart = 0;
    if (this.byExtent.size === 0) return ring;
    do {
      const at = this.encodeNext(extents, [], geometry);
      ring.set(this.block, at);
    } while (this.contextStart !== 0);
    return ring;
  }

  /** Gives up the slots that a smaller al-extents has left unused. Only for a ring that is written anew. */
  private renumber(): void {
    this.capacity = this.untouched = this.slotCount;
    this.spare = [];
    this.written = undefined;
    for (const slot of this.byExtent.values()) slot.index = --this.untouched;
  }

  /** What is in each slot. */
  private extents(): Uint32Array {
    const extents = new Uint32Array(this.capacity).fill(AL_FREE);
    for (const slot of this.byExtent.values()) extents[slot.index] = slot.extent;
    return extents;
  }

  private startTransaction(): void {
    const updates: AlUpdate[] = [];
    const evicted: number[] = [];
    const granted: Waiting[] = [];
    const before = (this.written ??= this.extents());
    for (const request of this.queue) {
      if (!this.admit(request, updates, evicted)) break;
      granted.push(request);
    }
    this.queue.splice(0, granted.length);
    while (this.hasSurplus && updates.length < AL_UPDATES_PER_TRANSACTION) {
      const { index } = this.evictOldest(evicted);
      this.spare.push(index);
      updates.push({ slot: index, extent: AL_FREE });
    }
    for (const slot of this.unlogged.splice(0, AL_UPDATES_PER_TRANSACTION - updates.length))
      if (this.byExtent.get(slot.extent) === slot) updates.push({ slot: slot.index, extent: slot.extent });
    if (granted.length === 0 && updates.length === 0) {
      this.starving = this.queue.length > 0;
      if (this.starving) this.onStarving();
      return;
    }
    this.starving = false;
    if (updates.length === 0 || this.updatesDisabled) this.finish(granted, updates, 0);
    else this.writeTransaction(before, updates, evicted, granted);
  }

  /** Takes the request's references if the slots suffice. */
  private admit(request: Waiting, updates: AlUpdate[], evicted: number[]): boolean {
    let missing = 0;
    let idle = 0;
    for (let extent = request.first; extent <= request.last; extent++) {
      const slot = this.byExtent.get(extent);
      if (slot === undefined) missing++;
      else if (slot.references === 0) idle++;
    }
    if (updates.length + missing > AL_UPDATES_PER_TRANSACTION) return false;
    const free = Math.max(this.limit - this.byExtent.size, 0);
    if (missing > free + this.idleSlots.count - idle) return false;
    this.reference(request.first, request.last);
    for (let extent = request.first; extent <= request.last; extent++) {
      if (this.byExtent.has(extent)) continue;
      const slot = this.takeSlot(evicted);
      slot.extent = extent;
      slot.references = 1;
      slot.pending = true;
      this.byExtent.set(extent, slot);
      updates.push({ slot: slot.index, extent });
    }
    return true;
  }
  private takeSlot(evicted: number[]): Slot {
    if (this.byExtent.size >= this.limit) return this.evictOldest(evicted);
    return new Slot(this.spare.pop() ?? --this.untouched);
  }
  private evictOldest(evicted: number[]): Slot {
    const slot = this.idleSlots.oldest;
    if (slot === undefined) throw new RangeError('no slot of the activity log is free');
    this.idleSlots.unlink(slot);
    this.byExtent.delete(slot.extent);
    evicted.push(slot.extent);
    this.evictedSince = Math.max(this.evictedSince, slot.idleSince);
    return slot;
  }

  private writeTransaction(
    before: Uint32Array,
    updates: readonly AlUpdate[],
    evicted: readonly number[],
    granted: readonly Waiting[],
  ): void {
    this.beginWrite();
    const { target, bitmapWriter } = this;
    const onDiskDone: Done = (error) => this.finish(granted, updates, error);
    const write = (): void => {
      const at = target.layout.alByte + this.encodeNext(before, updates, target.superblock);
      this.writes++;
      target.metaDisk.write(at, this.block, target.mdFlushes(), { onDiskDone });
    };
    const flush = (): void => {
      if (target.dataDisk.isFlushedSince(this.evictedSince) && bitmapWriter.isFlushed) write();
      else secureWrites(target, unlessFailed(onDiskDone, write));
    };
    if (evicted.length === 0) return write();
    const pages = pagesOfExtents(target.bitmap, evicted);
    // A job in flight may hold versions of these pages, so even an empty job is queued behind it.
    if (pages.length === 0 && bitmapWriter.idle) flush();
    else bitmapWriter.writeDirty(unlessFailed(onDiskDone, flush), pages);
  }
  /** Encodes the next transaction into `block`. Returns its byte offset in the ring. */
  private encodeNext(slots: Uint32Array, updates: readonly AlUpdate[], ring: ActivityLogGeometry): number {
    const { nextTransaction: number, contextStart } = this;
    encodeAlTransaction(
      { number, contextSize: slots.length, updates, contextStart, slots },
      this.block,
      this.target.crc32c,
    );
    this.nextTransaction = (number + 1) >>> 0;
    this.contextStart = nextContextStart(contextStart, slots.length);
    return alBlockOfTransaction(number, ring) * AL_BLOCK_BYTES;
  }

  private finish(granted: readonly Waiting[], updates: readonly AlUpdate[], error: ErrnoCode): void {
    this.endWrite();
    for (const { slot, extent } of updates) {
      if (this.written !== undefined) this.written[slot] = extent;
      const taken = this.byExtent.get(extent);
      if (taken) taken.pending = false;
    }
    if (error !== 0) {
      this.broken = error;
      for (const { first, last } of granted)
        if (last >= first) this.end(first * AL_EXTENT_SECTORS, (last - first + 1) * AL_EXTENT_SECTORS);
      this.target.onMetaDataError('__al_write_transaction');
    }
    for (const { sector, sectors, waiter } of granted) {
      if (error === 0) this.target.bitmap.writeBegins(sector, sectors);
      waiter.onExtentsActive(error);
    }
    this.keepTicking();
    this.schedule();
  }
}
