/** The calls of the data path on one opened file, done by io_uring or by threads. None of them waits on the event loop. */
import fs from 'node:fs';
import { type Log } from '../../engine/ports';
import { errorCode, errorMessage } from '../../program/system-error';
import { allocate, RWF_DSYNC, writeDurably } from '../../system/file-calls';
import { RingOperation, type RingRequest } from '../../system/io-ring';
import { type AlignedMemory } from '../../system/memory';
import { type InputQueue } from '../network/input-queue';
import { errnoOf } from '../os-error';
import { DaemonRing } from './daemon-ring';
import { type ThreadShare } from './thread-share';

/** Gets the result of the system call or a negative errno, as an input of the engine's queue. */
export interface CallWaiter {
  onResult(result: number): void;
}

/** `from` and `to` are places in `memory`; `offset` is the place in the file that belongs to `from`. */
export interface DiskCalls {
  read(memory: AlignedMemory, from: number, to: number, offset: number, waiter: CallWaiter): void;
  write(
    memory: AlignedMemory,
    from: number,
    to: number,
    offset: number,
    fua: boolean,
    waiter: CallWaiter,
  ): void;
  flush(waiter: CallWaiter): void;
  allocate(mode: number, offset: number, length: number, waiter: CallWaiter): void;
}

export class ThreadCalls implements DiskCalls {
  constructor(
    private readonly fd: number,
    private readonly threads: ThreadShare,
    private readonly queue: InputQueue,
  ) {}

  read({ bytes }: AlignedMemory, from: number, to: number, offset: number, waiter: CallWaiter): void {
    this.threads.run((done) => fs.read(this.fd, bytes, from, to - from, offset, this.callback(done, waiter)));
  }
  write(
    { bytes }: AlignedMemory,
    from: number,
    to: number,
    offset: number,
    fua: boolean,
    waiter: CallWaiter,
  ): void {
    if (fua) this.call(() => writeDurably(this.fd, bytes.subarray(from, to), offset), waiter);
    else
      this.threads.run((done) =>
        fs.write(this.fd, bytes, from, to - from, offset, this.callback(done, waiter)),
      );
  }
  flush(waiter: CallWaiter): void {
    this.threads.run((done) => fs.fdatasync(this.fd, this.callback(done, waiter)));
  }
  allocate(mode: number, offset: number, length: number, waiter: CallWaiter): void {
    this.call(() => allocate(this.fd, mode, offset, length), waiter);
  }
  /** Any other call on the file. */
  call(call: () => Promise<number>, waiter: CallWaiter): void {
    void this.threads.call(call).then(
      (result) => this.tell(waiter, result),
      (error) => {
        if (errorCode(error) === '') throw error;
        this.tell(waiter, -errnoOf(error));
      },
    );
  }

  private callback(done: () => void, waiter: CallWaiter): (error: Error | null, count?: number) => void {
    return (error, count = 0) => {
      done();
      this.tell(waiter, error === null ? count : -errnoOf(error));
    };
  }
  private tell(waiter: CallWaiter, result: number): void {
    this.queue.later(() => waiter.onResult(result));
  }
}

/** Undefined, and a line in the log, where io_uring cannot be used. */
export function ringForDisks(queue: InputQueue, log: Log | undefined): DaemonRing | undefined {
  try {
    return DaemonRing.of(queue);
  } catch (error) {
    log?.write(
      'info',
      `io_uring is not available (${errorCode(error) || errorMessage(error)}): disks are served by threads`,
    );
    return undefined;
  }
}

const FSYNC_DATASYNC = 1;
const [EINTR, EAGAIN] = [4, 11];

class RingCall implements RingRequest {
  readonly command = undefined;

  constructor(
    private readonly ring: DaemonRing,
    readonly fd: number,
    public onWorker: boolean,
    readonly operation: number,
    readonly offset: number,
    readonly address: number,
    readonly length: number,
    readonly flags: number,
    private readonly waiter: CallWaiter,
  ) {}
  onResult(result: number): void {
    if (result !== -EINTR && (result !== -EAGAIN || this.onWorker)) return this.waiter.onResult(result);
    this.onWorker = true;
    this.ring.add(this);
  }
}

export class RingCalls implements DiskCalls {
  /**
   * `onWorker`: for files. A file system may wait for its journal, its extent tree or the end of a freeze while a
   * request is submitted; the block layer hands a request that would wait to a worker by itself.
   */
  constructor(
    private readonly fd: number,
    private readonly ring: DaemonRing,
    private readonly onWorker: boolean,
  ) {}

  read({ address }: AlignedMemory, from: number, to: number, offset: number, waiter: CallWaiter): void {
    this.add(RingOperation.read, offset, address + from, to - from, 0, waiter);
  }
  write(
    { address }: AlignedMemory,
    from: number,
    to: number,
    offset: number,
    fua: boolean,
    waiter: CallWaiter,
  ): void {
    this.add(RingOperation.write, offset, address + from, to - from, fua ? RWF_DSYNC : 0, waiter);
  }
  flush(waiter: CallWaiter): void {
    this.add(RingOperation.fsync, 0, 0, 0, FSYNC_DATASYNC, waiter);
  }
  allocate(mode: number, offset: number, length: number, waiter: CallWaiter): void {
    this.add(RingOperation.fallocate, offset, length, mode, 0, waiter);
  }
  private add(
    operation: number,
    offset: number,
    address: number,
    length: number,
    flags: number,
    waiter: CallWaiter,
  ): void {
    const { ring, fd, onWorker } = this;
    ring.add(new RingCall(ring, fd, onWorker, operation, offset, address, length, flags, waiter));
  }
}
