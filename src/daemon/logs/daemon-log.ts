/**
 * The daemon's log: a file in the run directory, standard error when that is somewhere else, and a ring of the last lines
 * of every level that is written out when the daemon ends by an error of its own.
 */
import path from 'node:path';
import { type LoggedEvent } from '../../contract/logged-events';
import { journalOf, type Journal } from '../../host-files/journal';
import { type Log, type LogLevel } from '../../engine/ports';
import { KernelLog } from './kernel-log';
import { LogFile, type LogTarget, standardError } from './log-targets';

const RING_LINES = 400;
/** Lines of one level that may come at once, and how many a second in the long run; errors always pass. */
const BURST = 2000;
const PER_SECOND = 200;

/** Nothing in a log is a command for the terminal that shows it. */
const CONTROL = /(?![\t\n])\p{Cc}/gu;
const escaped = (character: string): string => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`;

export interface LogSettings {
  readonly file: string;
  /** Also to standard error, unless that is the file already. */
  readonly toStandardError: boolean;
  /** Debug lines too. */
  readonly verbose: boolean;
  /** A kernel log such as /dev/kmsg, or a FIFO in its place, that gets every line of level info and above. */
  readonly kernelLog?: string | undefined;
  readonly clock?: () => number;
}

export class DaemonLog implements Log {
  private readonly ring: string[] = [];
  private readonly targets: readonly LogTarget[];
  private readonly allowances = new Map<LogLevel, { readonly lines: number; readonly at: number }>();
  private suppressed = 0;
  private readonly clock: () => number;
  private readonly kernelLog: KernelLog | undefined;
  private readonly journal: Journal;

  constructor(private readonly settings: LogSettings) {
    this.clock = settings.clock ?? Date.now;
    this.kernelLog = settings.kernelLog === undefined ? undefined : new KernelLog(settings.kernelLog);
    this.journal = journalOf(path.dirname(settings.file));
    const file = new LogFile(settings.file);
    this.targets = settings.toStandardError && !file.isStandardError ? [file, standardError()] : [file];
  }

  write(level: LogLevel, said: string, event?: LoggedEvent): void {
    const line = said.replace(CONTROL, escaped);
    this.journal.addLine(level, line, event);
    const text = `${new Date(this.clock()).toISOString()} ${level}: ${line.replaceAll('\n', '\n  ')}\n`;
    if (this.ring.push(text) > RING_LINES) this.ring.shift();
    if (level === 'debug' && !this.settings.verbose) return;
    if (level !== 'alert' && level !== 'error' && !this.mayWrite(level)) {
      this.suppressed++;
      return;
    }
    if (this.suppressed > 0) {
      this.put(`${this.suppressed} lines suppressed\n`);
      this.suppressed = 0;
    }
    this.put(text);
    this.kernelLog?.write(level, line);
  }
  /** The last lines of all levels, oldest first. */
  recent(): readonly string[] {
    return this.ring;
  }
  /** Resolves when the lines so far are written, or a write has taken `patience` milliseconds. Undefined: that is so already. */
  written(patience?: number): Promise<unknown> | undefined {
    const pending = this.targets.flatMap((target) => target.written(patience) ?? []);
    return pending.length === 0 ? undefined : Promise.all(pending);
  }
  /** For a process that ends now. */
  writeRest(): void {
    for (const target of this.targets) target.writeRest();
  }

  private mayWrite(level: LogLevel): boolean {
    const now = performance.now();
    const before = this.allowances.get(level) ?? { lines: BURST, at: now };
    const lines = Math.min(BURST, before.lines + ((now - before.at) / 1000) * PER_SECOND);
    this.allowances.set(level, { lines: lines < 1 ? lines : lines - 1, at: now });
    return lines >= 1;
  }
  private put(text: string): void {
    for (const target of this.targets) target.add(text);
  }
}
