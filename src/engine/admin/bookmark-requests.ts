/** DRBD's changed-block tracking: cbt-flush, cbt-start, cbt-stop and cbt-status (engine.md 9.10). */
import { ErrorCode } from '../../contract/codes';
import { type ControlReply, type StartBookmark, type UseBookmark } from '../../contract/requests';
import { DiskState, diskStateName, Role } from '../../contract/states';
import { BookmarkFlag, bookmarkInUse, NO_BOOKMARK, sinceText, trackedSlot } from '../../metadata/bookmark';
import { unusedSlots } from '../../metadata/slot-owners';
import { resumeActivityLog } from '../data/disk/attach-disk';
import { unackedWritesOf, writesOf } from '../data/writes/logged-writes';
import { type BackingDevice } from '../disk/backing-device';
import { isOrBecomesSyncSource, isOrBecomesSyncTarget } from '../facts/derived';
import { IntervalKind } from '../model/interval-set';
import { mergeSlot, setSlot, unusedBitmapIndex } from '../model/meta-data';
import { hex16, logLine } from '../model/object-log';
import { type Device } from '../model/objects';
import { clearSlot } from '../out-of-sync/clear-bits';
import { flushUnsupported } from '../ports';
import { type Answer, invalid, OK, refuse } from './answer';
import { afterAttach, NOT_STORED } from './stored-result';
import { flushDisks } from './suspend-io';

const WRITTEN_SINCE = invalid('the backing device was written to after the bitmap flush');

type OnDisk<Request> = (device: Device, backing: BackingDevice, answer: Answer, request: Request) => void;

const onDisk =
  <Request>(handle: OnDisk<Request>) =>
  (device: Device, request: Request, answer: Answer): void =>
    afterAttach(device, answer, () => {
      const { backing } = device;
      if (backing === undefined || backing.leaving) answer(refuse(ErrorCode.NoDisk));
      else handle(device, backing, answer, request);
    });

/** Stores the bitmap, then the superblock, and flushes the disks so that a snapshot has both. */
function store(device: Device, backing: BackingDevice, answer: Answer, stored: () => void): void {
  backing.superblockWriter.followBitmap();
  backing.markDirty();
  flushDisks(device, {
    onDiskDone: (error) =>
      backing.leaving || (error !== 0 && !flushUnsupported(error)) ? answer(NOT_STORED) : stored(),
  });
}

/** Why a snapshot of this disk would be no base for a backup. */
function unfitDisk({ now, peerDevices }: Device): ControlReply | undefined {
  if (
    peerDevices.some((peer) => isOrBecomesSyncSource(peer.now.repl) || isOrBecomesSyncTarget(peer.now.repl))
  )
    return invalid('a resync is running');
  return now.disk < DiskState.Outdated ? invalid(`the local disk is ${diskStateName(now.disk)}`) : undefined;
}

function writesInFlight({ io, resource, size }: Device): ControlReply | undefined {
  const has = (kinds: number): boolean => io.intervals.find(0, size, kinds) !== undefined;
  if (!resource.now.suspUser || has(IntervalKind.AppWrite))
    return invalid('I/O is not suspended and drained by suspend-io');
  return has(IntervalKind.PeerWrite | IntervalKind.ResyncWrite)
    ? invalid('peer writes are still executing on this node')
    : undefined;
}

export const flushBookmark = onDisk<UseBookmark>((device, backing, answer) => {
  const refusal = writesInFlight(device) ?? unfitDisk(device);
  if (refusal !== undefined) return answer(refusal);
  // cbt-dump takes a block without a bit of day 0 for zeros, and these writes would set theirs only later.
  const unsettled = [...unackedWritesOf(device), ...writesOf(device)];
  for (const slot of unusedSlots(backing.superblock))
    for (const { sector, sectors } of unsettled) backing.bitmap.setRange(slot, sector, sectors);
  backing.changes.beginFlush();
  store(device, backing, answer, () => answer(backing.changes.isFlushed ? OK : WRITTEN_SINCE));
});

const primarysDagtag = ({ resource }: Device): number =>
  resource.isPrimary
    ? resource.dagtag
    : (resource.connections.find(({ now }) => now.peerRole === Role.Primary)?.lastDagtag ?? resource.dagtag);

/** The new bookmark is stored before its slot is emptied: in between, the slot only has more bits than it needs. */
export const startBookmark = onDisk<StartBookmark>((device, backing, answer, { id }) => {
  const { superblock, changes } = backing;
  const refusal = unfitDisk(device);
  if (refusal !== undefined) return answer(refusal);
  if (!device.resource.now.suspUser) return answer(invalid('no cbt-flush since suspend-io'));
  if (!changes.isFlushed)
    return answer(invalid('no cbt-flush since suspend-io, or the backing device was written to after it'));
  const slot = bookmarkInUse(superblock)?.bitmapIndex ?? unusedBitmapIndex(superblock);
  if (slot < 0)
    return answer(
      invalid(
        "no free bitmap slot: tracking needs meta-data with one more than this node has peers ('create-md --max-peers')",
      ),
    );
  superblock.bookmark = {
    id: BigInt(`0x${id}`),
    bitmapUuid: superblock.currentUuid,
    bitmapDagtag: BigInt(primarysDagtag(device)),
    since: BigInt(Math.floor(backing.scheduler.wallClock() / 1000)),
    flags: BookmarkFlag.IN_USE | BookmarkFlag.FLUSHED,
    bitmapIndex: slot,
  };
  store(device, backing, answer, () => {
    if (changes.isFlushed && trackedSlot(superblock) === slot) clearSlot(device, slot);
    resumeActivityLog(device);
    logLine(device, 'info', `changed block tracking started at bookmark ${id} (bitmap slot ${slot})`);
    store(device, backing, answer, () => answer(OK));
  });
});

/** The slot becomes an unused one, which has all changes since day 0. */
export const stopBookmark = onDisk<UseBookmark>((device, backing, answer) => {
  const { superblock } = backing;
  const [slot, unused] = [trackedSlot(superblock), unusedBitmapIndex(superblock)];
  if (slot < 0) return answer(OK);
  if (unused >= 0) mergeSlot(device, unused, slot);
  else setSlot(device, slot);
  superblock.bookmark = NO_BOOKMARK;
  logLine(device, 'info', `changed block tracking stopped, freed bitmap slot ${slot}`);
  store(device, backing, answer, () => answer(OK));
});

export const showBookmark = onDisk<UseBookmark>((_device, { superblock }, answer) => {
  const found = bookmarkInUse(superblock);
  if (found === undefined) return answer(OK);
  const bookmark = {
    id: hex16(found.id),
    since: sinceText(found.since),
    isValid: (found.flags & BookmarkFlag.INVALID) === 0,
    bitmapUuid: hex16(found.bitmapUuid),
    dagtag: Number(found.bitmapDagtag),
  };
  answer({ ...OK, bookmark });
});
