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
const OPTION_GO = 7;
const Reply = { ACK: 1, INFO: 3 } as const;
const INFO_EXPORT = 0;
const Command = { READ: 0, WRITE: 1, DISCONNECT: 2, FLUSH: 3 } as const;
/** Bytes that a caller should put in one request, at most. */
export const PIECE = 1 << 20;

function* receive(length: number): Exchange<Buffer> {
  const bytes = Buffer.alloc(length);
  yield { fill: bytes };
  return bytes;
}

export function* greeting(): Exchange {
  if ((yield* receive(18)).readBigUInt64BE(8) !== OPTION_MAGIC)
    throw new Error('the server does not speak NBD');
}

/** Opens the default export and returns its size in bytes. Throws with the server's reason if it refuses. */
export function* openExport(): Exchange<number> {
  const option = Buffer.alloc(4 + 16 + 6);
  option.writeUInt32BE(CLIENT_FLAGS, 0);
  option.writeBigUInt64BE(OPTION_MAGIC, 4);
  option.writeUInt32BE(OPTION_GO, 12);
  option.writeUInt32BE(6, 16);
  yield { send: option };
  let size = 0;
  for (;;) {
    const head = yield* receive(20);
    const data = yield* receive(head.readUInt32BE(16));
    const type = head.readUInt32BE(12);
    if (type === Reply.ACK) return size;
    if (type !== Reply.INFO) throw new Error(`the device cannot be opened: ${data.toString('utf8')}`);
    if (data.readUInt16BE(0) === INFO_EXPORT) size = Number(data.readBigUInt64BE(2));
  }
}

function header(command: number, offset: number, length: number): Transfer {
  const bytes = Buffer.alloc(28);
  bytes.writeUInt32BE(REQUEST_MAGIC, 0);
  bytes.writeUInt16BE(command, 6);
  bytes.writeBigUInt64BE(BigInt(offset), 16);
  bytes.writeUInt32BE(length, 24);
  return { send: bytes };
}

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
