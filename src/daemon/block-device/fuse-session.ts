/**
 * One regular file served by FUSE: mounted over an empty file, so that a loop device can sit on it. Requests that move
 * data go to `TransferServer`; the rest is answered here.
 */
import fs from 'node:fs';
import path from 'node:path';
import { Errno } from '../../engine/ports';
import { type Slab } from '../network/receive-memory';
import { type Transfer, type TransferKind, type TransferServer } from './front-end';
import { FuseChannel, openFuse } from './fuse-channel';
import {
  attributesChanged,
  attributesReply,
  decodeRequest,
  emptyRequest,
  FallocateMode,
  type FuseRequest,
  initReply,
  offersResend,
  Opcode,
  openReply,
  replyHeader,
  resendNotice,
  statfsReply,
  type Unique,
  uniqueOf,
  writeReply,
} from './fuse-codec';
import { TakenBytes } from './taken-bytes';
import { giveBack, pooledCopy, pooledMemory } from '../../engine/disk/buffer-pool';
import { detachMount } from '../../system/mounts';

const ENOSYS = 38;
/** Requests in flight at which no further one is read; the kernel gives 64 and those of synchronous readers. */
const MAX_IN_FLIGHT = 128;

export interface SessionEvents {
  /** The kernel has ended the connection without having been asked by us; whoever uses the file gets errors. */
  onEnded(): void;
  /** Somebody who had the file open has closed it. */
  onClosed(): void;
}

export class FuseSession {
  private readonly request = emptyRequest();
  private readonly channel: FuseChannel;
  private inFlight = 0;
  private readonly taken = new TakenBytes(() => this.pauseOrResume());
  private hasTooMany = false;
  private held = false;
  /** Whether the kernel has FUSE_NOTIFY_RESEND (Linux 6.9). */
  canResend = false;
  private unmounting = false;
  private isProbed = false;

  private constructor(
    readonly fd: number,
    readonly file: string,
    private readonly server: TransferServer,
    private readonly events: SessionEvents,
    private readonly largest?: number,
  ) {
    this.channel = new FuseChannel(fd, {
      onRequest: (slab, from, length) => this.onRequest(slab, from, length),
      together: (action) => server.together(action),
      onEnd: () => {
        if (!this.unmounting) events.onEnded();
      },
    });
  }

  /** Mounts over `file`, which is made if need be. Rejects with what mount(2) says. */
  static async mount(
    file: string,
    server: TransferServer,
    events: SessionEvents,
    largest: number,
  ): Promise<FuseSession> {
    fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
    fs.closeSync(fs.openSync(file, 'a', 0o600));
    const fd = await openFuse('udrbd', file, 'rootmode=100600', largest);
    return new FuseSession(fd, file, server, events, largest);
  }

  /** Serves what another daemon has mounted. Requests that it had read and not answered come again. */
  static adopt(fd: number, file: string, server: TransferServer, events: SessionEvents): FuseSession {
    const session = new FuseSession(fd, file, server, events);
    session.canResend = session.channel.writeOne(resendNotice());
    return session;
  }
  /** While it is held, requests stay in the kernel. */
  hold(held: boolean): void {
    this.held = held;
    this.pauseOrResume();
  }
  private pauseOrResume(): void {
    if (this.held || this.hasTooMany || this.taken.isFull) this.channel.pause();
    else this.channel.resume();
  }
  giveUp(): number {
    return this.channel.giveUp();
  }

  private onRequest(slab: Slab, from: number, length: number): void {
    const { request } = this;
    const { bytes } = slab;
    if (!decodeRequest(bytes, request, from, length)) {
      if (length >= 16) this.answer(uniqueOf(bytes, from), Errno.EINVAL);
      return;
    }
    const { size, discardGranularity } = this.server;
    switch (request.opcode) {
      case Opcode.READ:
      case Opcode.WRITE:
      case Opcode.FSYNC:
      case Opcode.FALLOCATE:
        this.begin(request, slab);
        break;
      case Opcode.INIT: {
        const reply = initReply(request, bytes.subarray(from, from + length), this.largest);
        this.canResend = offersResend(bytes.subarray(from, from + length));
        if (reply === undefined) this.answer(request, Errno.EIO);
        else this.channel.write([reply]);
        break;
      }
      case Opcode.GETATTR:
      case Opcode.SETATTR:
        this.channel.write([attributesReply(request, size)]);
        break;
      case Opcode.OPEN:
        this.channel.write([openReply(request)]);
        break;
      case Opcode.STATFS:
        if (discardGranularity === 0 && this.isProbed) this.answer(request, ENOSYS);
        else this.channel.write([statfsReply(request, size, discardGranularity || 4096)]);
        break;
      case Opcode.RELEASE:
        this.answer(request, 0);
        this.events.onClosed();
        break;
      case Opcode.ACCESS:
      case Opcode.DESTROY:
        this.answer(request, 0);
        break;
      case Opcode.FORGET:
      case Opcode.BATCH_FORGET:
      case Opcode.INTERRUPT:
        break;
      default:
        this.answer(request, ENOSYS);
        break;
    }
  }
  answer(unique: Unique, error: number): void {
    this.channel.writeOne(replyHeader(unique, error, 0));
  }
  answerRead(unique: Unique, data: Uint8Array): void {
    this.channel.write([replyHeader(unique, 0, data.length), data]);
  }
  answerWrite(unique: Unique, length: number): void {
    this.channel.writeOne(writeReply(unique, length));
  }

  private begin(request: FuseRequest, slab: Slab): void {
    const { length } = request;
    const kind = kindOf(request);
    if (kind === undefined) {
      this.answer(request, Errno.EOPNOTSUPP);
      return;
    }
    let { data } = request;
    let wanted = length;
    if (kind === 'read') {
      // A read through the page cache may go beyond the end.
      wanted = Math.max(0, Math.min(length, this.server.size - request.offset));
      if (wanted === 0) {
        this.answerRead(request, Buffer.alloc(0));
        return;
      }
      data = pooledMemory(wanted);
    }
    if (++this.inFlight >= MAX_IN_FLIGHT) this.hasTooMany = true;
    if (kind === 'read' || kind === 'write') this.taken.add(wanted);
    if (this.hasTooMany || this.taken.isFull) this.channel.pause();
    const kept = kind === 'write' && !this.channel.isCrowded ? slab : undefined;
    if (kept !== undefined) kept.users++;
    else if (kind === 'write' && data !== undefined) data = pooledCopy(data);
    this.server.transferNow(new FuseTransfer(this, request, kind, wanted, data, kept));
  }
  finished({ kind, length, data }: Transfer, kept: Slab | undefined): void {
    this.inFlight--;
    if (kept !== undefined) this.channel.release(kept);
    // A peer's stream has sent or copied the data by the end of this event-loop iteration.
    else if (kind === 'write' && data !== undefined) setImmediate(giveBack, data);
    if (kind === 'read' || kind === 'write') this.taken.remove(length);
    if (!this.hasTooMany || this.inFlight >= MAX_IN_FLIGHT / 2) return;
    this.hasTooMany = false;
    this.pauseOrResume();
  }

  /**
   * While `setUp` gives a loop device its limits. That takes the block size of statfs(2) for the granularity of discards, and offers
   * none if the call fails; at other times df(1) would complain of that.
   */
  async probed<T>(setUp: () => Promise<T>): Promise<T> {
    this.isProbed = true;
    try {
      return await setUp();
    } finally {
      this.isProbed = false;
    }
  }
  /** The kernel asks for the file's size again at the next stat(2). */
  announceSize(): void {
    this.channel.write([attributesChanged()]);
  }
  /** Whoever still uses the file gets errors. */
  async unmount(): Promise<void> {
    this.unmounting = true;
    // The supervisor holds the descriptor, too.
    await detachMount(this.file, { abort: true });
    fs.rmSync(this.file, { force: true });
  }
  /** Breaks the connection: whoever still uses the file gets errors. */
  close(): void {
    this.channel.close();
  }
}

function kindOf({ opcode, mode }: FuseRequest): TransferKind | undefined {
  switch (opcode) {
    case Opcode.READ:
      return 'read';
    case Opcode.WRITE:
      return 'write';
    case Opcode.FSYNC:
      return 'flush';
    default: {
      // Without KEEP_SIZE the file would grow; plain allocation has no meaning here.
      if ((mode & FallocateMode.KEEP_SIZE) === 0) return undefined;
      if ((mode & FallocateMode.PUNCH_HOLE) !== 0) return 'punch';
      return (mode & FallocateMode.ZERO_RANGE) === 0 ? undefined : 'zero';
    }
  }
}

class FuseTransfer implements Transfer, Unique {
  readonly uniqueLow: number;
  readonly uniqueHigh: number;
  readonly offset: number;

  /** `kept`: what holds the data of a write, unless they were copied. */
  constructor(
    private readonly session: FuseSession,
    { uniqueLow, uniqueHigh, offset }: FuseRequest,
    readonly kind: TransferKind,
    readonly length: number,
    readonly data: Uint8Array | undefined,
    private readonly kept: Slab | undefined,
  ) {
    this.uniqueLow = uniqueLow;
    this.uniqueHigh = uniqueHigh;
    this.offset = offset;
  }
  answer(error: number): void {
    const { session, data } = this;
    if (this.kind === 'read' && data !== undefined) {
      if (error !== 0) session.answer(this, error);
      else {
        session.answerRead(this, data);
        giveBack(data);
      }
    } else if (this.kind === 'write' && error === 0) session.answerWrite(this, this.length);
    else session.answer(this, error);
    session.finished(this, this.kept);
  }
}
