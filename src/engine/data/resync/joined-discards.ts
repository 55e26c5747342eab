/**
 * Adjacent zero blocks of a thin resync are collected and discarded together (engine.md 12.3): a disk frees only whole chunks, which may be
 * larger than any request. To the rest of the resync this looks like a slow disk: nothing is acknowledged before the discard.
 */
import { ReplicationState } from '../../../contract/states';
import { UUID_FLAG } from '../../../wire/uuids110';
import { type BackingDevice } from '../../disk/backing-device';
import { type Done } from '../../disk/disk-batch';
import { hasPrimaryPeer } from '../../facts/derived';
import { IntervalKind } from '../../model/interval-set';
import { type PeerDevice } from '../../model/objects';
import { type TargetRun } from '../../model/resync-run';
import { type SectorRange } from '../../sector-range';
import { type DiskWaiter, Errno, type TimerHandle } from '../../ports';
import { discardLocally } from '../disk/local-write';

/** 128 MiB: a discard ends at a multiple of this, rounded up to whole chunks. */
const SPAN_SECTORS = 1 << 18;
const MOST_PIECES = 4096;
/** Milliseconds: the polling interval, and the longest wait with and without a Primary that may write. */
const LOOK = 50;
const PATIENCE_IN_USE = 5000;
const PATIENCE = 15_000;

/** A run of adjacent pieces. Each waiter holds a reference on `backing`. */
interface Stretch {
  readonly backing: BackingDevice;
  readonly sector: number;
  end: number;
  readonly since: number;
  readonly waiters: DiskWaiter[];
}

const chunkOf = ({ backing }: Stretch): number => backing.dataDisk.discardGranularity / 512;
const spanOf = (stretch: Stretch): number => Math.ceil(SPAN_SECTORS / chunkOf(stretch)) * chunkOf(stretch);

/** A Primary may be writing. The source blocks writes to blocks that we have not acknowledged, without telling us that one waits. */
const mayBeWritten = ({ resource, uuids }: PeerDevice): boolean =>
  resource.isPrimary ||
  hasPrimaryPeer(resource) ||
  (uuids !== undefined && (uuids.flags & UUID_FLAG.STABLE) === 0n);

export class JoinedDiscards {
  /** There may be several, because replies do not arrive in the order of the requests. */
  private readonly stretches = new Set<Stretch>();
  private timer: TimerHandle | undefined;

  constructor(private readonly run: TargetRun) {}

  add(backing: BackingDevice, { sector, sectors }: SectorRange, waiter: DiskWaiter): void {
    const { scheduler } = this.run.peerDevice.resource;
    const piece = { backing, sector, end: sector + sectors, since: scheduler.now(), waiters: [waiter] };
    const before = [...this.stretches].find((other) => other.end === sector);
    const behind = [...this.stretches].find((other) => other.sector === piece.end);
    this.stretches.add(piece);
    if (behind) this.join(piece, behind);
    if (before) this.join(before, piece);
    // A waiting piece keeps no disk busy, so it must not hold back the requests for its neighbours.
    this.run.countWriting(-sectors);
    this.timer ??= scheduler.after(LOOK, this);
  }
  private join(first: Stretch, second: Stretch): void {
    if (first.end % spanOf(first) === 0) return;
    first.end = second.end;
    for (const waiter of second.waiters) first.waiters.push(waiter);
    this.stretches.delete(second);
  }

  /** Discards the stretches that have no reason to wait any longer. */
  settle(): void {
    for (const stretch of this.stretches)
      if (this.isDue(stretch) || !this.mayGrow(stretch)) this.discard(stretch);
  }
  onTimer(): void {
    this.settle();
    const { scheduler } = this.run.peerDevice.resource;
    this.timer = this.stretches.size > 0 ? scheduler.after(LOOK, this) : undefined;
  }

  private isDue(stretch: Stretch): boolean {
    const { peerDevice, stopped, throttled } = this.run;
    if (stopped || throttled || peerDevice.now.repl !== ReplicationState.SyncTarget) return true;
    if (stretch.waiters.length >= MOST_PIECES || peerDevice.device.io.conflicts.length > 0) return true;
    const waited = peerDevice.resource.time - stretch.since;
    if (!mayBeWritten(peerDevice)) return waited >= PATIENCE;
    const isWhole = stretch.sector % chunkOf(stretch) === 0 && stretch.end % chunkOf(stretch) === 0;
    return waited >= (isWhole ? LOOK : PATIENCE_IN_USE);
  }
  private mayGrow(stretch: Stretch): boolean {
    const { backing, sector, end } = stretch;
    const { peerDevice, nextBit, againFrom } = this.run;
    const { bitmap } = backing;
    if (sector % spanOf(stretch) !== 0 && this.isAskedFor(sector - 1)) return true;
    if (end % spanOf(stretch) === 0 || end >= bitmap.sectors) return false;
    const isNext = againFrom === Infinity && bitmap.sectorOfBit(nextBit) === end;
    return this.isAskedFor(end) || (isNext && bitmap.anyInRange(peerDevice.bitmapSlot, end, 1));
  }
  private isAskedFor(sector: number): boolean {
    return this.run.peerDevice.device.io.intervals.find(sector, 1, IntervalKind.ResyncRequest) !== undefined;
  }

  private discard(stretch: Stretch): void {
    const { backing, sector, end, waiters } = stretch;
    const { device, resource } = this.run.peerDevice;
    this.stretches.delete(stretch);
    this.run.countWriting(end - sector);
    const onDiskDone: Done = (error) => waiters.forEach((waiter) => waiter.onDiskDone(error));
    if (backing.aborted) resource.soon(() => onDiskDone(Errno.EIO));
    else discardLocally(device, backing, sector * 512, (end - sector) * 512, { onDiskDone });
  }
}
