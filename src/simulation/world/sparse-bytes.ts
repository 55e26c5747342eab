const pageSize = 4096;

/**
 * A large sequence of bytes of which little was ever written. What was never written reads as zeros, or as garbage
 * that depends on `garbage` only (a disk is not empty when it is bought).
 */
export class SparseBytes {
  private readonly pages = new Map<number, Uint8Array>();
  /** Pages that are somebody else's bytes too: they are copied before a part of them changes. */
  private readonly shared = new Set<number>();

  constructor(private readonly garbage: number) {}

  private fillBackground(page: Uint8Array, index: number): void {
    let word = Math.imul(this.garbage ^ index, 0x9e3779b1) | 1;
    for (let i = 0; i < pageSize; i += 4) {
      word = Math.imul(word ^ (word >>> 15), 0x2c1b3c6d) + i;
      page[i] = word;
      page[i + 1] = word >>> 8;
      page[i + 2] = word >>> 16;
      page[i + 3] = word >>> 24;
    }
  }
  private pageForWriting(index: number): Uint8Array {
    let page = this.pages.get(index);
    if (page === undefined) {
      page = new Uint8Array(pageSize);
      if (this.garbage !== 0) this.fillBackground(page, index);
      this.pages.set(index, page);
    } else if (this.shared.delete(index)) {
      page = page.slice();
      this.pages.set(index, page);
    }
    return page;
  }

  private forget(index: number): void {
    this.pages.delete(index);
    this.shared.delete(index);
  }

  read(offset: number, into: Uint8Array): void {
    if (this.garbage === 0 && into.length > this.pages.size * pageSize) this.readFew(offset, into);
    else this.readAll(offset, into);
  }
  /** Fewer pages were ever written than are asked for. */
  private readFew(offset: number, into: Uint8Array): void {
    into.fill(0);
    for (const [index, page] of this.pages) {
      const at = index * pageSize - offset;
      if (at <= -pageSize || at >= into.length) continue;
      into.set(page.subarray(Math.max(0, -at), Math.min(pageSize, into.length - at)), Math.max(0, at));
    }
  }
  private readAll(offset: number, into: Uint8Array): void {
    for (let done = 0; done < into.length;) {
      const index = Math.floor((offset + done) / pageSize);
      const inPage = (offset + done) % pageSize;
      const length = Math.min(pageSize - inPage, into.length - done);
      const page = this.pages.get(index) ?? (this.garbage === 0 ? undefined : this.pageForWriting(index));
      if (page !== undefined) into.set(page.subarray(inPage, inPage + length), done);
      else into.fill(0, done, done + length);
      done += length;
    }
  }
  /** Whole pages are not copied: `from` must not change any more. */
  write(offset: number, from: Uint8Array): void {
    for (let done = 0; done < from.length;) {
      const index = Math.floor((offset + done) / pageSize);
      const inPage = (offset + done) % pageSize;
      const length = Math.min(pageSize - inPage, from.length - done);
      const part = length === from.length ? from : from.subarray(done, done + length);
      if (length === pageSize) {
        this.pages.set(index, part);
        this.shared.add(index);
      } else this.pageForWriting(index).set(part, inPage);
      done += length;
    }
  }
  zero(offset: number, length: number): void {
    for (let done = 0; done < length;) {
      const index = Math.floor((offset + done) / pageSize);
      const inPage = (offset + done) % pageSize;
      const part = Math.min(pageSize - inPage, length - done);
      if (part === pageSize && this.garbage === 0) this.forget(index);
      else if (this.garbage !== 0 || this.pages.has(index)) {
        this.pageForWriting(index).fill(0, inPage, inPage + part);
      }
      done += part;
    }
  }
  /** Where the next data or hole begins; Infinity if none does. Garbage is data. */
  seek(offset: number, what: 'data' | 'hole'): number {
    if (this.garbage !== 0) return what === 'data' ? offset : Infinity;
    const first = Math.floor(offset / pageSize);
    let found = what === 'data' ? Infinity : first;
    if (what === 'hole') while (this.pages.has(found)) found++;
    else for (const index of this.pages.keys()) if (index >= first && index < found) found = index;
    return Math.max(offset, found * pageSize);
  }
  /** Bytes at which pages begin that are not what they were at first. */
  writtenPages(): number[] {
    return [...this.pages.keys()].map((index) => index * pageSize);
  }
  /** The range becomes what it is in `other`, a little wider at both ends. */
  copyRange(other: SparseBytes, offset: number, length: number): void {
    const last = Math.floor((offset + length - 1) / pageSize);
    for (let index = Math.floor(offset / pageSize); index <= last; index++) {
      const page = other.pages.get(index);
      if (page !== undefined) this.pageForWriting(index).set(page);
      else this.forget(index);
    }
  }
}
