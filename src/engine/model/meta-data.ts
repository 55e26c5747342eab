/** The meta-data of a device: superblock and bitmap. Without a disk nothing happens, and every `done` comes as a task. */
import { unusedSlots } from '../../metadata/slot-owners';
import { type PeerSlot09, type Superblock09 } from '../../metadata/superblock-09';
import { type ErrnoCode } from '../ports';
import { type Device, type PeerDevice } from './objects';
import { DiskState } from '../../contract/states';
import { sameUuid } from './lineage';

export function superblockOf(device: Device): Superblock09 {
  const superblock = device.backing?.superblock;
  if (superblock === undefined) throw new Error(`drbd${device.minor} has no meta-data`);
  return superblock;
}

export function slotOf(superblock: Superblock09, nodeId: number): PeerSlot09 {
  const slot = superblock.peers[nodeId];
  if (slot === undefined) throw new Error(`no node ${nodeId} in the meta-data`);
  return slot;
}

/** The superblock in memory was changed. It reaches the disk at the next `syncMetadata`, at the latest after 5 s. */
export function markDirty({ backing }: Device): void {
  backing?.markDirty();
}

/** `done` is called when the present superblock, and then the vote that follows from it, are on stable storage. */
export function syncMetadata(device: Device, done?: (error: ErrnoCode) => void): void {
  const { backing, resource } = device;
  const withVote = (error: ErrnoCode): void => {
    resource.host.actions.storeVote(device);
    if (done) device.vote.whenStored(() => done(error));
  };
  if (backing) backing.syncSuperblock(withVote);
  else if (done) resource.soon(() => withVote(0));
}

/** Writes all dirty pages. */
export function writeBitmap({ backing, resource }: Device, done?: (error: ErrnoCode) => void): void {
  if (backing) backing.bitmapWriter.writeDirty(done);
  else if (done) resource.soon(() => done(0));
}

export const slotBits = ({ backing }: Device, slot: number): number =>
  slot >= 0 ? (backing?.bitmap.count(slot) ?? 0) : 0;

export const outOfSyncBits = ({ device, bitmapSlot }: PeerDevice): number => slotBits(device, bitmapSlot);

export const hasBitsIn = ({ device, bitmapSlot }: PeerDevice, sector: number, sectors: number): boolean =>
  device.backing?.bitmap.anyInRange(bitmapSlot, sector, sectors) === true;

/** A resync has cleared bits, so the slot may lack blocks that have changed since its bitmap UUID. */
export const isPartialSlot = ({ backing }: Device, slot: number): boolean =>
  backing?.bitmap.isPartial(slot) ?? true;

export function setAllSlots({ backing }: Device): void {
  backing?.bitmap.setEverything();
}

/** The slot then covers an older UUID, so the next superblock waits for these bits. */
export function setSlot({ backing }: Device, slot: number): void {
  backing?.superblockWriter.followBitmap();
  backing?.bitmap.setAll(slot);
}

/** As `setSlot`, for the bits of slot `from`. Those of `to` stay. */
export function mergeSlot({ backing }: Device, from: number, to: number): void {
  backing?.superblockWriter.followBitmap();
  backing?.bitmap.mergeSlot(from, to);
}

/** The lowest bitmap slot that neither a node nor the bookmark uses; -1 = there is none. */
export const unusedBitmapIndex = (superblock: Superblock09): number => unusedSlots(superblock)[0] ?? -1;

/**
 * A node that restarts alone decides by its meta-data whether it has quorum. So stale grounds for quorum are overwritten at once, without
 * waiting for the next lazy write.
 */
export function persistForQuorum(device: Device): void {
  if (device.resource.usesQuorum) syncMetadata(device);
}

/** Our disk's current UUID is not on stable storage yet. The disk may fail or hang, so no peer is told of it. */
export const hasUnstoredUuid = ({ backing, now }: Device): boolean =>
  backing !== undefined &&
  now.disk >= DiskState.Negotiating &&
  !sameUuid(backing.superblockWriter.durable.currentUuid, backing.superblock.currentUuid);

/** During a resync, dirty bitmap pages are written after a delay (engine.md 11.2). */
const LAZY_MILLISECONDS = 2000;

export function writeBitmapLazily(device: Device): void {
  const { io, resource } = device;
  io.lazyBitmapTimer ??= resource.after(LAZY_MILLISECONDS, () => {
    io.lazyBitmapTimer = undefined;
    // The superblock flushes the pages. Nothing else may on an idle device, and a lost cache would bring back all their bits.
    device.backing?.writeAll(() => undefined);
  });
}
export function cancelLazyWrite({ io }: Device): void {
  io.lazyBitmapTimer?.cancel();
  io.lazyBitmapTimer = undefined;
}
