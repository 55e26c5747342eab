/** Bytes in the order of their arrival. An empty queue holds no page. */
import { borrow, type Loan, Page, PAGE } from './pages';

export class ByteQueue {
  private readonly pages: Page[] = [];
  /** Of the first byte, in the first page. */
  private start = 0;
  length = 0;

  push(bytes: Buffer): void {
    for (let done = 0; done < bytes.length;) {
      const end = (this.start + this.length) % PAGE;
      if (end === 0) this.pages.push(new Page());
      const copied = bytes.copy(this.page(-1).bytes, end, done);
      done += copied;
      this.length += copied;
    }
  }

  /** Whether `take` could give no more at once, whatever else is pushed. */
  get hasFullPage(): boolean {
    return this.start + this.length >= PAGE;
  }

  /** Removes up to `most` bytes of the first page, without a copy. */
  take(most: number): Loan {
    const count = Math.min(most, this.length, PAGE - this.start);
    const loan = this.page(0).lend(this.start, this.start + count);
    this.start += count;
    this.length -= count;
    if (this.start === PAGE || this.length === 0) {
      this.pages.shift()?.release();
      this.start = 0;
    }
    return loan;
  }

  /** Removes exactly `count` bytes, a page at most. */
  takeWhole(count: number): Loan {
    if (this.start + count <= PAGE) return this.take(count);
    const whole = borrow(count);
    for (let done = 0; done < count;) {
      const part = this.take(count - done);
      done += part.bytes.copy(whole.bytes, done);
      part.release();
    }
    return whole;
  }

  clear(): void {
    for (const page of this.pages.splice(0)) page.release();
    this.start = this.length = 0;
  }

  private page(index: number): Page {
    const page = this.pages.at(index);
    if (page === undefined) throw new Error('the queue is empty');
    return page;
  }
}
