/**
 * Meta-data of an attached disk go to another place: the disk got another size, or the activity log another geometry
 * (engine.md 9.9). Data I/O goes on meanwhile; what needs the meta-data waits. The power may fail at any step:
 *
 * - Usually the new place is elsewhere: bitmap and log are written there, then the superblock, which is what makes the
 *   new place count. Until then the old one is complete, and tools find it by the last known size (metadata.md 14).
 * - Where both overlap, the new superblock comes first and says that everything is out of sync; only when bitmap and
 *   log are in place it says what is true. A power cut in between costs a resync, but no data.
 */
import { type ActivityLogGeometry, type Layout, SECTOR } from '../../metadata/layout';
import { encodeSuperblock09 } from '../../metadata/superblock-09';
import { SUPERBLOCK_BYTES } from '../../metadata/superblock-flags';
import { type BackingDevice } from './backing-device';
import { type Done, unlessFailed } from './disk-batch';
import { flushBefore, secureWrites } from './meta-data-writer';
import { distrustful, summaryOf } from './superblock-writer';

type Step = (next: Done) => void;

const areaOf = ({ superblockByte, alByte, alBytes, bitmapByte, bitmapAreaBytes }: Layout) => ({
  start: Math.min(superblockByte, alByte, bitmapByte),
  end: Math.max(superblockByte + SUPERBLOCK_BYTES, alByte + alBytes, bitmapByte + bitmapAreaBytes),
});

export class MetaDataMove {
  private readonly from = this.backing.layout;

  constructor(
    private readonly backing: BackingDevice,
    private readonly to: Layout,
    private readonly geometry: ActivityLogGeometry,
    /** Called when the new place is in force and the old one is wiped, or with the error that will detach the disk. */
    private readonly done: Done,
  ) {}

  private get overlap(): boolean {
    const [old, next] = [areaOf(this.from), areaOf(this.to)];
    return next.start < old.end && old.start < next.end;
  }

  /** The log first: its transactions need the superblock and the bitmap. The superblock may need the bitmap. */
  begin(): void {
    const { activityLog, superblockWriter, bitmapWriter } = this.backing;
    this.backing.hold();
    activityLog.hold(() => superblockWriter.hold(() => bitmapWriter.hold(() => this.follow(this.steps()))));
  }
  private steps(): Step[] {
    const contents = [this.writeBitmap, this.writeLog, this.flush];
    const writeSuperblock = this.superblockAsItIs();
    if (!this.overlap) return [...contents, this.adopt, writeSuperblock, this.wipeOld];
    const inPlace = this.from.superblockByte === this.to.superblockByte;
    const announce = inPlace
      ? [this.writeCautious, this.adopt, this.writeCautious]
      : [this.placeCautious, this.adopt];
    return [...announce, ...contents, writeSuperblock, this.wipeOld];
  }
  private follow([first, ...rest]: readonly Step[]): void {
    if (first === undefined) this.end(0);
    else first(unlessFailed(this.end, () => this.follow(rest)));
  }
  private readonly end: Done = (error) => {
    const { backing } = this;
    if (error !== 0) {
      // The old meta-data are overwritten, and the new ones may be half written.
      if (this.overlap) backing.superblockWriter.loseContents();
      backing.bitmap.dirty.markEverything();
      backing.onMetaDataError('drbd_md_write');
    }
    backing.formerLayout = undefined;
    backing.bitmapWriter.resume();
    backing.superblockWriter.resume();
    backing.activityLog.resume();
    backing.release();
    this.done(error);
  };

  // --- the steps

  private readonly writeBitmap: Step = (next) =>
    this.backing.bitmapWriter.writeAllAt(this.to.bitmapByte, next);
  private readonly writeLog: Step = (next) => {
    const ring = this.backing.activityLog.copyRing(this.geometry);
    this.backing.metaDisk.write(this.to.alByte, ring, false, { onDiskDone: next });
  };
  private readonly flush: Step = (next) => secureWrites(this.backing, next);
  /** What the superblock says about the new place. */
  private get offsets() {
    const { mdSizeSect, alOffset, bmOffset } = this.to;
    const { alStripes, alStripeSize4k } = this.geometry;
    return { mdSizeSect, alOffset, bmOffset, alStripes, alStripeSize4k };
  }
  /** From here on the superblock in memory describes the new place. */
  private readonly adopt: Step = (next) => {
    Object.assign(this.backing.superblock, this.offsets);
    this.backing.layout = this.to;
    this.backing.formerLayout = this.from;
    next(0);
  };
  /** As `writeCautious`, at the new place. Until that succeeds the old superblock counts, so its bitmap must stay where it is. */
  private readonly placeCautious: Step = (next) => {
    const image = { ...this.backing.superblockWriter.imageWithPrimaryFlag(), ...this.offsets };
    this.writeMagicLast(encodeSuperblock09(distrustful(image)), next);
  };
  /** Writes a superblock that demands a full sync, so that bitmap and log are not needed. */
  private readonly writeCautious: Step = (next) => {
    const image = this.backing.superblockWriter.imageWithPrimaryFlag();
    this.writeBlock(encodeSuperblock09(distrustful(image)), next);
  };
  /** Copies the superblock before the bitmap is written: a later change may rely on bits that this bitmap write lacks. */
  private superblockAsItIs(): Step {
    const { superblockWriter } = this.backing;
    const image = { ...superblockWriter.imageWithPrimaryFlag(), ...this.offsets };
    const [bytes, summary] = [encodeSuperblock09(image), summaryOf(image)];
    return (next) => {
      const finish = unlessFailed(next, () => {
        superblockWriter.wrote(summary);
        next(0);
      });
      if (this.overlap) this.writeBlock(bytes, finish);
      else this.writeMagicLast(bytes, finish);
    };
  }
  /** The sector with the magic is written last, so a torn superblock is not recognised as one. */
  private writeMagicLast(bytes: Uint8Array, next: Done): void {
    const headless = bytes.slice().fill(0, 0, SECTOR);
    const write = (): void => this.writeBlock(bytes, next);
    this.writeBlock(headless, unlessFailed(next, write));
  }
  private writeBlock(bytes: Uint8Array, next: Done): void {
    const { backing } = this;
    const write = (): void =>
      backing.metaDisk.write(this.to.superblockByte, bytes, backing.mdFlushes(), { onDiskDone: next });
    flushBefore(backing, unlessFailed(next, write));
  }
  /** Zeroes the old meta-data where they now lie in the data area. On a disk that cannot do that, they stay. */
  private readonly wipeOld: Step = (next) => {
    const { start, end } = areaOf(this.from);
    const wiped = Math.min(end, areaOf(this.to).start);
    if (wiped <= start || end > this.backing.metaDisk.size) return next(0);
    this.backing.metaDisk.zeroOut(start, wiped - start, true, { onDiskDone: () => next(0) });
  };
}
