/** One line on a terminal that says how far a copy or a scrub is. */
import { durationText } from '../diagnosis/quantities';
import { isTerminal } from '../program/terminal';
import { writeOutput } from '../program/write-output';
import { roughSize } from '../diagnosis/quantities';

/** Milliseconds. */
const EVERY = 400;
/** Characters. */
const BAR = 20;

export class Progress {
  private readonly isShown = isTerminal(2);
  private readonly began = performance.now();
  private shownAt = this.began;

  /** `total`: bytes, if they are known; `before`: those that were done when it began. */
  constructor(
    private readonly name: string,
    private readonly total: number | undefined,
    private readonly before = 0,
  ) {}

  reach(bytes: number): void {
    const { name, total, before, began } = this;
    if (!this.isShown || performance.now() < this.shownAt + EVERY) return;
    this.shownAt = performance.now();
    if (total === undefined) return this.show(`${name}: ${roughSize(bytes)}`);
    const share = Math.min(1, bytes / total);
    const bar = '#'.repeat(Math.floor(BAR * share)).padEnd(BAR, '.');
    const left = (((total - bytes) / (bytes - before)) * (this.shownAt - began)) / 1000;
    const time = Number.isFinite(left) ? `, ${durationText(left)} to go` : '';
    this.show(
      `${name}: [${bar}] ${roughSize(bytes)} of ${roughSize(total)} (${Math.floor(100 * share)}%)${time}`,
    );
  }
  end(): void {
    if (this.shownAt > this.began) this.show('');
  }
  private show(text: string): void {
    writeOutput(2, Buffer.from(`\x1b[K${text}\r`));
  }
}
