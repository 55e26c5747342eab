/**
 * Tells a bad block from a disk that was gone for a moment. Both fail a read, but the second may have lost its cache, and would still
 * accept the next flush.
 */
import { type Disk, Errno, type ErrnoCode, flushFailed, type Scheduler } from '../ports';

/** Milliseconds for which a bad range explains further errors: its repair may overtake the second read. */
const STAYS_KNOWN = 10_000;
const MOST_KNOWN = 1024;

export class FailedReads {
  private known: { readonly offset: number; readonly end: number; until: number }[] = [];

  constructor(
    private readonly disk: Disk,
    private readonly scheduler: Scheduler,
    private readonly isAbandoned: () => boolean,
  ) {}

  /** The range is bad if the disk reports a medium or checksum error, or if it completes a flush and then fails the read again. */
  examine(offset: number, into: Uint8Array, error: ErrnoCode, done: (isBadRange: boolean) => void): void {
    const end = offset + into.length;
    if (error === Errno.ENODATA || error === Errno.EILSEQ || this.renewIfKnown(offset, end))
      return done(true);
    const onRead = (again: ErrnoCode): void => {
      if (again !== 0) this.known.push({ offset, end, until: this.scheduler.now() + STAYS_KNOWN });
      done(again !== 0);
    };
    const onFlushed = (result: ErrnoCode): void => {
      if (flushFailed(result) || this.isAbandoned()) done(false);
      else this.disk.read(offset, into, { onDiskDone: onRead });
    };
    this.disk.flush({ onDiskDone: onFlushed });
  }

  private renewIfKnown(offset: number, end: number): boolean {
    const now = this.scheduler.now();
    this.known = this.known.filter(({ until }) => until > now).slice(-MOST_KNOWN);
    const range = this.known.find((bad) => bad.offset < end && offset < bad.end);
    if (range) range.until = now + STAYS_KNOWN;
    return range !== undefined;
  }
}
