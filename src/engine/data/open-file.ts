/** An open device: the upper edge of the engine (engine.md 8.2, application-io.ts). */
import { type Extent, type IoWaiter, type Opener, type OpenerIdentity } from '../application-io';
import { largestDiscard, largestRequest } from '../facts/device-limits';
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
  readonly since: number;

  constructor(
    readonly device: Device,
    readonly identity: OpenerIdentity,
    private readonly owner: OpenFileOwner,
  ) {
    this.since = device.resource.host.ports.scheduler.wallClock();
  }

  read(offset: number, into: Uint8Array, waiter: IoWaiter): void {
    const io = this.begin(offset, into.length, waiter, true);
    if (io === undefined) return;
    const { device } = this;
    const most = largestRequest(device);
    for (let at = 0; at < into.length; at += most) {
      const part = into.length <= most ? into : into.subarray(at, at + most);
      inTurn(
        new ReadRequest(localReadDone, device, (offset + at) / 512, part.length / 512, part, io.add()),
        startRead,
      );
    }
    io.started();
  }
  write(offset: number, from: Uint8Array, fua: boolean, waiter: IoWaiter): void {
    const io = this.beginWrite(offset, from.length, waiter, true);
    if (io === undefined) return;
    const most = largestRequest(this.device);
    for (let at = 0; at < from.length; at += most) {
      const data = from.length <= most ? from : from.subarray(at, at + most);
      this.submit('write', offset + at, data.length, io, data, fua, false);
    }
    io.started();
  }
  discard(offset: number, length: number, waiter: IoWaiter): void {
    this.withoutData('discard', offset, length, true, waiter);
  }
  zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: IoWaiter): void {
    this.withoutData('zero-out', offset, length, mayUnmap, waiter);
  }
  private withoutData(
    operation: WriteOperation,
    offset: number,
    length: number,
    mayUnmap: boolean,
    waiter: IoWaiter,
  ): void {
    const io = this.beginWrite(offset, length, waiter, false);
    if (io === undefined) return;
    // Sizes are whole sectors; what does not fill one at the ends stays as it is for a discard.
    const first = operation === 'discard' ? Math.ceil(offset / 512) * 512 : offset;
    const end = operation === 'discard' ? Math.floor((offset + length) / 512) * 512 : offset + length;
    const most = largestDiscard(this.device);
    for (let at = first; at < end; at += most)
      this.submit(operation, at, Math.min(most, end - at), io, NO_DATA, false, mayUnmap);
    io.started();
  }
  private submit(
    operation: WriteOperation,
    offset: number,
    length: number,
    io: AppIo,
    data: Uint8Array,
    fua: boolean,
    mayUnmap: boolean,
  ): void {
    const sector = offset / 512;
    inTurn(
      new WriteRequest(
        writeFlow,
        this.device,
        operation,
        sector,
        length / 512,
        io.add(),
        data,
        fua,
        mayUnmap,
      ),
      startWrite,
    );
  }

  flush(waiter: IoWaiter): void {
    new AppFlush(this.device, this, waiter).start();
  }
  findExtents(
    offset: number,
    length: number,
    most: number,
    done: (extents: readonly Extent[]) => void,
  ): void {
    findExtents(this.device, offset, offset + length, most, done);
  }
  becomeWriter(waiter: IoWaiter): void {
    this.owner.becomeWriter(this, waiter);
  }
  close(): void {
    if (!this.open) return;
    this.open = false;
    this.owner.closed(this);
  }

  private begin(offset: number, length: number, waiter: IoWaiter, aligned: boolean): AppIo | undefined {
    const { device } = this;
    const block = device.options.blockSize;
    const io = new AppIo(device, waiter);
    const bad = aligned && (offset % block !== 0 || length % block !== 0);
    if (bad || offset < 0 || offset + length > device.size * 512 || !this.open) {
      io.fail(Errno.EIO);
      return undefined;
    }
    return io;
  }
  private beginWrite(offset: number, length: number, waiter: IoWaiter, aligned: boolean): AppIo | undefined {
    if (this.writable) return this.begin(offset, length, waiter, aligned);
    new AppIo(this.device, waiter).fail(Errno.EROFS);
    return undefined;
  }
}

function inTurn<Request extends { readonly device: Device }>(
  request: Request,
  start: (request: Request) => void,
): void {
  const { device } = request;
  if (device.io.depth.tryEnter(device.resource.options.maxIoDepth)) start(request);
  else device.io.depth.wait({ run: () => start(request) });
}

/** One operation of the application: it completes when all of its requests have. */
class AppIo implements IoWaiter, Task {
  private waitingFor = 1;
  private error: ErrnoCode = 0;
  constructor(
    private readonly device: Device,
    private readonly waiter: IoWaiter,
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
    this.device.resource.host.ports.scheduler.soon(this);
  }
  run(): void {
    this.waitingFor = 1;
    this.partDone(this.error);
  }
  onIoDone(error: ErrnoCode): void {
    const { io, resource } = this.device;
    io.depth.leave(resource.options.maxIoDepth, resource.host.ports.scheduler);
    this.partDone(error);
  }
  private partDone(error: ErrnoCode): void {
    if (this.error === 0) this.error = error;
    if (--this.waitingFor > 0) return;
    this.device.io.upperPending--;
    this.waiter.onIoDone(this.error);
  }
}
