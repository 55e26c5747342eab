/**
 * One write, discard or zero-out of the application on its way to the local disk and to the peers (engine.md 10).
 * An attempt that fails is followed by a new request.
 */
import { type IoWaiter } from '../application-io';
import { type BitRange } from '../bitmap/device-bitmap';
import { type ExtentWaiter } from '../disk/activity-log';
import { type BackingDevice } from '../disk/backing-device';
import { pooledCopy } from '../disk/buffer-pool';
import { type DiskWaiter, type ErrnoCode, type Task } from '../ports';
import { type Interval, IntervalKind } from './interval-set';
import { type Device } from './objects';
import { WriteAtPeers } from './write-at-peers';

export type WriteOperation = 'write' | 'discard' | 'zero-out';
export const NO_DATA = new Uint8Array(0);

/**
 * `restarts`: the write is postponed whatever its outcome, since a peer that should get it never will (retained-writes.ts).
 * `postponed`: this attempt is over, and the next begins when it has left the transfer log.
 */
type WriteStage = 'open' | 'restarts' | 'postponed' | 'completed';

export interface WriteFlow {
  extentsActive(request: WriteRequest, error: ErrnoCode): void;
  localDone(request: WriteRequest, error: ErrnoCode): void;
}

export class WriteRequest extends WriteAtPeers implements Interval, DiskWaiter, ExtentWaiter, Task {
  intervalKind: IntervalKind = IntervalKind.AppWriteWaiting;
  serial = 0;
  stage: WriteStage = 'open';

  /** Position in the stream of writes after this one, sectors. */
  dagtag = 0;
  epoch = 0;
  /** Block id on the wire: slot number and serial number. */
  idLow = 0;
  idHigh = 0;
  submittedAt = 0;

  /** Blocks that a resync has since copied to peers that were not sent the write. */
  resynced: ResyncedBlocks[] | undefined;

  /** The disk in whose activity log the write holds extents until it is retired. */
  backing: BackingDevice | undefined;
  onOwnDisk: 'no' | 'pending' | 'written' = 'no';

  error: ErrnoCode = 0;
  /** `data` is retained for a peer that may return without it (retained-data.ts). */
  keeps = false;
  /** The write has completed before, and is being resent. */
  repeats = false;

  // the transfer log
  next: WriteRequest | undefined;

  constructor(
    readonly flow: WriteFlow,
    readonly device: Device,
    readonly operation: WriteOperation,
    readonly sector: number,
    readonly sectors: number,
    readonly waiter: IoWaiter,
    public data: Uint8Array,
    readonly fua: boolean,
    readonly mayUnmap: boolean,
  ) {
    super();
  }

  get completed(): boolean {
    return this.stage === 'completed' || this.stage === 'postponed';
  }
  get localPending(): boolean {
    return this.onOwnDisk === 'pending';
  }
  get localOk(): boolean {
    return this.onOwnDisk === 'written';
  }
  noteOwnDisk(state: WriteRequest['onOwnDisk']): void {
    this.onOwnDisk = state;
  }
  enter(stage: Exclude<WriteStage, 'open'>): void {
    if (this.completed) throw new Error(`a write that is ${this.stage} cannot enter the stage '${stage}'`);
    this.stage = stage;
  }
  /** Copies the data, so that the application may reuse its buffer. */
  copyData(): void {
    if (this.data.length > 0) this.data = pooledCopy(this.data);
  }
  dropData(): void {
    this.data = NO_DATA;
  }

  get bytes(): number {
    return this.sectors * 512;
  }
  /** The sectors of data that the write puts on the network. */
  get payloadSectors(): number {
    return this.operation === 'write' ? this.sectors : 0;
  }
  onExtentsActive(error: ErrnoCode): void {
    this.flow.extentsActive(this, error);
  }
  onDiskDone(error: ErrnoCode): void {
    this.flow.localDone(this, error);
  }
  /** A new request that takes over the data and the waiter, while this one may stay in the transfer log. */
  successor(waiter = this.waiter): WriteRequest {
    const { flow, device, operation, sector, sectors, data, fua, mayUnmap } = this;
    this.dropData();
    return new WriteRequest(flow, device, operation, sector, sectors, waiter, data, fua, mayUnmap);
  }
  /** Runs as a task, and reports the result to the application. */
  run(): void {
    // Releases the data: the request may stay in the transfer log for as long as a slow link takes.
    if (!this.keeps) this.dropData();
    this.waiter.onIoDone(this.error);
  }
}

/** Bits of a slot. */
export interface ResyncedBlocks extends BitRange {
  readonly slot: number;
}
