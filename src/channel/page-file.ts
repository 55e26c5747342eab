/**
 * The file in memory that holds the pages of drbd-proxy's buffers, as the proxy and drbdd map it
 * (docs/internals/proxy.md, "Pages lent to drbdd"). It consists of segments: 64 pages, then a word for each of them.
 */
import { discard, makePresent, mapFile, unmap, viewAt } from '../system/shared-memory';

export const PAGE = 2 ** 20;
const PAGES_IN_SEGMENT = 64;
/** The words get 64 KiB, since mappings begin at multiples of the processor's page size. */
const SEGMENT = PAGES_IN_SEGMENT * PAGE + 64 * 1024;
/** In a page's word, beside the number of filled bytes: the proxy waits to be woken. */
const WAKE = 1 << 30;

export class SharedPage {
  readonly bytes: Buffer;
  private readonly address: number;
  private readonly word: Int32Array;

  constructor(
    readonly number: number,
    segment: number,
  ) {
    const index = number % PAGES_IN_SEGMENT;
    this.address = segment + index * PAGE;
    this.bytes = Buffer.from(viewAt(this.address, PAGE));
    this.word = new Int32Array(viewAt(segment + PAGES_IN_SEGMENT * PAGE + 4 * index, 4));
  }

  get filled(): number {
    return Atomics.load(this.word, 0) & ~WAKE;
  }
  /** Returns whether the proxy has to be woken. After `setFilled(PAGE)` drbdd must leave the page alone. */
  setFilled(length: number): boolean {
    return (Atomics.exchange(this.word, 0, length) & WAKE) !== 0;
  }
  /** The next `setFilled` wakes the proxy. Returns what was filled before that. */
  askToBeWoken(): number {
    return Atomics.or(this.word, 0, WAKE) & ~WAKE;
  }
  makePresent(): void {
    makePresent(this.address, PAGE);
  }
  discard(): void {
    discard(this.address, PAGE);
  }
}

/** The size of a file that has the page `number`. */
export const fileSizeFor = (number: number): number => (Math.floor(number / PAGES_IN_SEGMENT) + 1) * SEGMENT;

export class PageFile {
  /** Addresses, by the end of the segment in the file. */
  private readonly segments = new Map<number, number>();

  constructor(readonly fd: number) {}

  page(number: number): SharedPage {
    const end = fileSizeFor(number);
    const segment = this.segments.get(end) ?? mapFile(this.fd, end - SEGMENT, SEGMENT);
    this.segments.set(end, segment);
    return new SharedPage(number, segment);
  }
  /** No page of it may be used afterwards. */
  unmap(): void {
    for (const segment of this.segments.values()) unmap(segment, SEGMENT);
    this.segments.clear();
  }
}
