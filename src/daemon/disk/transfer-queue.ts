/** The reads and writes of one disk start in their order, as far as its depth and its memory allow. */
import { type Transfer } from './transfer';

/** Under way at a time. A disk that hangs keeps no more memory than this. */
const MOST_TRANSFERS = 128;
const MOST_BYTES = 8 * 1024 * 1024;

export class TransferQueue {
  private first: Transfer | undefined;
  private last: Transfer | undefined;
  private running = 0;
  private runningBytes = 0;
  private runningPartial = 0;
  private pauses = 0;
  /** The running writes, on a disk that can have partial ones. */
  private readonly writes: Set<Transfer> | undefined;

  constructor(alignment: number) {
    this.writes = alignment > 512 ? new Set() : undefined;
  }

  add(transfer: Transfer): void {
    if (this.last === undefined) this.first = transfer;
    else this.last.next = transfer;
    this.last = transfer;
    this.startWaiting();
  }
  ended(transfer: Transfer): void {
    this.running--;
    this.runningBytes -= transfer.length;
    if (this.writes?.delete(transfer) && transfer.isPartialWrite) this.runningPartial--;
    this.startWaiting();
  }
  /** Nothing starts until the returned function is called. */
  pause(): () => void {
    this.pauses++;
    return () => {
      this.pauses--;
      this.startWaiting();
    };
  }
  /** Takes out all that have not started. */
  takeWaiting(): Transfer[] {
    const waiting: Transfer[] = [];
    for (let transfer = this.first; transfer !== undefined; transfer = transfer.next) waiting.push(transfer);
    this.first = this.last = undefined;
    return waiting;
  }

  private startWaiting(): void {
    for (let next = this.first; next !== undefined && this.mayStart(next); next = this.first) {
      this.first = next.next;
      if (this.first === undefined) this.last = undefined;
      next.next = undefined;
      this.running++;
      this.runningBytes += next.length;
      if (next.kind === 'write' && this.writes?.add(next) && next.isPartialWrite) this.runningPartial++;
      next.begin();
    }
  }
  private mayStart(transfer: Transfer): boolean {
    if (this.pauses > 0 || this.running >= MOST_TRANSFERS || this.runningBytes >= MOST_BYTES) return false;
    if (transfer.kind === 'read' || (this.runningPartial === 0 && !transfer.isPartialWrite)) return true;
    // A partial write puts back what it has read beside its own sectors: no other write may change those meanwhile.
    for (const other of this.writes ?? [])
      if (other.start < transfer.end && transfer.start < other.end) return false;
    return true;
  }
}
