/** The proxy's log: standard error, which is the journal or a file in the run directory. */
import fs from 'node:fs';

export const LEVELS = ['error', 'warning', 'info', 'debug'] as const;
export type Level = (typeof LEVELS)[number];

/** Milliseconds in which a complaint is not repeated, and how many different ones are logged in that time. */
const [QUIET, MOST_COMPLAINTS] = [60_000, 20];

let threshold: Level = 'info';
export function setLogLevel(level: Level): void {
  threshold = level;
}

export function log(level: Level, text: string): void {
  if (LEVELS.indexOf(level) > LEVELS.indexOf(threshold)) return;
  try {
    fs.writeSync(2, `${new Date().toISOString()} ${level}: ${text.replace(/\p{Cc}+/gu, ' ')}\n`);
  } catch {
    // Nobody listens.
  }
}

/** The log of one connection. Retries and port scans must not fill the disk. */
export class ConnectionLog {
  private readonly recent = new Set<string>();
  private since = performance.now();

  constructor(private readonly name: string) {}

  write(level: Level, text: string): void {
    log(level, `${this.name}: ${text}`);
  }
  complain(text: string): void {
    if (performance.now() - this.since > QUIET) this.forget();
    const isNew = !this.recent.has(text) && this.recent.size < MOST_COMPLAINTS;
    if (isNew) this.recent.add(text);
    this.write(isNew ? 'warning' : 'debug', text);
  }
  forget(): void {
    this.recent.clear();
    this.since = performance.now();
  }
}
