/**
 * The backup gives way to the application. It keeps the disk's queue short. While the application writes, it reads one piece
 * at a time, and rests the longer the more was written: a few writes hardly slow it down.
 */
import { type Scheduler } from '../../engine/ports';

/** Times the duration of the read, for each write since the read before. */
const REST_PER_CHANGE = 4;
/** Times the work on a piece: its read, and the time until the client has stored it and asks for another. */
const MOST_REST = 19;
/** Times the duration of the read. A client that takes longer to store a piece is waiting for something other than this disk. */
const LONGEST_STORING = 4;
/** Milliseconds. A disk that has stalled once does not stop the backup for long. */
const LONGEST_REST = 500;
/** Bytes under way at which no further read begins. */
const MOST_BYTES = 4 << 20;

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
  private seenChanges = 0;
  private isAlone = true;

  /** `changes`: how many the disk has had so far. */
  constructor(
    private readonly scheduler: Scheduler,
    private readonly changes: () => number,
  ) {}

  /** `begin` calls `ended` in a later input. */
  whenDue(length: number, begin: Read['begin']): void {
    this.restLonger(Math.min(this.mostForStoring, MOST_REST * (this.scheduler.now() - this.lastEnd)));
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
    if (this.isResting) return;
    this.isResting = now < this.restsUntil;
    if (this.isResting) return void this.scheduler.after(this.restsUntil - now, this);
    while (this.bytesUnderWay < (this.isAlone ? MOST_BYTES : 1)) {
      const read = this.waiting.shift();
      if (read === undefined) return;
      this.bytesUnderWay += read.length;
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
    const changes = this.changes() - this.seenChanges;
    const wanted = took * Math.min(MOST_REST * (1 + LONGEST_STORING), REST_PER_CHANGE * changes);
    const rest = Math.min(wanted, took * MOST_REST);
    this.lastEnd = now;
    this.restLonger(rest);
    this.mostForStoring = wanted - rest;
    this.seenChanges += changes;
    this.isAlone = changes === 0;
    this.bytesUnderWay -= length;
    this.goOn();
  }
}
