/** Writing to the local disk: writes, discards and zero-outs of the application and of peers (engine.md 10.11). */
import { type BackingDevice } from '../../disk/backing-device';
import { DiskBatch, type Done } from '../../disk/disk-batch';
import { type WatchedDisk } from '../../disk/disk-watch';
import { type Device } from '../../model/objects';
import { type SectorRange } from '../../sector-range';
import { type WriteOperation } from '../../model/write-request';
import { type DiskWaiter } from '../../ports';
import { isWholeBlocks, partialWritesOf } from './partial-writes';

export interface LocalWrite {
  readonly operation: WriteOperation;
  readonly sector: number;
  readonly sectors: number;
  readonly data: Uint8Array;
  readonly fua: boolean;
  readonly mayUnmap: boolean;
}

/** Discards leave zeros: the disk promises that, or discard-zeroes-if-aligned does for whole granules. */
const trustsDiscards = ({ diskOptions }: Device, disk: WatchedDisk): boolean =>
  disk.discardZeroes || (diskOptions?.discardZeroesIfAligned ?? true);

/** The caller holds a reference on `backing` until the waiter is called. */
export function writeLocally(
  device: Device,
  backing: BackingDevice,
  request: LocalWrite,
  waiter: DiskWaiter,
): void {
  if (isWholeBlocks(request)) return startWriting(device, backing, request, waiter);
  const { operation, sector, sectors, data, fua, mayUnmap } = request;
  const start = (part: SectorRange, onDiskDone: Done): void => {
    const bytes = data.subarray((part.sector - sector) * 512).subarray(0, part.sectors * 512);
    startWriting(device, backing, { ...part, operation, data: bytes, fua, mayUnmap }, { onDiskDone });
  };
  partialWritesOf(backing).add({ sector, sectors, data, start, waiter });
}

function startWriting(device: Device, backing: BackingDevice, request: LocalWrite, done: DiskWaiter): void {
  const waiter = backing.healing(request.sector, request.sectors, done);
  const disk = backing.dataDisk;
  const offset = request.sector * 512;
  const length = request.sectors * 512;
  if (request.operation === 'write') disk.write(offset, request.data, request.fua, waiter);
  else if (request.operation === 'discard') discardLocally(device, backing, offset, length, waiter);
  else disk.zeroOut(offset, length, request.mayUnmap && trustsDiscards(device, disk), waiter);
}

/**
 * Every replica must read the same afterwards: a disk whose discards are not known to leave zeros discards the aligned
 * middle only if the option says that this is good enough, and zeroes the rest.
 */
export function discardLocally(
  device: Device,
  backing: BackingDevice,
  offset: number,
  length: number,
  waiter: DiskWaiter,
): void {
  const disk = backing.dataDisk;
  if (!disk.canDiscard || !trustsDiscards(device, disk)) disk.zeroOut(offset, length, false, waiter);
  else if (disk.discardZeroes) disk.discard(offset, length, waiter);
  else discardAligned(disk, offset, offset + length, waiter);
}

/** From byte `offset` to byte `end`. */
function discardAligned(disk: WatchedDisk, offset: number, end: number, waiter: DiskWaiter): void {
  const { discardGranularity } = disk;
  const first = Math.ceil(offset / discardGranularity) * discardGranularity;
  const last = Math.floor(end / discardGranularity) * discardGranularity;
  if (last <= first) return disk.zeroOut(offset, end - offset, false, waiter);
  const parts = new DiskBatch((error) => waiter.onDiskDone(error));
  disk.discard(first, last - first, parts.add());
  if (offset < first) disk.zeroOut(offset, first - offset, false, parts.add());
  if (last < end) disk.zeroOut(last, end - last, false, parts.add());
  parts.started();
}
