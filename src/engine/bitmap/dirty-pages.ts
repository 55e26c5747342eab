/** Which pages of a bitmap differ from those on disk, and how. */

/** Why a page is dirty: bits were set in it; bits were cleared in it. */
export const PAGE_SET = 1;
export const PAGE_CLEARED = 2;

/** Pages that are counted together, so that a search steps over clean ones. */
const GROUP = 1024;

export class DirtyPages {
  private readonly changes = new Uint8Array(this.pages);
  private readonly inGroup = new Uint16Array(Math.ceil(this.pages / GROUP));
  /** The number of dirty pages. */
  count = 0;

  constructor(readonly pages: number) {}

  mark(page: number, kind: number): void {
    const old = this.changesOf(page);
    if (old === 0) this.add(page, 1);
    this.changes[page] = old | kind;
  }
  markEverything(): void {
    this.changes.fill(PAGE_SET | PAGE_CLEARED);
    this.count = this.pages;
    this.inGroup.fill(GROUP);
    if (this.pages % GROUP > 0) this.inGroup[this.inGroup.length - 1] = this.pages % GROUP;
  }
  cleanEverything(): void {
    if (this.count === 0) return;
    this.changes.fill(0);
    this.inGroup.fill(0);
    this.count = 0;
  }
  /** PAGE_SET | PAGE_CLEARED, 0 for a clean page. */
  changesOf(page: number): number {
    return this.changes[page] ?? 0;
  }
  clean(page: number): void {
    if (this.changes[page] !== 0) this.add(page, -1);
    this.changes[page] = 0;
  }
  /** The first dirty page at or after `from`, -1 if there is none. */
  next(from: number): number {
    for (let page = from; page < this.pages;) {
      if (this.inGroup[Math.floor(page / GROUP)] === 0) page = (Math.floor(page / GROUP) + 1) * GROUP;
      else if (this.changes[page] !== 0) return page;
      else page++;
    }
    return -1;
  }
  /** Up to `most` dirty pages from `from` on. */
  list(from: number, most: number): number[] {
    const pages: number[] = [];
    for (let page = this.next(from); page >= 0 && pages.length < most; page = this.next(page + 1))
      pages.push(page);
    return pages;
  }

  private add(page: number, pages: number): void {
    const group = Math.floor(page / GROUP);
    this.count += pages;
    this.inGroup[group] = (this.inGroup[group] ?? 0) + pages;
  }
}
