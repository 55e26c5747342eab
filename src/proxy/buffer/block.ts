/**
 * DRBD's data stream travels in blocks that are compressed one by one, so that several threads can work on it.
 * A block is: u8 codec, u32 bytes that follow the head, u32 bytes of the original, u32 CRC-32 of the original.
 * With FOLLOWS added to its codec, it refers to the original of the block before it, which has to be a whole page.
 */
import zlib from 'node:zlib';
import { codecOf } from '../codecs/codecs';
import { CODEC_NAMES, type Compression, PLUGINS } from '../../options/proxy/plugins';
import { inTurn } from '../codecs/threads';
import { ProtocolError } from '../../options/proxy/proxy-error';
import { borrow, type Loan, PAGE } from './pages';

export const BLOCK_HEAD = 13;
const [STORED, FOLLOWS] = [0, 0x80];

export interface BlockHead {
  readonly codec: number;
  readonly follows: boolean;
  readonly packedLength: number;
  readonly length: number;
  readonly checksum: number;
}
export interface PackedBlock {
  readonly head: Buffer;
  readonly body: Loan;
}

function headOf(codec: number, packedLength: number, original: Buffer): Buffer {
  const head = Buffer.allocUnsafe(BLOCK_HEAD);
  head.writeUInt8(codec, 0);
  head.writeUInt32BE(packedLength, 1);
  head.writeUInt32BE(original.length, 5);
  head.writeUInt32BE(zlib.crc32(original), 9);
  return head;
}

export function readBlockHead(bytes: Buffer): BlockHead {
  const [packedLength, length] = [bytes.readUInt32BE(1), bytes.readUInt32BE(5)];
  if (packedLength === 0 || packedLength > length || length > PAGE)
    throw new ProtocolError(`a block of ${packedLength} bytes claims to hold ${length}`);
  const codec = bytes.readUInt8(0);
  return {
    codec: codec % FOLLOWS,
    follows: codec >= FOLLOWS,
    packedLength,
    length,
    checksum: bytes.readUInt32BE(9),
  };
}

/** Takes over `original`. What does not shrink is stored. `previous`: the block before, for a codec that can refer to it. */
export async function packBlock(
  original: Loan,
  compression: Compression | undefined,
  previous?: Buffer,
): Promise<PackedBlock> {
  const { bytes } = original;
  const alone = compression && codecOf(compression.codec);
  if (compression !== undefined && alone !== undefined) {
    const codec = (previous && alone.after?.(previous)) ?? alone;
    const target = borrow(bytes.length - 1);
    const size = await inTurn(compression, () => codec.pack(bytes, target.bytes, compression.level));
    if (size > 0) {
      const head = headOf(PLUGINS[compression.codec].id + (codec === alone ? 0 : FOLLOWS), size, bytes);
      original.release();
      return { head, body: { bytes: target.bytes.subarray(0, size), release: () => target.release() } };
    }
    target.release();
  }
  return { head: headOf(STORED, bytes.length, bytes), body: original };
}

async function expand(head: BlockHead, body: Loan, previous: Buffer | undefined): Promise<Loan> {
  const name = CODEC_NAMES.find((one) => PLUGINS[one].id === head.codec);
  const alone = name && codecOf(name);
  if (alone === undefined) throw new ProtocolError(`a block has the unknown codec ${head.codec}`);
  const codec = head.follows ? previous && alone.after?.(previous) : alone;
  if (codec === undefined) throw new ProtocolError('a block refers to an earlier one, which it cannot');
  const target = borrow(head.length);
  const size = await codec.unpack(body.bytes, target.bytes);
  body.release();
  if (size !== head.length) throw new ProtocolError(`a block cannot be decompressed with ${name}`);
  return target;
}

/** Takes over `body`. Rejects with a ProtocolError unless the result is what was packed. */
export async function unpackBlock(head: BlockHead, body: Loan, previous?: Buffer): Promise<Loan> {
  const original = head.codec === STORED ? body : await expand(head, body, previous);
  if (original.bytes.length !== head.length || zlib.crc32(original.bytes) !== head.checksum)
    throw new ProtocolError('a block has a wrong checksum: it was damaged on the way');
  return original;
}
