/** One read of the application (engine.md 10.10), or of one peer's copy (data/reads/copies.ts). */
import { type IoWaiter } from '../application-io';
import { type BackingDevice } from '../disk/backing-device';
import { type DiskWaiter, type ErrnoCode, type Task } from '../ports';
import { type Device, type PeerDevice } from './objects';

export class ReadRequest implements DiskWaiter, Task {
  idLow = 0;
  idHigh = 0;
  submittedAt = 0;
  /** Nodes that have refused it, or are asked now. */
  tried = 0;
  localTried = false;
  /** Nodes that have a bad block in it, ours included. */
  badOn = 0;
  /** When nobody was left to ask for the first time, though some disk is said to be UpToDate; 0: not yet. */
  refusedSince = 0;
  backing: BackingDevice | undefined;
  /** Asked just now. */
  peerDevice: PeerDevice | undefined;
  error: ErrnoCode = 0;
  readonly began: number;

  constructor(
    private readonly localDone: (request: ReadRequest, error: ErrnoCode) => void,
    readonly device: Device,
    readonly sector: number,
    readonly sectors: number,
    readonly into: Uint8Array,
    readonly waiter: IoWaiter,
    readonly wanted: 'any-disk' | 'copy' | 'target-copy' | 'digest' | 'next-data' = 'any-disk',
  ) {
    this.began = device.resource.host.ports.scheduler.now();
  }

  onDiskDone(error: ErrnoCode): void {
    const { backing } = this;
    this.localDone(this, error);
    backing?.release();
  }
  /** As a task: answers the application. */
  run(): void {
    this.waiter.onIoDone(this.error);
  }
}
