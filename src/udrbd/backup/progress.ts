/** One line on a terminal that says how far a copy is. */
import { isTerminal } from '../../control/program/terminal';
import { writeOutput } from '../../control/program/write-output';
import { roughSize } from '../sparse-files';

/** Milliseconds. */
const EVERY = 500;

export class Progress {
  private readonly isShown = isTerminal(2);
  private readonly began = performance.now();
  private shownAt = this.began;

  /** `total`: bytes, if they are known. */
  constructor(
    private readonly name: string,
    private readonly total: number | undefined,
  ) {}

  reach(bytes: number): void {
    if (!this.isShown || performance.now() < this.shownAt + EVERY) return;
    this.shownAt = performance.now();
    const part =
      this.total === undefined
        ? ''
        : ` of ${roughSize(this.total)} (${Math.floor((100 * bytes) / this.total)}%)`;
    this.show(`${this.name}: ${roughSize(bytes)}${part}`);
  }
  end(): void {
    if (this.shownAt > this.began) this.show('');
  }
  private show(text: string): void {
    writeOutput(2, Buffer.from(`\x1b[K${text}\r`));
  }
}
