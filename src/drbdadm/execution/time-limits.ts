/** Time limits of back ends (drbdadm.md section 9.2). */

/** A back end that has ended in time is not late because this process could not run: its end is heard first. */
function afterSeconds(seconds: number, onExpired: () => void): NodeJS.Timeout {
  return setTimeout(() => setImmediate(onExpired), seconds * 1000);
}

/** Time limits that begin at the same moment and are equally long: calls that run ahead have them in common. */
class TimeLimit {
  private readonly waiting = new Set<() => void>();
  private handle: NodeJS.Timeout | undefined;

  constructor(private readonly seconds: number) {}

  begin(): void {
    if (this.waiting.size === 0) return;
    this.handle = afterSeconds(this.seconds, () => {
      for (const onExpired of this.waiting) onExpired();
    });
  }

  /** Before it begins. Returns how to wait no longer. */
  await(onExpired: () => void): () => void {
    this.waiting.add(onExpired);
    return () => {
      this.waiting.delete(onExpired);
      if (this.waiting.size === 0) clearTimeout(this.handle);
    };
  }
}

/** Those that have not begun. */
const limits = new WeakMap<Promise<unknown>, Map<number, TimeLimit>>();
const begun = new WeakSet<Promise<unknown>>();

/** The limit that begins when `before` has resolved; undefined if it has. */
function limitAfter(before: Promise<unknown>, seconds: number): TimeLimit | undefined {
  if (begun.has(before)) return undefined;
  let those = limits.get(before);
  if (those === undefined) {
    const made = new Map<number, TimeLimit>();
    limits.set(before, (those = made));
    void before.then(() => {
      begun.add(before);
      for (const limit of made.values()) limit.begin();
    });
  }
  const present = those.get(seconds) ?? new TimeLimit(seconds);
  those.set(seconds, present);
  return present;
}

/** What comes of the work, or 'expired'; no limit if `seconds` is 0. */
export function within<T>(
  work: Promise<T>,
  seconds: number,
  before: Promise<unknown> | undefined,
): Promise<T | 'expired'> {
  if (seconds <= 0) return work;
  return new Promise((resolve, reject) => {
    const later = before === undefined ? undefined : limitAfter(before, seconds);
    const limit = later ?? new TimeLimit(seconds);
    const stop = limit.await(() => resolve('expired'));
    if (later === undefined) limit.begin();
    work.then(
      (result) => {
        stop();
        resolve(result);
      },
      (error: unknown) => {
        stop();
        reject(error instanceof Error ? error : new Error(String(error)));
      },
    );
  });
}

/** Seconds after its time limit in which a program that has ended is still listened to. */
const LAST_WORDS = 0.1;

interface RunningProgram {
  readonly exitCode: number | null;
  readonly signalCode: string | null;
  readonly stdout: { destroy(): void } | null | undefined;
  readonly stderr: { destroy(): void } | null | undefined;
  kill(signal: 'SIGKILL'): boolean;
}

/** Ends a program that is not over within its time limit; 0: none. */
export class Patience {
  ranOut = false;
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly program: RunningProgram,
    seconds: number,
  ) {
    if (seconds > 0) this.timer = afterSeconds(seconds, () => this.onLimit());
  }
  private onLimit(): void {
    const { exitCode, signalCode } = this.program;
    if (exitCode === null && signalCode === null) this.giveUp();
    else this.timer = afterSeconds(LAST_WORDS, () => this.giveUp());
  }
  private giveUp(): void {
    this.ranOut = true;
    this.program.kill('SIGKILL');
    // Somebody whom it has started may hold these for long.
    this.program.stdout?.destroy();
    this.program.stderr?.destroy();
  }
  end(): void {
    clearTimeout(this.timer);
  }
}
