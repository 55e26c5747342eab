/** The writes that were sent to one peer and are not durable there yet, in the order of sending, with their totals. */
import { Fifo } from './request-lists';
import { type WriteRequest } from './write-request';
export class SentWrites {
  private readonly writes = new Fifo<WriteRequest>();
  /** Epoch of the writes sent since the last barrier, and their number. */
  openEpoch = -1;
  openEpochWrites = 0;
  /** Sectors: of all data, and of the writes whose acknowledgement is awaited. */
  unconfirmedSectors = 0;
  unackedSectors = 0;

  first(): WriteRequest | undefined {
    return this.writes.first();
  }
  all(): WriteRequest[] {
    return this.writes.all();
  }
  get length(): number {
    return this.writes.length;
  }

  add(request: WriteRequest, awaitsAck: boolean): void {
    this.writes.push(request);
    this.openEpoch = request.epoch;
    this.openEpochWrites++;
    this.unconfirmedSectors += request.payloadSectors;
    if (awaitsAck) this.unackedSectors += request.sectors;
  }
  noteAcked({ sectors }: WriteRequest): void {
    this.unackedSectors -= sectors;
  }
  /** The epoch's barrier is sent, or the connection is lost. */
  closeEpoch(): void {
    this.openEpochWrites = 0;
  }
  isOpen(epoch: number): boolean {
    return this.openEpochWrites > 0 && this.openEpoch === epoch;
  }
  /** The oldest write is durable on the peer. */
  confirm(request: WriteRequest): void {
    if (this.writes.shift() !== request) throw new Error('a write was confirmed out of order');
    this.unconfirmedSectors -= request.payloadSectors;
    if (this.isOpen(request.epoch)) this.openEpochWrites--;
  }
  /** Removes and returns all writes, to be given up or resent. */
  takeAll(): WriteRequest[] {
    const all = this.all();
    this.writes.clear();
    this.unconfirmedSectors = this.unackedSectors = 0;
    return all;
  }
}
