/** The data stream of a drbdd that writes it into pages of the buffer (docs/internals/proxy.md, "Pages lent to drbdd"). */
import { type SharedPage } from '../../channel/page-file';
import { type LineListener, NEW, type PageLine, WAKE_UP } from '../../channel/page-line';
import { type Message } from '../../system/message-socket';
import { Page, PAGE, pageFile } from '../buffer/pages';

/** Pages that drbdd holds while its bytes are needed at once, and while they can wait. */
const [FEW, MANY] = [4, 24];
/** Of the many, these are left when the proxy is woken. They last for 8 ms at 1 GiB/s. */
const RESERVE = 8;

export interface Borrower {
  /** Bytes that have come by TCP. */
  received(): number;
  /** These bytes are the next ones. Who keeps them has to hold the page. */
  onFilled(page: Page, start: number, end: number): void;
  /** There may be something to collect. */
  onWoken(): void;
}

export class LentPages implements LineListener {
  /** In the order in which drbdd fills them. */
  private readonly pages: Page[] = [];
  /** Bytes of the first page that were collected. */
  private collected = 0;
  /** Bytes that drbdd has sent by TCP, once it has begun to use the pages. */
  private sentBefore: number | undefined;
  private readonly known = new WeakSet<SharedPage>();
  private hasSentFile = false;
  private isWriterGone = false;
  private borrower: Borrower | undefined;

  constructor(
    private readonly line: PageLine,
    borrower: Borrower,
  ) {
    line.listener = this;
    this.borrower = borrower;
  }

  /** Whether the bytes that came by TCP are complete. */
  private get isInUse(): boolean {
    return this.sentBefore !== undefined && this.sentBefore === this.borrower?.received();
  }

  onMessage({ text }: Message): void {
    if (text !== WAKE_UP) this.sentBefore ??= Number(text);
    this.borrower?.onWoken();
  }
  onLineClosed(): void {
    this.isWriterGone = true;
    this.borrower?.onWoken();
    this.releaseIfUnused();
  }
  /** Before the last `collect`: the end of the TCP connection may have overtaken drbdd's word that it uses the pages. */
  catchUp(): void {
    this.line.receive();
  }

  collect(): void {
    if (!this.isInUse) return;
    for (let page = this.pages[0]; page !== undefined; page = this.pages[0]) {
      const filled = Math.min(page.shared.filled, PAGE);
      if (filled <= this.collected) return;
      this.borrower?.onFilled(page, this.collected, filled);
      this.collected = filled;
      if (filled < PAGE) return;
      this.pages.shift()?.release();
      this.collected = 0;
    }
  }

  /** Lends pages for up to `room` bytes. `canWait`: the proxy is woken only when they run short. */
  lend(room: number, canWait: boolean): void {
    if (this.isWriterGone) return;
    const { pages, isInUse } = this;
    const isLazy = canWait && isInUse;
    const wanted = Math.min(isLazy ? MANY : FEW, Math.ceil((room + this.collected) / PAGE));
    if (pages.length <= RESERVE && pages.length < wanted) this.lendMore(wanted - pages.length);
    if (!isInUse) return;
    const lazyIndex = pages.length > RESERVE ? pages.length - RESERVE : pages.length >> 1;
    this.askToBeWokenAt(isLazy ? lazyIndex : 0);
  }
  private askToBeWokenAt(index: number): void {
    const filled = this.pages[index]?.shared.askToBeWoken() ?? 0;
    // drbdd has written there since `collect`, and may write no more.
    if (filled > (index === 0 ? this.collected : 0)) setImmediate(() => this.borrower?.onWoken());
  }
  private lendMore(count: number): void {
    const pages = Array.from({ length: count }, () => new Page());
    const text = pages.map(({ shared }) => this.prepare(shared)).join(' ');
    if (!this.line.send({ text, fd: this.hasSentFile ? undefined : pageFile().fd })) {
      for (const page of pages) page.release();
      return;
    }
    this.pages.push(...pages);
    this.hasSentFile = true;
  }
  /** Returns what the line calls it. Fresh memory is allocated here, where no application waits for it. */
  private prepare(page: SharedPage): string {
    page.setFilled(0);
    if (this.known.has(page)) return String(page.number);
    this.known.add(page);
    page.makePresent();
    return `${NEW}${page.number}`;
  }

  /** The session is over. drbdd may not know that yet, so it keeps its pages until it closes the line. */
  end(): void {
    this.borrower = undefined;
    this.releaseIfUnused();
  }
  private releaseIfUnused(): void {
    if (this.isWriterGone && this.borrower === undefined)
      for (const page of this.pages.splice(0)) page.release();
  }
}
