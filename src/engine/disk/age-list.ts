/** A list in the order of age. Its entries hold the links, so that adding and removing one allocates nothing. */
export class AgeList<T extends { older: T | undefined; newer: T | undefined }> {
  oldest: T | undefined;
  private newest: T | undefined;
  count = 0;

  pushNewest(entry: T): void {
    entry.older = this.newest;
    if (this.newest) this.newest.newer = entry;
    else this.oldest = entry;
    this.newest = entry;
    this.count++;
  }
  unlink(entry: T): void {
    if (entry.older) entry.older.newer = entry.newer;
    else this.oldest = entry.newer;
    if (entry.newer) entry.newer.older = entry.older;
    else this.newest = entry.older;
    entry.older = entry.newer = undefined;
    this.count--;
  }
}
