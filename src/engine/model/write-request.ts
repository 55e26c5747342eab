/**
 * One write, discard or zero-out of the application on its way to the local disk and to the peers (engine.md 10).
 * What is true of a peer is a bit `1 << node id` in a mask: a request is one object, whatever the number of peers.
 */
import { type IoWaiter } from '../application-io';
import { type BitRange } from '../bitmap/device-bitmap';
import { type ExtentWaiter } from '../disk/activity-log';
import { type BackingDevice } from '../disk/backing-device';
import { type DiskWaiter, type ErrnoCode, type Task } from '../ports';
import { type Interval, IntervalKind } from './interval-set';
import { type Device } from './objects';

export type WriteOperation = 'write' | 'discard' | 'zero-out';
const NO_DATA = new Uint8Array(0);

/** Where a request stands. */
export const WriteStage = {
  /** Not yet let in: blocked, or never started. */
  Waiting: 0,
  /** Waits for an overlapping interval. */
  Conflict: 1,
  /** Waits for the activity log. */
  Extents: 2,
  /** In the transfer log, on its way. */
  Submitted: 3,
} as const;
export type WriteStage = (typeof WriteStage)[keyof typeof WriteStage];

/** What happens to requests: admit-write.ts. */
export interface WriteFlow {
  extentsActive(request: WriteRequest, error: ErrnoCode): void;
  localDone(request: WriteRequest, error: ErrnoCode): void;
  /** The disk is given up; its completion will not concern the request any more. */
}

export class WriteRequest implements Interval, DiskWaiter, ExtentWaiter, Task {
  intervalKind: IntervalKind = IntervalKind.AppWrite;
  serial = 0;
  stage: WriteStage = WriteStage.Waiting;
  data: Uint8Array = NO_DATA;
  fua = false;
  mayUnmap = false;

  /** Position in the stream of writes after this one, sectors. */
  dagtag = 0;
  epoch = 0;
  /** Block id on the wire: slot number and serial number. */
  idLow = 0;
  idHigh = 0;
  submittedAt = 0;

  // peers, by node id
  /** Was sent the write (or is to be sent it again after a reconnect). */
  sentMask = 0;
  /** The completion waits for it. */
  pendingMask = 0;
  /** Its barrier ack is not in. */
  barrierMask = 0;
  /** Has the write. */
  okMask = 0;
  /** Sent to a disk that is not UpToDate: what it acknowledges nobody can read there. */
  partialMask = 0;
  /**
   * Peers that had it, and were lost while I/O was suspended and the write was retained for others: they may have got
   * older blocks from these.
   */
  leftMask = 0;
  /** Has the write, and both sides may clear their bits. */
  inSyncMask = 0;
  /** What a resync has brought since to peers that were not sent the write. */
  resynced: ResyncedBlocks[] | undefined;

  backing: BackingDevice | undefined;
  holdsExtents = false;
  localPending = false;
  localOk = false;
  /** It has completed for the application. */
  completed = false;
  /** Given up to be started afresh when the suspension ends. */
  postponed = false;
  /** To be postponed whatever its outcome: a peer that was to get it never will (retained-writes.ts). */
  restarts = false;
  error: ErrnoCode = 0;
  /** `data` is retained for a peer that may return without it (retained-data.ts). */
  keeps = false;
  /** It has completed before, and is being resent. */
  repeats = false;

  // the transfer log
  inLog = false;
  next: WriteRequest | undefined;

  constructor(
    readonly flow: WriteFlow,
    readonly device: Device,
    readonly operation: WriteOperation,
    readonly sector: number,
    readonly sectors: number,
    readonly waiter: IoWaiter,
  ) {}

  get bytes(): number {
    return this.sectors * 512;
  }
  /** What it puts on the network. */
  get payloadSectors(): number {
    return this.operation === 'write' ? this.sectors : 0;
  }
  onExtentsActive(error: ErrnoCode): void {
    this.flow.extentsActive(this, error);
  }
  onDiskDone(error: ErrnoCode): void {
    this.flow.localDone(this, error);
  }
  /** A new request that takes over the data and the answer, while this one may stay in the transfer log. */
  successor(waiter = this.waiter): WriteRequest {
    const next = this.copy(waiter);
    this.data = NO_DATA;
    return next;
  }
  copy(waiter = this.waiter): WriteRequest {
    const next = new WriteRequest(this.flow, this.device, this.operation, this.sector, this.sectors, waiter);
    next.data = this.data;
    next.fua = this.fua;
    next.mayUnmap = this.mayUnmap;
    return next;
  }
  /** As a task: answers the application. */
  run(): void {
    // It may stay in the transfer log for as long as a slow link takes.
    if (!this.keeps) this.data = NO_DATA;
    this.waiter.onIoDone(this.error);
  }
}

/** Bits of a slot. */
export interface ResyncedBlocks extends BitRange {
  readonly slot: number;
}
