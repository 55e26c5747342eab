/** An NBD client that has many requests under way, and receives data where they are wanted. */
import net from 'node:net';
import * as nbd from '../channel/nbd-exchanges';
import { SetupError } from '../command/setup-error';
import { NoVerdict } from './no-verdict';
import { TRACKED_BLOCK } from '../channel/backup-line';

const [STRUCTURED_MAGIC, DONE] = [0x668e33ef, 1];
const Chunk = { DATA: 1, ERRORS: 32768 } as const;
const [READS_AS_ZEROS, ENOSPC] = [2, 28];
/** A read is to be answered with one chunk. */
const DO_NOT_FRAGMENT = 4;
/** Bytes that one question for holes is about. */
const [SHORTEST_LOOK, LONGEST_LOOK] = [1 << 20, 2 ** 31];

export interface Range {
  readonly offset: number;
  readonly length: number;
  readonly isHole: boolean;
}

interface Pending {
  readonly offset: number;
  readonly into: Uint8Array | undefined;
  resolve(payload: Buffer): void;
  reject(error: Error): void;
}

export class NbdPipeline {
  /** Bytes. */
  size = 0;
  sectorSize = 0;
  private readonly socket: net.Socket;
  private readonly pending = new Map<number, Pending>();
  private cookie = 0;
  private failure: SetupError | undefined;
  private readonly exchange: nbd.Exchange;
  /** What is still to be filled. */
  private wanted: Uint8Array = new Uint8Array(0);

  /** `context`: of its block status. `file`: what it serves, for messages, if it is not the daemon. */
  static open(path: string, context = 'base:allocation', file?: string): Promise<NbdPipeline> {
    return new Promise((resolve, reject) => {
      const pipeline: NbdPipeline = new NbdPipeline(path, context, file);
      pipeline.pending.set(0, { offset: 0, into: undefined, resolve: () => resolve(pipeline), reject });
    });
  }
  private constructor(
    path: string,
    context: string,
    private readonly file: string | undefined,
  ) {
    this.exchange = this.converse(context);
    this.received(0);
    const onread = { buffer: () => this.wanted, callback: (count: number) => this.received(count) };
    this.socket = net.connect({ path, onread });
    this.socket.on('error', (error) => this.fail(error.message, NoVerdict));
    this.socket.on('close', () =>
      this.fail(`${file === undefined ? 'the daemon' : 'qemu-nbd'} has closed the connection`, NoVerdict),
    );
  }

  private received(count: number): boolean {
    this.wanted = this.wanted.subarray(count);
    try {
      while (this.wanted.length === 0) {
        const { value } = this.exchange.next();
        if (value === undefined) throw new Error('the exchange has ended');
        if ('send' in value) this.socket.write(value.send);
        else this.wanted = value.fill;
      }
    } catch (error) {
      this.wanted = new Uint8Array(1);
      this.fail(error instanceof Error ? error.message : String(error));
    }
    return true;
  }
  private *converse(context: string): nbd.Exchange {
    yield* nbd.greeting();
    Object.assign(this, yield* nbd.openWithStatus(context));
    this.answer(0, Buffer.alloc(0));
    for (;;) yield* this.reply();
  }
  /** Each request is answered with one chunk. */
  private *reply(): nbd.Exchange {
    const head = yield* nbd.receive(16);
    const cookie = head.readUInt32BE(12);
    const request = this.pending.get(cookie);
    if (request === undefined) throw new Error('the server has answered what nobody asked');
    const failed = (error: number): Error =>
      new Error(
        `${error === ENOSPC ? 'No space left on device' : `I/O error ${error}`} at byte ${request.offset}`,
      );
    if (head.readUInt32BE(0) !== STRUCTURED_MAGIC) {
      if (head.readUInt32BE(4) !== 0 || request.into !== undefined) throw failed(head.readUInt32BE(4));
      return this.answer(cookie, Buffer.alloc(0));
    }
    const type = head.readUInt16BE(6);
    const length = (yield* nbd.receive(4)).readUInt32BE(0);
    const payload = yield* nbd.receive(type === Chunk.DATA ? 8 : length);
    if (type >= Chunk.ERRORS) throw failed(payload.readUInt32BE(0));
    const dataBytes = type === Chunk.DATA ? length - 8 : undefined;
    if ((head.readUInt16BE(4) & DONE) === 0 || dataBytes !== request.into?.length)
      throw new Error('the server has answered in part');
    if (request.into !== undefined) yield { fill: request.into };
    this.answer(cookie, payload);
  }
  private answer(cookie: number, payload: Buffer): void {
    this.pending.get(cookie)?.resolve(payload);
    this.pending.delete(cookie);
  }
  private fail(reason: string, Kind = SetupError): void {
    this.failure ??= new Kind(this.file === undefined ? reason : `${this.file}: ${reason}`);
    this.socket.destroy();
    for (const { reject } of this.pending.values()) reject(this.failure);
    this.pending.clear();
  }
  private ask(command: number, offset: number, length: number, data?: Uint8Array): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      if (this.failure !== undefined) return reject(this.failure);
      const isRead = command === nbd.Command.READ;
      this.cookie = (this.cookie % 0xffffffff) + 1;
      this.pending.set(this.cookie, { offset, into: isRead ? data : undefined, resolve, reject });
      const header = nbd.requestHeader(command, offset, length, this.cookie);
      if (isRead) header.writeUInt16BE(DO_NOT_FRAGMENT, 4);
      // Requests that are made together are sent together.
      if (this.socket.writableCorked === 0) {
        this.socket.cork();
        setImmediate(() => this.socket.uncork());
      }
      this.socket.write(header);
      if (!isRead && data !== undefined) this.socket.write(data);
    });
  }

  async read(offset: number, into: Uint8Array): Promise<void> {
    await this.ask(nbd.Command.READ, offset, into.length, into);
  }
  async write(offset: number, from: Uint8Array): Promise<void> {
    await this.ask(nbd.Command.WRITE, offset, from.length, from);
  }
  /** Gives the space back where the disks can. */
  async zero(offset: number, length: number): Promise<void> {
    await this.ask(nbd.Command.ZERO, offset, length);
  }
  async flush(): Promise<void> {
    await this.ask(nbd.Command.FLUSH, 0, 0);
  }
  /** The block status from `start` to `end`, in order. */
  async *status(start = 0, end = this.size): AsyncGenerator<Omit<Range, 'isHole'> & { flags: number }> {
    for (let offset = start; offset < end;) {
      const status = await this.ask(nbd.Command.BLOCK_STATUS, offset, Math.min(LONGEST_LOOK, end - offset));
      for (let at = 4; at < status.length && offset < end; at += 8) {
        const length = Math.min(status.readUInt32BE(at), end - offset);
        yield { offset, length, flags: status.readUInt32BE(at + 4) };
        offset += length;
      }
    }
  }
  /** Data and holes. A file system's holes may be smaller than a tracked block, which a chain stores whole: those count as data. */
  async *ranges(start = 0, end = this.size): AsyncGenerator<Range> {
    let at = start;
    for await (const { offset, length, flags } of this.status(start, end)) {
      const isHole = (flags & READS_AS_ZEROS) !== 0;
      const next =
        offset + length === end
          ? end
          : Math.min(end, Math[isHole ? 'floor' : 'ceil']((offset + length) / TRACKED_BLOCK) * TRACKED_BLOCK);
      if (next > at) yield { offset: at, length: next - at, isHole };
      at = Math.max(at, next);
    }
  }
  /** As `ranges`, but asking for holes pays only in long ones. */
  worthwhileRanges(offset: number, length: number): AsyncIterable<Range> | Iterable<Range> {
    return length < SHORTEST_LOOK
      ? [{ offset, length, isHole: false }]
      : this.ranges(offset, offset + length);
  }
  /** Afterwards the device is not open any more. */
  async close(): Promise<void> {
    if (this.socket.destroyed) return;
    const closed = new Promise((resolve) => this.socket.once('close', resolve));
    this.socket.write(nbd.requestHeader(nbd.Command.DISCONNECT, 0, 0));
    await closed;
  }
}
