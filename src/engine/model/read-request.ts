/** One read of the application (engine.md 10.10), or of one peer's copy (data/reads/copies.ts). */
import { type IoWaiter } from '../application-io';
import { type BackingDevice } from '../disk/backing-device';
import { type DiskWaiter, type ErrnoCode, type Task } from '../ports';
import { type Device, type PeerDevice } from './objects';

export class ReadRequest implements DiskWaiter, Task {
  idLow = 0;
  idHigh = 0;
  submittedAt = 0;
  /** Nodes (bits) that have refused the read, or are being asked. */
  tried = 0;
  localTried = false;
  /** Nodes (bits) that have a bad block in the range, ours included. */
  badOn = 0;
  /** When the read first ran out of nodes to ask although some disk counts as UpToDate; 0: not yet. */
  refusedSince = 0;
  backing: BackingDevice | undefined;
  /** The peer that is being asked. */
  peerDevice: PeerDevice | undefined;
  error: ErrnoCode = 0;
  readonly began = this.device.resource.time;

  constructor(
    private readonly localDone: (request: ReadRequest, error: ErrnoCode) => void,
    readonly device: Device,
    readonly sector: number,
    readonly sectors: number,
    readonly into: Uint8Array,
    readonly waiter: IoWaiter,
    readonly wanted: 'any-disk' | 'copy' | 'target-copy' | 'scrub' | 'digest' | 'next-data' = 'any-disk',
  ) {}

  onDiskDone(error: ErrnoCode): void {
    const { backing } = this;
    this.localDone(this, error);
    backing?.release();
  }
  /** Runs as a task, and reports the result to the application. */
  run(): void {
    this.waiter.onIoDone(this.error);
  }
}
