/** Moves the meta-data of an attached device whose disks have changed their size (engine.md 9.9). */
import { alMaxExtents } from '../../metadata/activity-log';
import {
  type ActivityLogGeometry,
  computeLayout,
  INDEX_FLEX_EXTERNAL,
  INDEX_INTERNAL,
  type Layout,
  placeLayout,
  relativeLayout,
} from '../../metadata/layout';
import { type BackingDevice } from './backing-device';
import { forAll } from './disk-batch';
import { MetaDataMove } from './move-meta-data';

/**
 * `too-small`: with the meta-data at the new place, the device would not fit. `log-does-not-fit`: the activity log in use does not fit
 * into the new geometry, or none can be chosen for this place.
 */
export type DisksFollowed = 'unchanged' | 'moved' | 'too-small' | 'log-does-not-fit' | 'failed';

/** Asks both disks for their size, and moves the meta-data if they belong elsewhere. `sectors` must fit then. Calls run one after the other. */
export function followDisks(
  backing: BackingDevice,
  sectors: number,
  geometry: ActivityLogGeometry | undefined,
  done: (followed: DisksFollowed) => void,
): void {
  const look = (): void =>
    refresh(backing, () =>
      follow(backing, sectors, geometry, (followed) => {
        const waiting = backing.looks?.shift();
        if (waiting === undefined) backing.looks = undefined;
        done(followed);
        waiting?.();
      }),
    );
  if (backing.looks !== undefined) return void backing.looks.push(look);
  backing.looks = [];
  look();
}

/** A disk whose size cannot be read keeps its previous size. */
function refresh(backing: BackingDevice, done: () => void): void {
  // The disk may have been closed while this check waited for another one.
  if (backing.closed) return done();
  backing.hold();
  const refreshed = (): void => {
    backing.release();
    done();
  };
  forAll(backing.disks, (disk, waiter) => disk.refreshSize(waiter), refreshed);
}

function follow(
  backing: BackingDevice,
  sectors: number,
  geometry: ActivityLogGeometry | undefined,
  done: (followed: DisksFollowed) => void,
): void {
  const { superblock, layout, metaIndex, activityLog } = backing;
  if (backing.aborted || backing.closed) return done('unchanged');
  const wanted = geometry ?? { alStripes: superblock.alStripes, alStripeSize4k: superblock.alStripeSize4k };
  const next = layoutNow(backing, wanted);
  if (sameLayout(layout, next)) return done('unchanged');
  if (metaIndex >= 0 || alMaxExtents(wanted) < activityLog.slotCount) return done('log-does-not-fit');
  if (next.bitmapByte < 0 || backing.maxSectorsWith(next) < sectors) return done('too-small');
  new MetaDataMove(backing, next, wanted, (error) => done(error === 0 ? 'moved' : 'failed')).begin();
}

function layoutNow(backing: BackingDevice, geometry: ActivityLogGeometry): Layout {
  const { superblock, metaDisk, metaIndex, layout } = backing;
  const request = {
    ...geometry,
    deviceBytes: metaDisk.size,
    index: metaIndex,
    maxPeers: superblock.bmMaxPeers,
    bytesPerBit: superblock.bmBytesPerBit,
  };
  if (metaIndex === INDEX_INTERNAL || metaIndex === INDEX_FLEX_EXTERNAL) {
    const next = computeLayout(request);
    // Meta-data that were created larger than needed stay as they are, as long as their disk keeps its size.
    const stays = next.superblockByte === layout.superblockByte && next.alBytes === layout.alBytes;
    const same = metaIndex === INDEX_INTERNAL || next.mdSizeSect === superblock.mdSizeSect;
    return stays && same && sameGeometry(superblock, geometry) ? layout : next;
  }
  return placeLayout(request, relativeLayout(request), layout.superblockByte);
}
const sameGeometry = (one: ActivityLogGeometry, other: ActivityLogGeometry): boolean =>
  one.alStripes === other.alStripes && one.alStripeSize4k === other.alStripeSize4k;
const sameLayout = (one: Layout, other: Layout): boolean =>
  one.superblockByte === other.superblockByte &&
  one.alByte === other.alByte &&
  one.alBytes === other.alBytes &&
  one.bitmapByte === other.bitmapByte &&
  one.mdSizeSect === other.mdSizeSect;
