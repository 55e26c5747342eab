import { type Log, type LogLevel } from '../../engine/ports';
import { type Trace } from './trace';

const kept = 500;

/** The last lines that a host logged, over all its lives. */
export class HostLog implements Log {
  private lines: string[] = [];
  /** Lines ever written. */
  count = 0;
  listener: ((line: string) => void) | undefined;

  constructor(
    private readonly hostName: string,
    private readonly trace: Trace,
  ) {}

  write(level: LogLevel, line: string): void {
    this.count++;
    this.listener?.(line);
    this.trace.text(line);
    this.trace.line(() => `${this.hostName} ${level}: ${line}`);
    this.lines.push(line);
    if (this.lines.length > 2 * kept) this.lines = this.lines.slice(-kept);
  }
  get recent(): readonly string[] {
    return this.lines.slice(-kept);
  }
}
