/**
 * A long job gives way to the application. It keeps the disk's queue short. While the application is active, it reads one
 * piece at a time, and rests the longer the more requests there were: a few hardly slow it down.
 */
import { type Scheduler } from '../../engine/ports';

/** Times the duration of the read, for each request of the application since the read before. */
const REST_PER_REQUEST = 4;
/** Times the duration of the read. A client that takes longer to store a piece is waiting for something other than this disk. */
const LONGEST_STORING = 4;
/** Milliseconds. A disk that has stalled once does not stop the job for long. */
const LONGEST_REST = 500;

export interface PaceLimits {
  /** Times the work on a piece: its read, and the time until the job has dealt with it and asks for another. */
  readonly mostRest: number;
  /** Bytes under way at which no further read begins. */
  readonly mostBytes: number;
  /** Bytes a second. */
  readonly rate?: number | undefined;
}

interface Read {
  readonly length: number;
  readonly begin: (ended: () => void) => void;
}

export class Pace {
  private readonly waiting: Read[] = [];
  private bytesUnderWay = 0;
  private isResting = false;
  private restsUntil = 0;
  /** Milliseconds by which the storing of the last piece may lengthen the rest. */
  private mostForStoring = 0;
  private lastEnd = 0;
  private seenRequests: number;
  /** When the bytes so far have taken as long as the rate says. */
  private dueAt = 0;
  /** The application was idle during the last read. */
  isAlone = true;

  /** `requests`: how many the application has made so far. */
  constructor(
    private readonly scheduler: Scheduler,
    private readonly requests: () => number,
    private readonly limits: PaceLimits,
  ) {
    this.seenRequests = requests();
  }

  /** `begin` calls `ended` in a later input. */
  whenDue(length: number, begin: Read['begin']): void {
    this.restLonger(
      Math.min(this.mostForStoring, this.limits.mostRest * (this.scheduler.now() - this.lastEnd)),
    );
    this.mostForStoring = 0;
    this.waiting.push({ length, begin });
    this.goOn();
  }
  onTimer(): void {
    this.isResting = false;
    this.goOn();
  }
  private goOn(): void {
    const now = this.scheduler.now();
    while (!this.isResting && this.bytesUnderWay < (this.isAlone ? this.limits.mostBytes : 1)) {
      const [read] = this.waiting;
      if (read === undefined) return;
      const rest = Math.max(this.restsUntil, this.dueAt) - now;
      this.isResting = rest > 0;
      if (this.isResting) return void this.scheduler.after(rest, this);
      this.waiting.shift();
      this.bytesUnderWay += read.length;
      this.dueAt = now + (1000 * read.length) / (this.limits.rate ?? Infinity);
      read.begin(() => this.ended(read, now));
    }
  }
  private restLonger(rest: number): void {
    const { lastEnd } = this;
    this.restsUntil = Math.min(Math.max(this.restsUntil, lastEnd) + rest, lastEnd + LONGEST_REST);
  }
  private ended({ length }: Read, began: number): void {
    const now = this.scheduler.now();
    // Reads overlap: each counts from the end of the one before.
    const took = now - Math.max(began, this.lastEnd);
    const total = this.requests();
    const requests = Math.abs(total - this.seenRequests);
    const wanted = took * Math.min(this.limits.mostRest * (1 + LONGEST_STORING), REST_PER_REQUEST * requests);
    const rest = Math.min(wanted, took * this.limits.mostRest);
    this.lastEnd = now;
    this.restLonger(rest);
    this.mostForStoring = wanted - rest;
    this.seenRequests = total;
    this.isAlone = requests === 0;
    this.bytesUnderWay -= length;
    this.goOn();
  }
}
