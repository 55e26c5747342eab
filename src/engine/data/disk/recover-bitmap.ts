/**
 * What `drbdmeta apply-al` does before an ordinary attach, for an attach after a restart of the daemon. The order on disk is
 * the same: data and bitmap are on stable storage before the activity log is emptied.
 */
import { AL_BLOCK_BYTES, alBlocks, initializedActivityLog } from '../../../metadata/activity-log';
import { replayActivityLog } from '../../../metadata/activity-log-replay';
import { DeviceFlag } from '../../../metadata/superblock-flags';
import { Errno, type ErrnoCode } from '../../ports';
import { type FormerBitmap } from '../marks/shared-bitmap';
import { AL_EXTENT_SECTORS } from './activity-log';
import { type BackingDevice } from './backing-device';
import { flushBefore, WhenDone } from './meta-data-target';

export interface Recovery {
  /** Without it, all extents of the activity log count as out of sync. */
  readonly former: FormerBitmap | undefined;
}
type Done = (error: ErrnoCode) => void;

/** The bitmap has been loaded from the disk. */
export function recoverBitmap(backing: BackingDevice, { former }: Recovery, done: Done): void {
  const then = (step: () => void): Done => {
    return (error) => (error === 0 ? step() : done(error));
  };
  const { superblock, metaDisk, layout } = backing;
  const emptyLog = (): void =>
    metaDisk.write(
      layout.alByte,
      initializedActivityLog(superblock),
      backing.mdFlushes(),
      new WhenDone(done),
    );
  const flush = (): void => flushBefore(backing, then(emptyLog));
  const store = (): void => backing.bitmapWriter.writeDirty(new WhenDone(then(flush)));
  if (former?.addTo(backing.bitmap) === true || (superblock.flags & DeviceFlag.PRIMARY_IND) === 0) store();
  else applyActivityLog(backing, then(store));
}

function applyActivityLog(backing: BackingDevice, done: Done): void {
  const { superblock, metaDisk, layout, bitmap } = backing;
  const ring = new Uint8Array(alBlocks(superblock) * AL_BLOCK_BYTES);
  const onRead: Done = (error) => {
    if (error !== 0) return done(error);
    const { outcome, hotExtents } = replayActivityLog(ring, superblock);
    if (outcome === 'unusable' || outcome === 'no-update') return done(Errno.EIO);
    for (const extent of hotExtents)
      if (extent * AL_EXTENT_SECTORS < bitmap.sectors)
        backing.setInAllSlots(extent * AL_EXTENT_SECTORS, AL_EXTENT_SECTORS);
    done(0);
  };
  metaDisk.read(layout.alByte, ring, new WhenDone(onRead));
}
