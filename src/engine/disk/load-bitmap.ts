/** Gets a device's bitmap at an attach: from the disk, and after a restart of the daemon from what the former one has left. */
import { AL_BLOCK_BYTES, alBlocks, writesThatEmpty } from '../../metadata/activity-log';
import { replayActivityLog } from '../../metadata/activity-log-replay';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { BITMAP_PAGE_BYTES, type DeviceBitmap } from '../bitmap/device-bitmap';
import { type FormerBitmap } from '../bitmap/shared-bitmap';
import { Errno, type ErrnoCode } from '../ports';
import { type BitmapWriter } from './bitmap-writer';
import { type Done, unlessFailed } from './disk-batch';
import { type WatchedDisk } from './disk-watch';
import { AL_EXTENT_SECTORS } from './extents';
import { flushBefore, type MetaDataTarget } from './meta-data-writer';
import { without } from '../sector-range';
import { disputedRanges } from './disputed-blocks';

/** Pages read at once, about: 1 MiB. */
const PIECE_PAGES = 256;
/** Reads under way at a time. */
const WINDOW = 8;

/** Reads in pieces, so that a large bitmap does not block other work. It has at least one page; its first is at byte `from`. */
export function loadBitmap(disk: WatchedDisk, from: number, bitmap: DeviceBitmap, done: Done): void {
  const step = Math.floor(PIECE_PAGES / bitmap.slots) * bitmap.slots;
  let nextPage = 0;
  let underWay = 0;
  let failure: ErrnoCode = 0;
  const nextBytes = (): number => Math.min(step, bitmap.pages - nextPage) * BITMAP_PAGE_BYTES;
  const read = (buffer: Uint8Array): void => {
    const page = nextPage;
    const bytes = buffer.subarray(0, nextBytes());
    nextPage += bytes.length / BITMAP_PAGE_BYTES;
    underWay++;
    disk.read(from + page * BITMAP_PAGE_BYTES, bytes, {
      onDiskDone: (error) => {
        underWay--;
        if (error === 0) bitmap.loadPages(page, bytes);
        else failure = error;
        if (failure === 0 && nextPage < bitmap.pages) return read(buffer);
        if (underWay > 0) return;
        if (failure === 0) bitmap.loaded();
        done(failure);
      },
    });
  };
  for (let i = 0; i < WINDOW && nextPage < bitmap.pages; i++) read(new Uint8Array(nextBytes()));
}

export interface Recovery {
  /** The crashed daemon's shared bitmap. Without it, all extents of the activity log count as out of sync. */
  readonly former: FormerBitmap | undefined;
}
interface Recovered extends MetaDataTarget {
  readonly bitmapWriter: BitmapWriter;
  hasFormerBits: boolean;
  setInAllSlots(sector: number, sectors: number): void;
}

/**
 * What `drbdmeta apply-al` does before an ordinary attach, here to the loaded bitmap. The order on disk is the same: data and bitmap are on
 * stable storage before the activity log is emptied.
 */
export function recoverBitmap(backing: Recovered, { former }: Recovery, done: Done): void {
  const then = (step: () => void): Done => unlessFailed(done, step);
  const { superblock, metaDisk, layout } = backing;
  const wasPrimary = (superblock.flags & DeviceFlag.PRIMARY_IND) !== 0;
  const writes = [...writesThatEmpty(superblock, wasPrimary)];
  const emptyLog = (): void => {
    const next = writes.shift();
    if (next === undefined) return done(0);
    metaDisk.write(layout.alByte + next.at, next.bytes, backing.mdFlushes(), { onDiskDone: then(emptyLog) });
  };
  const flush = (): void => flushBefore(backing, then(emptyLog));
  const store = (): void => backing.bitmapWriter.writeDirty(then(flush));
  backing.hasFormerBits = former?.addTo(backing.bitmap) === true;
  if (backing.hasFormerBits || !wasPrimary) store();
  else applyActivityLog(backing, then(store));
}

function applyActivityLog(backing: Recovered, done: Done): void {
  const { superblock, metaDisk, layout, bitmap } = backing;
  const ring = new Uint8Array(alBlocks(superblock) * AL_BLOCK_BYTES);
  const onDiskDone = unlessFailed(done, () => {
    const { outcome, hotExtents } = replayActivityLog(ring, superblock, backing.crc32c);
    if (outcome === 'unusable' || outcome === 'no-update') return done(Errno.EIO);
    for (const extent of hotExtents)
      if (extent * AL_EXTENT_SECTORS < bitmap.sectors) {
        const whole = { sector: extent * AL_EXTENT_SECTORS, sectors: AL_EXTENT_SECTORS };
        for (const { sector, sectors } of without(whole, disputedRanges(superblock)))
          backing.setInAllSlots(sector, sectors);
      }
    done(0);
  });
  metaDisk.read(layout.alByte, ring, { onDiskDone });
}
