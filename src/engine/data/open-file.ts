/** An open device: the upper edge of the engine (engine.md 8.2, application-io.ts). */
import { type Extent, type IoWaiter, type Opener, type OpenerIdentity } from '../application-io';
import { largestDiscard, largestRequest } from '../facts/device-limits';
import { type LatencyCounter } from '../model/latency-counter';
import { type Device } from '../model/objects';
import { ReadRequest } from '../model/read-request';
import { NO_DATA, type WriteOperation, WriteRequest } from '../model/write-request';
import { Errno, type ErrnoCode, type Task } from '../ports';
import { findExtents } from './reads/find-extents';
import { localReadDone, startRead } from './reads/read-request';
import { startWrite, writeFlow } from './writes/admit-write';
import { AppFlush } from './writes/app-flush';

/** What an opener asks of the device as a whole; device-export.ts. */
export interface OpenFileOwner {
  becomeWriter(file: OpenFile, waiter: IoWaiter): void;
  closed(file: OpenFile): void;
}

export class OpenFile implements Opener {
  writable = false;
  open = true;
  flushFails = false;
  readonly since = this.device.resource.scheduler.wallClock();

  constructor(
    readonly device: Device,
    readonly identity: OpenerIdentity,
    private readonly owner: OpenFileOwner,
  ) {}

  read(offset: number, into: Uint8Array, waiter: IoWaiter): void {
    const { device } = this;
    const io = new AppIo(device, waiter, device.io.latency.read, into.length);
    if (!this.isValid(offset, into.length, true)) return io.fail(Errno.EIO);
    const most = largestRequest(device);
    for (let at = 0; at < into.length; at += most) {
      const part = into.length <= most ? into : into.subarray(at, at + most);
      const sector = (offset + at) / 512;
      inTurn(new ReadRequest(localReadDone, device, sector, part.length / 512, part, io.add()), startRead);
    }
    io.started();
  }
  write(offset: number, from: Uint8Array, fua: boolean, waiter: IoWaiter): void {
    this.change('write', offset, from.length, from, fua, false, waiter);
  }
  discard(offset: number, length: number, waiter: IoWaiter): void {
    this.change('discard', offset, length, NO_DATA, false, true, waiter);
  }
  zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: IoWaiter): void {
    this.change('zero-out', offset, length, NO_DATA, false, mayUnmap, waiter);
  }
  private change(
    operation: WriteOperation,
    offset: number,
    length: number,
    data: Uint8Array,
    fua: boolean,
    mayUnmap: boolean,
    waiter: IoWaiter,
  ): void {
    const { device } = this;
    const io = new AppIo(device, waiter, device.io.latency.write, data.length);
    if (!this.writable) return io.fail(Errno.EROFS);
    if (!this.isValid(offset, length, operation === 'write')) return io.fail(Errno.EIO);
    // A discard leaves partial sectors at its ends untouched.
    const first = operation === 'discard' ? Math.ceil(offset / 512) * 512 : offset;
    const end = operation === 'discard' ? Math.floor((offset + length) / 512) * 512 : offset + length;
    const most = operation === 'write' ? largestRequest(device) : largestDiscard(device);
    for (let at = first; at < end; at += most) {
      const part = data.length <= most ? data : data.subarray(at - offset, at - offset + most);
      const sectors = Math.min(most, end - at) / 512;
      inTurn(
        new WriteRequest(writeFlow, device, operation, at / 512, sectors, io.add(), part, fua, mayUnmap),
        startWrite,
      );
    }
    io.started();
  }

  flush(waiter: IoWaiter): void {
    this.device.resource.scheduler.contain(() => new AppFlush(this.device, this, waiter).start());
  }
  findExtents(
    offset: number,
    length: number,
    most: number,
    done: (extents: readonly Extent[]) => void,
  ): void {
    this.device.resource.scheduler.contain(() =>
      findExtents(this.device, offset, offset + length, most, done),
    );
  }
  becomeWriter(waiter: IoWaiter): void {
    this.device.resource.scheduler.contain(() => this.owner.becomeWriter(this, waiter));
  }
  close(): void {
    if (!this.open) return;
    this.open = false;
    this.device.resource.scheduler.contain(() => this.owner.closed(this));
  }

  private isValid(offset: number, length: number, aligned: boolean): boolean {
    const { options, size } = this.device;
    if (aligned && (offset % options.blockSize !== 0 || length % options.blockSize !== 0)) return false;
    return this.open && offset >= 0 && offset + length <= size * 512;
  }
}

function inTurn<R extends ReadRequest | WriteRequest>(request: R, start: (request: R) => void): void {
  const { device } = request;
  const { options, scheduler } = device.resource;
  if (!device.io.depth.tryEnter(options.maxIoDepth))
    return device.io.depth.wait({ run: () => start(request) });
  try {
    start(request);
  } catch (error) {
    scheduler.onException(error);
  }
}

/** One operation of the application: it completes when all of its requests have. */
class AppIo implements IoWaiter, Task {
  private waitingFor = 1;
  private error: ErrnoCode = 0;
  private readonly began = this.device.resource.time;
  constructor(
    private readonly device: Device,
    private readonly waiter: IoWaiter,
    private readonly latency: LatencyCounter,
    private readonly bytes: number,
  ) {
    device.io.upperPending++;
  }
  add(): this {
    this.waitingFor++;
    return this;
  }
  isObsolete(): boolean {
    return this.waiter.isObsolete?.() === true;
  }
  started(): void {
    if (this.waitingFor === 1) this.fail(0);
    else this.waitingFor--;
  }
  /** Completes the operation with this result, in a task of its own. */
  fail(error: ErrnoCode): void {
    this.error = error;
    this.device.resource.scheduler.soon(this);
  }
  run(): void {
    this.partDone(this.error);
  }
  onIoDone(error: ErrnoCode): void {
    const { io, resource } = this.device;
    io.depth.leave(resource.options.maxIoDepth, resource.scheduler);
    this.partDone(error);
  }
  private partDone(error: ErrnoCode): void {
    if (this.error === 0) this.error = error;
    if (--this.waitingFor > 0) return;
    this.device.io.upperPending--;
    if (this.error === 0) this.latency.add(this.device.resource.time - this.began, this.bytes);
    this.waiter.onIoDone(this.error);
  }
}
