/**
 * Tells when a write is about to be followed by a flush, as when a database commits. Such a write is made durable at once: that
 * takes one call instead of two, and the flush finds nothing to do. A wrong guess only makes one write slower.
 */

/** Flushes in a row that each followed a single write. */
const CONVINCING = 4;

export class CommitPattern {
  private writes = 0;
  private inARow = 0;

  /** For each write without FUA: whether a flush is expected next. */
  onWrite(): boolean {
    return ++this.writes === 1 && this.inARow >= CONVINCING;
  }
  onFlush(): void {
    if (this.writes > 0) this.inARow = this.writes === 1 ? this.inARow + 1 : 0;
    this.writes = 0;
  }
}
