/**
 * The transmission phase of one connection: requests to an opener, answers in the order in which they are ready. A
 * connection is a read-only opener until its first write, trim or zero (architecture.md section 5). What is in flight is
 * bounded by the connection's share of the host's memory; a client that does not read its answers is not read from. A read or write that
 * is larger than the share is served in pieces.
 */
import { type Extent, type IoWaiter, type Opener } from '../../engine/application-io';
import { giveBack, pooledMemory } from '../../engine/disk/buffer-pool';
import { type Slab, type SlabPool } from '../network/receive-memory';
import { type ByteReader } from './byte-reader';
import { type Agreement, type BitmapSource } from './negotiation';
import { BASE_ALLOCATION, Command, CommandFlag, MAX_PAYLOAD, nbdError, NbdError } from './protocol';
import { ReadInPieces } from './read-in-pieces';
import { countedOfQueue, LEAST_SHARE, type MemoryBudget, MemoryShare } from '../../engine/memory-budget';
import { decodeRequest, ReplyEncoder, requestHeaderBytes, type RequestHeader } from './request-codec';
import { type UnflushedWrites } from './unflushed-writes';

/** Bytes and requests in flight at which no further request is taken. */
const MAX_BYTES = 16 * 1024 * 1024;
const MAX_REQUESTS = 512;
/** In one answer to a question for the block status; the client asks again for the rest. */
const MOST_EXTENTS = 256;
/** The stream copies fewer bytes than this in any case. */
const COPIED = 16 * 1024;
/** A read in pieces holds two of them. */
const READ_PIECE = LEAST_SHARE / 2;

export interface TransmissionTarget {
  readonly opener: Opener;
  /** Bytes, as things are now. */
  size(): number;
  readonly blockSize: number;
  /** The export `ro`. */
  readonly readOnly: boolean;
  /** What is received lies in there, and is used again when nobody holds it. */
  readonly slabs: SlabPool | undefined;
  readonly unflushed: UnflushedWrites;
  readonly budget: MemoryBudget;
}
export interface TransmissionEvents {
  send(bytes: Uint8Array): void;
  /** As `send`, of bytes that nobody changes any more. */
  sendShared(bytes: Uint8Array): void;
  /** Answers that the network does not take, for the client does not read. */
  unreadBytes(): number;
  /** These, and the answers that have not been offered to the network yet. */
  queuedBytes(): number;
  /** The client wants to go, or does not speak NBD: end the connection when nothing is in flight. */
  onEnd(): void;
  /** An answer cannot be completed: the connection is of no use any more. */
  onBroken(): void;
  /** A request was answered: more may be taken. */
  onAnswered(): void;
}

/** A write that goes to the device in pieces. The piece that completes last carries the answer. */
interface SplitWrite {
  readonly offset: number;
  /** Bytes that have been taken from the stream, and that have not completed or not even been taken. */
  taken: number;
  unfinished: number;
  /** The first one; no further piece is written after it. */
  error: number;
}

class Request implements IoWaiter {
  command = 0;
  flags = 0;
  cookieHigh = 0;
  cookieLow = 0;
  offset = 0;
  length = 0;
  /** Payload of a write; what a read fills. */
  data: Uint8Array | undefined;
  /** Holds the payload. */
  slab: Slab | undefined;
  /** Of a flush: what it covers. */
  covers = 0;
  pieceOf: SplitWrite | undefined;

  constructor(private readonly owner: Transmission) {}
  onIoDone(error: number): void {
    this.owner.answered(this, error);
  }
}

export class Transmission {
  inFlight = 0;
  /** No further request is begun. */
  held = false;
  private bytesInFlight = 0;
  private bytesToRead = 0;
  /** A large read that is answered bit by bit, and alone. */
  private pieces: ReadInPieces | undefined;
  private readonly share = new MemoryShare(this.target.budget);
  /** The room that the next request waits for, in bytes, unless it is alone. */
  private awaitedRoom = 0;
  /** Bytes of the payload, or of its next piece, that are being received. */
  private receiving = 0;
  private split: SplitWrite | undefined;
  private stopped = false;
  private ended = false;
  /** Payload of a refused write that is still to be read past. */
  private skipping = 0;
  private readonly header: RequestHeader = {
    flags: 0,
    command: 0,
    cookieHigh: 0,
    cookieLow: 0,
    offset: 0,
    length: 0,
  };
  private headerTaken = false;
  private readonly free: Request[] = [];
  private readonly encoder: ReplyEncoder;
  private waitingForWriter: Request[] | undefined;

  constructor(
    private readonly target: TransmissionTarget,
    private readonly agreement: Agreement,
    private readonly events: TransmissionEvents,
  ) {
    this.encoder = new ReplyEncoder(agreement);
  }

  private countMemory(): void {
    const waiting = this.stopped ? 0 : this.receiving + countedOfQueue(this.events.queuedBytes());
    this.share.hold(this.bytesInFlight + waiting + (this.pieces === undefined ? 0 : 2 * READ_PIECE));
  }

  /** Every request of which anything was taken is answered. */
  get isAtRest(): boolean {
    return this.inFlight === 0 && !this.headerTaken;
  }
  /** True while requests wait in the reader although more could not be taken. */
  get saturated(): boolean {
    if (this.held && !this.headerTaken) return true;
    if (this.bytesInFlight >= MAX_BYTES || this.inFlight >= MAX_REQUESTS) return true;
    if (this.pieces !== undefined || this.bytesToRead + this.events.unreadBytes() >= MAX_BYTES) return true;
    // What is being received has its memory already.
    if (this.receiving > 0) return false;
    const { room } = this.share;
    return room <= 0 || (this.inFlight > 0 && room < this.awaitedRoom);
  }
  /** Takes requests until there are no more, or no more may be taken. */
  advance(reader: ByteReader): void {
    this.pieces?.goOn();
    do this.countMemory();
    while (!this.ended && !this.saturated && this.step(reader));
    this.countMemory();
  }
  private step(reader: ByteReader): boolean {
    if (this.skipping > 0) {
      this.skipping -= reader.skip(this.skipping);
      if (this.skipping > 0) return false;
      // A client that is still writing does not read the refusal.
      this.headerTaken = false;
      this.begin(undefined, reader);
      return true;
    }
    const { header } = this;
    if (!this.headerTaken) {
      const bytes = requestHeaderBytes(this.agreement);
      if (!reader.gather(bytes)) return false;
      if (!decodeRequest(reader.bytes, reader.position, this.agreement.extended, header)) return this.end();
      reader.skip(bytes);
      this.headerTaken = true;
    }
    if (header.command === Command.READ && this.awaitsRoom(header.length)) return false;
    if (header.command === Command.WRITE) {
      // More than an export's largest block was never allowed; beyond reason the stream is not worth reading.
      if (header.length > 0xffffffff) return this.end();
      if (header.length <= MAX_PAYLOAD) return this.takePayload(reader);
      this.skipping = header.length;
    } else if (this.agreement.extended && (header.flags & CommandFlag.PAYLOAD_LEN) !== 0) {
      // A payload we do not know is read past.
      if (header.length > 0xffffffff) return this.end();
      this.skipping = header.length;
    }
    if (this.skipping > 0) return true;
    this.headerTaken = false;
    this.begin(undefined, reader);
    return true;
  }
  private awaitsRoom(bytes: number): boolean {
    this.awaitedRoom = this.inFlight > 0 && this.share.room < bytes ? bytes : 0;
    return this.awaitedRoom > 0;
  }
  /** Begins the write whose header was taken, or as much of it as there is room for. False: that has to wait. */
  private takePayload(reader: ByteReader): boolean {
    const { header, share } = this;
    const rest = header.length - (this.split?.taken ?? 0);
    if (this.receiving === 0) {
      if (this.awaitsRoom(rest <= share.most ? rest : LEAST_SHARE)) return false;
      const { room } = share;
      this.receiving =
        rest <= room ? rest : Math.min(rest, Math.max(LEAST_SHARE, room - (room % LEAST_SHARE)));
    }
    const payload = reader.take(this.receiving);
    if (payload === undefined) return false;
    this.receiving = 0;
    this.headerTaken = payload.length < rest;
    if (this.headerTaken)
      this.split ??= {
        offset: header.offset,
        taken: 0,
        unfinished: header.length,
        error: this.objection(header),
      };
    this.begin(payload, reader);
    if (!this.headerTaken) this.split = undefined;
    return true;
  }
  private end(): false {
    this.ended = true;
    this.events.onEnd();
    return false;
  }

  private begin(payload: Uint8Array | undefined, reader: ByteReader): void {
    const { header, split } = this;
    if (header.command === Command.DISC) {
      this.end();
      return;
    }
    const request = this.free.pop() ?? new Request(this);
    request.command = header.command;
    request.flags = header.flags;
    request.cookieHigh = header.cookieHigh;
    request.cookieLow = header.cookieLow;
    request.offset = header.offset + (split?.taken ?? 0);
    request.length = payload?.length ?? header.length;
    request.pieceOf = split;
    if (split !== undefined) split.taken += request.length;
    request.data = payload;
    request.slab = payload && this.target.slabs?.hold(reader);
    this.inFlight++;
    this.bytesInFlight += payload?.length ?? 0;
    const error = split?.error ?? this.objection(header);
    if (error !== 0) this.answered(request, error);
    else this.start(request);
  }
  /** An NBD error for what cannot be done, 0 for what may be tried. */
  private objection(request: RequestHeader): number {
    const { command, flags } = request;
    const allowed = allowedFlags(command, this.agreement);
    if (allowed === undefined || (flags & ~allowed) !== 0) return NbdError.EINVAL;
    if (command === Command.FLUSH) return request.offset === 0 && request.length === 0 ? 0 : NbdError.EINVAL;
    if (changesData(command) && this.target.readOnly) return NbdError.EPERM;
    const { offset, length } = request;
    const moves = command === Command.READ || command === Command.WRITE;
    if (length === 0 || (moves && length > MAX_PAYLOAD)) return NbdError.EINVAL;
    if (offset + length > this.target.size())
      return command === Command.WRITE || command === Command.WRITE_ZEROES
        ? NbdError.ENOSPC
        : NbdError.EINVAL;
    const { blockSize } = this.target;
    if (offset % blockSize !== 0 || length % blockSize !== 0) return NbdError.EINVAL;
    if (command === Command.BLOCK_STATUS && this.agreement.contexts.length === 0) return NbdError.EINVAL;
    // No disk below us promises that zeroing is faster than writing.
    if ((flags & CommandFlag.FAST_ZERO) !== 0) return NbdError.ENOTSUP;
    return 0;
  }
  private start(request: Request): void {
    switch (request.command) {
      case Command.READ:
        if (this.inFlight === 1 && request.length > Math.max(LEAST_SHARE, this.share.room)) {
          this.readInPieces(request);
          break;
        }
        request.data = pooledMemory(request.length);
        this.bytesInFlight += request.length;
        this.bytesToRead += request.length;
        this.target.opener.read(request.offset, request.data, request);
        break;
      case Command.WRITE:
      case Command.TRIM:
      case Command.WRITE_ZEROES:
        // An opener counts as a writer from the moment it asks: what matters is the answer.
        if (this.waitingForWriter !== undefined) this.waitingForWriter.push(request);
        else if (this.target.opener.writable) this.write(request);
        else this.becomeWriter(request);
        break;
      case Command.FLUSH:
        request.covers = this.target.unflushed.position;
        this.target.opener.flush(request);
        break;
      case Command.CACHE:
        // A hint, and there is no cache to fill.
        this.answered(request, 0);
        break;
      default:
        this.answerBlockStatus(request);
        break;
    }
  }
  private readInPieces(request: Request): void {
    const { events, encoder, target } = this;
    const { cookieHigh, cookieLow, offset, length } = request;
    this.pieces = new ReadInPieces(target.opener, offset, length, READ_PIECE, {
      isFull: () => events.unreadBytes() > READ_PIECE,
      onPiece: (bytes, isFirst) => {
        if (isFirst) events.send(encoder.readHeader(cookieHigh, cookieLow, offset, length));
        events.sendShared(bytes);
      },
      onEnd: (error, isBegun) => {
        this.pieces = undefined;
        if (!isBegun) this.answered(request, error);
        else {
          if (error !== 0) events.onBroken();
          this.forget(request);
        }
      },
    });
  }
  /** Nobody waits for answers any more. */
  stop(): void {
    this.stopped = true;
    this.pieces?.stop();
    this.countMemory();
  }
  private write(request: Request): void {
    const { opener } = this.target;
    const { offset, length, flags, data } = request;
    const fua = (flags & CommandFlag.FUA) !== 0;
    if (request.command === Command.WRITE && data !== undefined) opener.write(offset, data, fua, request);
    else {
      const waiter = fua ? this.thenFlush(request) : request;
      if (request.command === Command.TRIM) opener.discard(offset, length, waiter);
      else opener.zeroOut(offset, length, (flags & CommandFlag.NO_HOLE) === 0, waiter);
    }
  }
  private thenFlush(request: Request): IoWaiter {
    return {
      onIoDone: (error) => {
        if (error === 0) this.target.opener.flush(request);
        else this.answered(request, error);
      },
    };
  }
  /** The first write promotes; writes that come meanwhile wait for the outcome. */
  private becomeWriter(request: Request): void {
    const waiting = [request];
    this.waitingForWriter = waiting;
    this.target.opener.becomeWriter({
      onIoDone: (error) => {
        this.waitingForWriter = undefined;
        for (const one of waiting) {
          if (error === 0) this.write(one);
          else this.answered(one, error);
        }
      },
    });
  }

  private answerBlockStatus(request: Request): void {
    const { cookieHigh, cookieLow, offset } = request;
    const length = Math.min(request.length, this.agreement.extended ? Infinity : 0xffffffff);
    const most = (request.flags & CommandFlag.REQ_ONE) === 0 ? MOST_EXTENTS : 1;
    const { contexts } = this.agreement;
    const { opener } = this.target;
    const answer = (allocation: readonly Extent[]): void => {
      for (const [index, context] of contexts.entries()) {
        const extents =
          context === BASE_ALLOCATION
            ? allocation
            : (opener as Opener & BitmapSource).findBits(context, offset, length, most);
        this.events.send(this.encoder.blockStatus(cookieHigh, cookieLow, offset, extents, index));
      }
      this.forget(request);
    };
    if (contexts.includes(BASE_ALLOCATION)) opener.findExtents(offset, length, most, answer);
    // In a later input, as every other answer.
    else opener.flush({ onIoDone: () => answer([]) });
  }
  answered(request: Request, error: number): void {
    const { pieceOf } = request;
    if (pieceOf === undefined) return this.answer(request, error);
    pieceOf.error ||= error;
    pieceOf.unfinished -= request.length;
    if (pieceOf.unfinished > 0) return this.forget(request);
    request.offset = pieceOf.offset;
    this.answer(request, pieceOf.error);
  }
  private answer(request: Request, error: number): void {
    const { encoder, events } = this;
    const { cookieHigh, cookieLow, offset, data } = request;
    if (error === 0) this.noteFlushed(request);
    // Trim is advice: a device that does not know it has followed it.
    const known = request.command === Command.TRIM && error === NbdError.ENOTSUP ? 0 : nbdError(error);
    if (request.command === Command.READ && known === 0 && data !== undefined) {
      events.send(encoder.readHeader(cookieHigh, cookieLow, offset, data.length));
      this.sendAndGiveBack(data);
    } else events.send(encoder.done(known, cookieHigh, cookieLow, offset));
    this.forget(request);
  }
  private sendAndGiveBack(data: Uint8Array): void {
    if (data.length < COPIED) {
      this.events.send(data);
      giveBack(data);
    } else {
      this.events.sendShared(data);
      // The stream has sent or copied it by the end of this event-loop iteration.
      setImmediate(giveBack, data);
    }
  }
  private noteFlushed({ command, flags, covers }: Request): void {
    const { unflushed } = this.target;
    if (command === Command.FLUSH) unflushed.flushed(covers);
    else if (changesData(command) && (flags & CommandFlag.FUA) === 0) unflushed.wrote();
  }
  private forget(request: Request): void {
    this.inFlight--;
    const bytes = request.data?.length ?? 0;
    this.bytesInFlight -= bytes;
    if (request.command === Command.READ) this.bytesToRead -= bytes;
    this.countMemory();
    request.data = undefined;
    if (request.slab !== undefined) this.target.slabs?.release(request.slab);
    request.slab = undefined;
    if (this.free.length < MAX_REQUESTS) this.free.push(request);
    this.events.onAnswered();
  }
}

const changesData = (command: number): boolean =>
  command === Command.WRITE || command === Command.TRIM || command === Command.WRITE_ZEROES;

/** Flags a command may carry; undefined for an unknown command. */
function allowedFlags(command: number, agreement: Agreement): number | undefined {
  const payload = agreement.extended ? CommandFlag.PAYLOAD_LEN : 0;
  switch (command) {
    case Command.READ:
      return CommandFlag.FUA | (agreement.structured ? CommandFlag.DF : 0);
    case Command.WRITE:
      return CommandFlag.FUA | payload;
    case Command.FLUSH:
    case Command.CACHE:
      return CommandFlag.FUA;
    case Command.TRIM:
      return CommandFlag.FUA;
    case Command.WRITE_ZEROES:
      return CommandFlag.FUA | CommandFlag.NO_HOLE | CommandFlag.FAST_ZERO;
    case Command.BLOCK_STATUS:
      return agreement.structured ? CommandFlag.FUA | CommandFlag.REQ_ONE : undefined;
    default:
      return undefined;
  }
}
