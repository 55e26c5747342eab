/** Bytes in the order of their arrival. An empty queue holds no page. */
import { borrow, type Loan, Page, PAGE } from './pages';

interface Part {
  readonly page: Page;
  /** Whether the queue may write behind `end`. */
  readonly isOwn: boolean;
  start: number;
  end: number;
}

export class ByteQueue {
  private readonly parts: Part[] = [];
  length = 0;

  push(bytes: Buffer): void {
    for (let done = 0; done < bytes.length;) {
      let last = this.parts.at(-1);
      if (last === undefined || last.end === PAGE || !last.isOwn)
        this.parts.push((last = { page: new Page(), isOwn: true, start: 0, end: 0 }));
      const copied = bytes.copy(last.page.bytes, last.end, done);
      done += copied;
      last.end += copied;
      this.length += copied;
    }
  }
  /** Appends bytes that lie in a page already, without a copy. */
  adopt(page: Page, start: number, end: number): void {
    const last = this.parts.at(-1);
    if (last?.page === page && last.end === start) last.end = end;
    else this.parts.push({ page: page.hold(), isOwn: false, start, end });
    this.length += end - start;
  }

  /** Whether `take` could give no more at once, whatever else is pushed. */
  get hasFullPage(): boolean {
    return this.parts.length > 1 || this.parts[0]?.end === PAGE;
  }

  /** Removes up to `most` bytes of the first page, without a copy. */
  take(most: number): Loan {
    const { first } = this;
    const count = Math.min(most, first.end - first.start);
    const loan = first.page.lend(first.start, first.start + count);
    first.start += count;
    this.length -= count;
    if (first.start === first.end) this.parts.shift()?.page.release();
    return loan;
  }

  /** Removes exactly `count` bytes, a page at most. */
  takeWhole(count: number): Loan {
    if (this.first.start + count <= this.first.end) return this.take(count);
    const whole = borrow(count);
    for (let done = 0; done < count;) {
      const part = this.take(count - done);
      done += part.bytes.copy(whole.bytes, done);
      part.release();
    }
    return whole;
  }

  clear(): void {
    for (const { page } of this.parts.splice(0)) page.release();
    this.length = 0;
  }

  private get first(): Part {
    const [first] = this.parts;
    if (first === undefined) throw new Error('the queue is empty');
    return first;
  }
}
