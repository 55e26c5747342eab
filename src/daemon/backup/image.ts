/** A volume as it was at the moment of the backup, as a read-only device for the NBD server. */
import { READ_BITMAP } from '../../channel/backup-line';
import {
  type ExportedDevice,
  type Extent,
  type IoWaiter,
  type Opener,
  type OpenerIdentity,
  type OpenWaiter,
} from '../../engine/application-io';
import { Errno, type ErrnoCode } from '../../engine/ports';
import { type InputQueue } from '../network/input-queue';
import { type BitmapExtent, type BitmapSource } from '../nbd/negotiation';
import { type BlockSet } from './block-set';
import { type CopyBeforeWrite } from './copy-before-write';
import { Pace } from '../jobs/pace';

/** Holes begin and end at multiples of this, which every block size divides. */
const BLOCK = 4096;
/** Bytes that one answer about holes covers at most: the bitmap is searched in one go. */
const LONGEST_LOOK = 16 * 1024 ** 3;

export const BACKUP_PACE = { mostRest: 19, mostBytes: 4 << 20 };

type Naming = Pick<ExportedDevice, 'minor' | 'resourceName' | 'volume'>;

export class Image implements ExportedDevice, Opener, BitmapSource {
  readonly minor: number;
  readonly resourceName: string;
  readonly volume: number;
  readonly writable = false;
  /** By the name of their context. */
  readonly bitmaps = new Map<string, BlockSet>();
  private readonly pace: Pace;

  constructor(
    { minor, resourceName, volume }: Naming,
    private readonly copier: CopyBeforeWrite,
    private readonly queue: InputQueue,
  ) {
    this.minor = minor;
    this.resourceName = resourceName;
    this.volume = volume;
    this.pace = new Pace(queue, () => copier.changes, BACKUP_PACE);
  }

  get size(): number {
    return this.copier.old.size;
  }
  get blockSize(): number {
    const { blockSize } = this.copier.disk;
    return this.size % blockSize === 0 ? blockSize : 512;
  }
  open(_identity: OpenerIdentity, _write: boolean, _nonBlocking: boolean, waiter: OpenWaiter): void {
    this.queue.later(() => waiter.onOpened(this));
  }
  close(): void {}

  private isKept(offset: number): boolean {
    return this.copier.isReady && offset >= this.copier.old.passed;
  }

  /** A chunk that is not saved when the disk has answered has not been changed; the others are replaced afterwards. */
  read(offset: number, into: Uint8Array, waiter: IoWaiter): void {
    const { disk, old, fail } = this.copier;
    const answer = (isRead: boolean): void =>
      this.queue.later(() => waiter.onIoDone(isRead && this.isKept(offset) ? 0 : Errno.EIO));
    this.bitmaps.get(READ_BITMAP)?.add(offset, into.length);
    this.pace.whenDue(into.length, (ended) => {
      if (!this.isKept(offset)) {
        this.queue.later(ended);
        return answer(false);
      }
      disk.readForBackup(offset, into, (error) => {
        ended();
        if (error === 0) return void old.putBack(offset, into).then(answer);
        fail(`the disk cannot be read at byte ${offset} (errno ${error})`);
        answer(false);
      });
    });
  }

  /** A hole of the disk is one of the image unless its chunk has been saved. What is not known to be a hole is data. */
  findExtents(
    offset: number,
    length: number,
    most: number,
    done: (extents: readonly Extent[]) => void,
  ): void {
    const { disk, old } = this.copier;
    const end = offset + Math.min(length, LONGEST_LOOK);
    const extents: Extent[] = [];
    const unknown = (): void => this.queue.later(() => done([{ length: end - offset, isHole: false }]));
    const measure = (at: number, isHole: boolean): void =>
      disk.seekForBackup(at, isHole ? 'data' : 'hole', (found) => {
        if (!this.isKept(offset)) return unknown();
        const next = isHole
          ? old.find(true, at, Math.max(at, Math.min(end, found - (found % BLOCK))))
          : old.find(false, Math.min(end, Math.ceil(Math.max(found, at + 1) / BLOCK) * BLOCK), end);
        const joined = extents.at(-1)?.isHole === isHole ? (extents.pop()?.length ?? 0) : 0;
        if (isHole) this.countAsRead(at, next);
        if (joined + next > at) extents.push({ length: joined + next - at, isHole });
        if (next === end || extents.length === most) done(extents);
        else measure(next, !isHole);
      });
    if (this.isKept(offset)) measure(offset, true);
    else unknown();
  }

  findBits(context: string, offset: number, length: number, most: number): readonly BitmapExtent[] {
    const blocks = this.bitmaps.get(context);
    const end = offset + Math.min(length, LONGEST_LOOK);
    if (blocks === undefined) return [{ length: end - offset, isSet: true }];
    const extents: BitmapExtent[] = [];
    for (let at = offset, isSet = false; at < end && extents.length < most; isSet = !isSet) {
      const next = blocks.find(!isSet, at, end);
      if (next > at) extents.push({ length: next - at, isSet });
      if (!isSet && context !== READ_BITMAP) this.countAsRead(at, next);
      at = next;
    }
    return extents;
  }
  /** A client that was told of a hole, or of no change, need not read there. */
  private countAsRead(from: number, to: number): void {
    this.bitmaps.get(READ_BITMAP)?.add(from, to - from);
  }

  flush(waiter: IoWaiter): void {
    this.answer(waiter, 0);
  }
  becomeWriter(waiter: IoWaiter): void {
    this.answer(waiter, Errno.EROFS);
  }
  write(_offset: number, _from: Uint8Array, _fua: boolean, waiter: IoWaiter): void {
    this.answer(waiter, Errno.EROFS);
  }
  discard(_offset: number, _length: number, waiter: IoWaiter): void {
    this.answer(waiter, Errno.EROFS);
  }
  zeroOut(_offset: number, _length: number, _mayUnmap: boolean, waiter: IoWaiter): void {
    this.answer(waiter, Errno.EROFS);
  }
  private answer(waiter: IoWaiter, error: ErrnoCode): void {
    this.queue.later(() => waiter.onIoDone(error));
  }
}
