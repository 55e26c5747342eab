/**
 * The client side of NBD, without I/O. An exchange yields what to send and which buffers to fill, so that drbdmeta can
 * run it on a blocking socket and the lab on one of Node's.
 */
export type Transfer = { readonly send: Uint8Array } | { readonly fill: Uint8Array };
export type Exchange<Result = void> = Generator<Transfer, Result, void>;

const OPTION_MAGIC = 0x49484156454f5054n; // IHAVEOPT
const REQUEST_MAGIC = 0x25609513;
const REPLY_MAGIC = 0x67446698;
/** Fixed newstyle, and no zeros after the handshake. */
const CLIENT_FLAGS = 3;
const Option = { GO: 7, STRUCTURED_REPLY: 8, SET_META_CONTEXT: 10 } as const;
const Reply = { ACK: 1, INFO: 3, ERRORS: 0x80000000 } as const;
const [INFO_EXPORT, INFO_BLOCK_SIZE] = [0, 3];
export const Command = { READ: 0, WRITE: 1, DISCONNECT: 2, FLUSH: 3, ZERO: 6, BLOCK_STATUS: 7 } as const;
/** Bytes that a caller should put in one request, at most. */
export const PIECE = 1 << 20;

export function* receive(length: number): Exchange<Buffer> {
  const bytes = Buffer.alloc(length);
  yield { fill: bytes };
  return bytes;
}

export function* greeting(): Exchange {
  if ((yield* receive(18)).readBigUInt64BE(8) !== OPTION_MAGIC)
    throw new Error('the server does not speak NBD');
}

/** Bytes, as far as the server has told them. */
export interface ExportSizes {
  size: number;
  sectorSize: number;
}

function* option(code: number, data: Uint8Array): Exchange<ExportSizes> {
  const head = Buffer.alloc(16);
  head.writeBigUInt64BE(OPTION_MAGIC, 0);
  head.writeUInt32BE(code, 8);
  head.writeUInt32BE(data.length, 12);
  yield { send: Buffer.concat([head, data]) };
  const sizes = { size: 0, sectorSize: 512 };
  for (;;) {
    const answer = yield* receive(20);
    const body = yield* receive(answer.readUInt32BE(16));
    const type = answer.readUInt32BE(12);
    if (type === Reply.ACK) return sizes;
    if (type >= Reply.ERRORS) throw new Error(`the device cannot be opened: ${body.toString('utf8')}`);
    const info = type === Reply.INFO ? body.readUInt16BE(0) : undefined;
    if (info === INFO_EXPORT) sizes.size = Number(body.readBigUInt64BE(2));
    if (info === INFO_BLOCK_SIZE) sizes.sectorSize = body.readUInt32BE(2);
  }
}

/** Opens the default export and returns its size in bytes. Throws with the server's reason if it refuses. */
export function* openExport(): Exchange<number> {
  yield { send: Uint8Array.of(0, 0, 0, CLIENT_FLAGS) };
  return (yield* option(Option.GO, new Uint8Array(6))).size;
}

/** The same, with structured replies, and with block status in `context`. */
export function* openWithStatus(context: string): Exchange<ExportSizes> {
  yield { send: Uint8Array.of(0, 0, 0, CLIENT_FLAGS) };
  // The empty name, one query, and its length.
  const query = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, context.length);
  yield* option(Option.STRUCTURED_REPLY, new Uint8Array(0));
  yield* option(Option.SET_META_CONTEXT, Buffer.concat([query, Buffer.from(context)]));
  return yield* option(Option.GO, new Uint8Array(6));
}

export function requestHeader(command: number, offset: number, length: number, cookie = 0): Buffer {
  const bytes = Buffer.alloc(28);
  bytes.writeUInt32BE(REQUEST_MAGIC, 0);
  bytes.writeUInt16BE(command, 6);
  bytes.writeUInt32BE(cookie, 12);
  bytes.writeBigUInt64BE(BigInt(offset), 16);
  bytes.writeUInt32BE(length, 24);
  return bytes;
}
const header = (command: number, offset: number, length: number): Transfer => ({
  send: requestHeader(command, offset, length),
});

function* reply(offset: number): Exchange {
  const bytes = yield* receive(16);
  if (bytes.readUInt32BE(0) !== REPLY_MAGIC) throw new Error('not an NBD reply');
  const error = bytes.readUInt32BE(4);
  if (error !== 0) throw new Error(`I/O error ${error} at byte ${offset}`);
}

export function* read(offset: number, target: Uint8Array): Exchange {
  yield header(Command.READ, offset, target.length);
  yield* reply(offset);
  yield { fill: target };
}

export function* write(offset: number, data: Uint8Array): Exchange {
  yield header(Command.WRITE, offset, data.length);
  yield { send: data };
  yield* reply(offset);
}

export function* flush(): Exchange {
  yield header(Command.FLUSH, 0, 0);
  yield* reply(0);
}

export function* disconnect(): Exchange {
  yield header(Command.DISCONNECT, 0, 0);
}
