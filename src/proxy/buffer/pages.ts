/** The memory of all buffers: pages that are used again, so that a stream of data makes no garbage. */
import { noteGarbage } from './garbage';

/** Also the largest block. */
export const PAGE = 2 ** 20;
/** Milliseconds after which pages that nobody needed are given back. Bursts recur, and a fresh page costs more than filling it. */
const UNUSED = 300_000;

/** Bytes that stay valid until `release` is called, once. */
export interface Loan {
  readonly bytes: Buffer;
  release(): void;
}

const spare: Buffer[] = [];
let fewestSpare = 0;
let timer: NodeJS.Timeout | undefined;

function giveBack(): void {
  spare.splice(0, fewestSpare);
  noteGarbage(fewestSpare * PAGE);
  fewestSpare = spare.length;
}

export class Page implements Loan {
  readonly bytes = spare.pop() ?? Buffer.allocUnsafeSlow(PAGE);
  private users = 1;

  constructor() {
    fewestSpare = Math.min(fewestSpare, spare.length);
    timer ??= setInterval(giveBack, UNUSED).unref();
  }
  lend(start: number, end: number): Loan {
    this.users++;
    return { bytes: this.bytes.subarray(start, end), release: () => this.release() };
  }
  release(): void {
    if (--this.users === 0) spare.push(this.bytes);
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
