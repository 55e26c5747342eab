/**
 * The memory of all buffers: pages that are used again, so that a stream of data makes no garbage. They lie in a file
 * in memory, so that any of them can be lent to drbdd. A page is also the largest block.
 */
import fs from 'node:fs';
import { fileSizeFor, PAGE, PageFile, type SharedPage } from '../../channel/page-file';
import { memoryFile } from '../../system/descriptors';
import { noteGarbage } from './garbage';

export { PAGE };
/** Milliseconds after which pages that nobody needed are given back. Bursts recur, and a fresh page costs more than filling it. */
const UNUSED = 300_000;

/** Bytes that stay valid until `release` is called, once. */
export interface Loan {
  readonly bytes: Buffer;
  release(): void;
}

let file: PageFile | undefined;
export const pageFile = (): PageFile => (file ??= new PageFile(memoryFile('')));

/** Numbers of the pages that have no memory: these, and all from `unusedFrom` on. */
const emptied: number[] = [];
let unusedFrom = 0;

/** A page is emptied when the last view of it is garbage, whether or not it was released. */
const views = new FinalizationRegistry((number: number) => {
  pageFile().page(number).discard();
  emptied.push(number);
});

function freshPage(): SharedPage {
  const number = emptied.pop() ?? unusedFrom++;
  fs.ftruncateSync(pageFile().fd, fileSizeFor(unusedFrom - 1));
  const page = pageFile().page(number);
  views.register(page.bytes.buffer, number);
  return page;
}

const spare: SharedPage[] = [];
let fewestSpare = 0;
let timer: NodeJS.Timeout | undefined;

function giveBack(): void {
  spare.splice(0, fewestSpare);
  noteGarbage(fewestSpare * PAGE);
  fewestSpare = spare.length;
}

export class Page implements Loan {
  readonly shared = spare.pop() ?? freshPage();
  readonly bytes = this.shared.bytes;
  private users = 1;

  constructor() {
    fewestSpare = Math.min(fewestSpare, spare.length);
    timer ??= setInterval(giveBack, UNUSED).unref();
  }
  hold(): this {
    this.users++;
    return this;
  }
  lend(start: number, end: number): Loan {
    this.hold();
    return { bytes: this.bytes.subarray(start, end), release: () => this.release() };
  }
  release(): void {
    if (--this.users === 0) spare.push(this.shared);
  }
}

/** `length` bytes of any content. */
export function borrow(length: number): Loan {
  const page = new Page();
  return { bytes: page.bytes.subarray(0, length), release: () => page.release() };
}

/** Takes over `loan`, whose bytes stay valid until both results are released. */
export function split(loan: Loan): readonly [Loan, Loan] {
  let users = 2;
  const part = { bytes: loan.bytes, release: () => void (--users === 0 && loan.release()) };
  return [part, part];
}
