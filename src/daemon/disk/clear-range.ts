/**
 * Discards and zeroing go down as what they are, in any size. Where the disk refuses, that one range is zeroed by
 * writing: it has to read the same on every replica.
 */
import { Errno, type ErrnoCode } from '../../engine/ports';
import { AllocateMode, discardBlocks } from '../../system/file-calls';
import { type CallWaiter } from './disk-calls';
import { type OpenedDisk } from './opened-disk';

/** After `zero` and `unmap` the range reads as zeros; `unmap` and `discard` give its space back. */
export type RangeKind = 'discard' | 'unmap' | 'zero';

export interface ClearingDisk extends OpenedDisk {
  /** The disk takes only ranges that begin and end at multiples of this. */
  readonly alignment: number;
  allocate(mode: number, offset: number, length: number, waiter: CallWaiter): void;
}
type Done = (error: ErrnoCode) => void;

/** Zeros are written in pieces of this size. */
const PIECE = 1024 * 1024;
let zeros: Uint8Array | undefined;

/** `done` is called within a later input. */
export function clearRange(
  disk: ClearingDisk,
  kind: RangeKind,
  offset: number,
  length: number,
  done: Done,
): void {
  const { thinPool, canDiscard, discardGranularity } = disk.file.geometry;
  // A thin volume cannot be told to zero, and writing zeros would fill its pool. Only a zeroing pool keeps the zeros.
  const byDiscard = kind === 'unmap' && thinPool === 'zeroing' && canDiscard;
  const unit = byDiscard ? discardGranularity : disk.alignment;
  const end = offset + length;
  const first = Math.ceil(offset / unit) * unit;
  const last = Math.floor(end / unit) * unit;
  if (last <= first) return writeZeros(disk, offset, end, done);
  const rest: Done = (error) => (error !== 0 ? done(error) : writeZeros(disk, last, end, done));
  clearAligned(disk, byDiscard ? 'discard' : kind, first, last, (error) =>
    error !== 0 ? done(error) : writeZeros(disk, offset, first, rest),
  );
}

function clearAligned(disk: ClearingDisk, kind: RangeKind, offset: number, end: number, done: Done): void {
  const { fd, geometry, threads, errors } = disk.file;
  const waiter: CallWaiter = {
    onResult: (result) => {
      // Zeroing in place would mean writing zeros on tmpfs and ZFS. Should the space be gone by now, a write waits for room.
      if (result === 0 && geometry.isReserved === true && kind !== 'zero' && !disk.isAbandoned)
        return disk.allocate(AllocateMode.reserve, offset, end - offset, { onResult: () => done(0) });
      if (result === 0) return done(0);
      if (disk.isAbandoned) return done(Errno.EIO);
      // A disk that cannot zero by itself is ordinary; one that offers discards and refuses them is not.
      if (kind === 'discard' || result !== -Errno.EOPNOTSUPP)
        errors?.zeroedInstead(disk.path, kind, offset, -result);
      if (kind === 'zero') writeZeros(disk, offset, end, done);
      else clearAligned(disk, 'zero', offset, end, done);
    },
  };
  if (kind === 'discard' && geometry.kind === 'block-device')
    threads.call(() => discardBlocks(fd, offset, end - offset), waiter);
  else
    disk.allocate(
      kind === 'zero' ? AllocateMode.zeroRange : AllocateMode.punchHole,
      offset,
      end - offset,
      waiter,
    );
}

function writeZeros(disk: ClearingDisk, offset: number, end: number, done: Done): void {
  if (offset === end) return done(0);
  if (disk.isAbandoned) return done(Errno.EIO);
  zeros ??= new Uint8Array(PIECE);
  const length = Math.min(end - offset, PIECE);
  disk.write(offset, zeros.subarray(0, length), false, {
    onDiskDone: (error) => (error !== 0 ? done(error) : writeZeros(disk, offset + length, end, done)),
  });
}
