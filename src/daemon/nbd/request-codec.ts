/** Headers of requests and replies in the three dialects: simple, structured, extended. */
import { type Extent } from '../../engine/application-io';
import {
  BASE_ALLOCATION_ID,
  ChunkFlag,
  ChunkType,
  CHUNK_MAGIC,
  EXTENDED_REPLY_MAGIC,
  EXTENDED_REQUEST_MAGIC,
  REQUEST_MAGIC,
  SIMPLE_REPLY_MAGIC,
} from './protocol';

/** NBD_STATE_HOLE and NBD_STATE_ZERO. */
const STATE_HOLE_ZERO = 3;
import { type Agreement, type BitmapExtent } from './negotiation';

/** Decoded in place: one object a connection, filled again for each request. */
export interface RequestHeader {
  flags: number;
  command: number;
  /** The client's mark of the request, two halves. */
  cookieHigh: number;
  cookieLow: number;
  /** Bytes; infinite if larger than any device. */
  offset: number;
  length: number;
}
export const requestHeaderBytes = (agreement: Agreement): number => (agreement.extended ? 32 : 28);

const u32 = (bytes: Uint8Array, at: number): number =>
  (((bytes[at] ?? 0) << 24) |
    ((bytes[at + 1] ?? 0) << 16) |
    ((bytes[at + 2] ?? 0) << 8) |
    (bytes[at + 3] ?? 0)) >>>
  0;
const u64 = (bytes: Uint8Array, at: number): number => {
  const high = u32(bytes, at);
  return high >= 0x200000 ? Infinity : high * 0x100000000 + u32(bytes, at + 4);
};

/** False if the magic is wrong: the stream cannot be understood any more. */
export function decodeRequest(
  bytes: Uint8Array,
  at: number,
  extended: boolean,
  into: RequestHeader,
): boolean {
  if (u32(bytes, at) !== (extended ? EXTENDED_REQUEST_MAGIC : REQUEST_MAGIC)) return false;
  into.flags = ((bytes[at + 4] ?? 0) << 8) | (bytes[at + 5] ?? 0);
  into.command = ((bytes[at + 6] ?? 0) << 8) | (bytes[at + 7] ?? 0);
  into.cookieHigh = u32(bytes, at + 8);
  into.cookieLow = u32(bytes, at + 12);
  into.offset = u64(bytes, at + 16);
  into.length = extended ? u64(bytes, at + 24) : u32(bytes, at + 24);
  return true;
}

/** Builds reply headers in a buffer of its own; the result is valid until the next call. */
export class ReplyEncoder {
  private readonly bytes = new Uint8Array(64);
  private readonly view = new DataView(this.bytes.buffer);
  /** By length: the views are made once. */
  private readonly beginnings = Array.from({ length: 65 }, (_, length) => this.bytes.subarray(0, length));

  constructor(private readonly agreement: Agreement) {}

  private made(end: number): Uint8Array {
    return this.beginnings[end] ?? this.bytes.subarray(0, end);
  }
  private chunk(type: number, cookieHigh: number, cookieLow: number, offset: number, length: number): number {
    const { view, agreement } = this;
    view.setUint32(0, agreement.extended ? EXTENDED_REPLY_MAGIC : CHUNK_MAGIC);
    view.setUint16(4, ChunkFlag.DONE);
    view.setUint16(6, type);
    view.setUint32(8, cookieHigh);
    view.setUint32(12, cookieLow);
    if (!agreement.extended) {
      view.setUint32(16, length);
      return 20;
    }
    this.number(Number.isFinite(offset) ? offset : 0, 16);
    this.number(length, 24);
    return 32;
  }
  private number(value: number, at: number): number {
    this.view.setUint32(at, Math.floor(value / 0x100000000));
    this.view.setUint32(at + 4, value % 0x100000000);
    return at + 8;
  }
  private simple(error: number, cookieHigh: number, cookieLow: number): Uint8Array {
    const { view } = this;
    view.setUint32(0, SIMPLE_REPLY_MAGIC);
    view.setUint32(4, error);
    view.setUint32(8, cookieHigh);
    view.setUint32(12, cookieLow);
    return this.made(16);
  }
  /**
   * A request was done, or failed with an NBD error; no data follows. Nothing but the answer to a read has to be
   * structured, and libnbd takes another system call for the four bytes by which a chunk is longer.
   */
  done(error: number, cookieHigh: number, cookieLow: number, offset: number): Uint8Array {
    const { structured, extended } = this.agreement;
    if (!structured || (error === 0 && !extended)) return this.simple(error, cookieHigh, cookieLow);
    if (error === 0) return this.made(this.chunk(ChunkType.NONE, cookieHigh, cookieLow, offset, 0));
    const at = this.chunk(ChunkType.ERROR, cookieHigh, cookieLow, offset, 6);
    this.view.setUint32(at, error);
    this.view.setUint16(at + 4, 0);
    return this.made(at + 6);
  }
  /** What precedes the data of a read. */
  readHeader(cookieHigh: number, cookieLow: number, offset: number, length: number): Uint8Array {
    if (!this.agreement.structured) return this.simple(0, cookieHigh, cookieLow);
    const at = this.chunk(ChunkType.OFFSET_DATA, cookieHigh, cookieLow, offset, length + 8);
    return this.made(this.number(offset, at));
  }
  /** One chunk for each agreed context, in their order. */
  blockStatus(
    cookieHigh: number,
    cookieLow: number,
    offset: number,
    extents: readonly (Extent | BitmapExtent)[],
    context: number,
  ): Uint8Array {
    const { extended } = this.agreement;
    const payload = Buffer.alloc((extents.length * 8 + 4) * (extended ? 2 : 1));
    let at = payload.writeUInt32BE(BASE_ALLOCATION_ID + context);
    if (extended) at = payload.writeUInt32BE(extents.length, at);
    const put = (value: number): number =>
      extended ? payload.writeBigUInt64BE(BigInt(value), at) : payload.writeUInt32BE(value, at);
    for (const extent of extents) {
      at = put(extent.length);
      at = put('isSet' in extent ? Number(extent.isSet) : extent.isHole ? STATE_HOLE_ZERO : 0);
    }
    const type = extended ? ChunkType.BLOCK_STATUS_EXT : ChunkType.BLOCK_STATUS;
    const header = this.made(this.chunk(type, cookieHigh, cookieLow, offset, payload.length));
    if (context < this.agreement.contexts.length - 1) this.view.setUint16(4, 0);
    return Buffer.concat([header, payload]);
  }
}
