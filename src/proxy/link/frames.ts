/**
 * What two proxies say to each other, over one TCP connection. Each begins with MAGIC; frames follow: u8 type, u24 length
 * and the payload. Numbers are u32, big endian. docs/internals/proxy.md tells the order.
 */
import { ProtocolError } from '../../options/proxy/proxy-error';

export const MAGIC = Buffer.from('udrbdpxy');
const FRAME_HEAD = 4;
export const LONGEST_PIECE = 256 * 1024;

/** `numbers`: how many the payload holds. The others carry bytes of DRBD's two streams. */
const FRAMES = {
  /** Version, a random identity in two halves, and a bit for each codec and for what greeting.ts offers. */
  hello: { type: 1, numbers: 4 },
  /** The leader has chosen this socket. */
  chosen: { type: 2, numbers: 0 },
  /** Bytes of `data` that have come since the last such frame. Also the sign of life. */
  received: { type: 3, numbers: 1 },
  /** The local DRBD listens; that many bytes of `data` may be sent ahead of `delivered`. */
  ready: { type: 4, numbers: 1 },
  /** Given to DRBD since the last such frame: bytes of `data`, their original size, bytes of `control`. */
  delivered: { type: 5, numbers: 3 },
  /** The last frame of a session. */
  close: { type: 6, numbers: 0 },
  control: { type: 7, numbers: undefined },
  data: { type: 8, numbers: undefined },
} as const;
export type StreamName = 'control' | 'data';
export type Message = Exclude<keyof typeof FRAMES, StreamName>;

const NAMES = new Map(
  (Object.keys(FRAMES) as (keyof typeof FRAMES)[]).map((name) => [Number(FRAMES[name].type), name]),
);

export function frameHead(name: keyof typeof FRAMES, length: number): Buffer {
  const head = Buffer.allocUnsafe(FRAME_HEAD);
  head.writeUInt32BE(FRAMES[name].type * 2 ** 24 + length);
  return head;
}

export function messageFrame(name: Message, ...numbers: readonly number[]): Buffer {
  const payload = Buffer.allocUnsafe(4 * numbers.length);
  numbers.forEach((number, index) => payload.writeUInt32BE(number, 4 * index));
  return Buffer.concat([frameHead(name, payload.length), payload]);
}

export interface FrameHandler {
  onMessage(name: Message, numbers: readonly number[]): void;
  /** Any part of a frame's payload; valid only during the call. */
  onStream(name: StreamName, bytes: Buffer): void;
}

function whoIs(first: Buffer): string {
  if (first[0] === 0x16 || first[0] === 0x15) return 'it uses TLS, and this proxy has no certificates';
  if (first.readUInt32BE(0) === 0x83740267)
    return "it is DRBD itself: in that host's configuration, the connection has to go through a proxy too";
  return "it is not udrbd's drbd-proxy, which cannot pair with LINBIT's or any other";
}

export class FrameReader {
  /** What is being read. */
  private part: 'magic' | 'head' | Message | StreamName = 'magic';
  private missing = MAGIC.length;
  private readonly small = Buffer.alloc(16);
  private filled = 0;

  constructor(public handler: FrameHandler | undefined) {}

  /** Throws ProtocolError. Stops when the handler is taken away, and returns the rest. */
  push(bytes: Buffer): Buffer {
    let at = 0;
    while (at < bytes.length && this.handler !== undefined) {
      const piece = bytes.subarray(at, at + this.missing);
      at += piece.length;
      this.missing -= piece.length;
      if (this.part === 'control' || this.part === 'data') this.handler.onStream(this.part, piece);
      else this.filled += piece.copy(this.small, this.filled);
      while (this.missing === 0) this.finishPart();
    }
    return bytes.subarray(at);
  }

  private finishPart(): void {
    const { part, small, filled } = this;
    this.filled = 0;
    if (part === 'head') return this.readHead();
    this.part = 'head';
    this.missing = FRAME_HEAD;
    if (part === 'magic') {
      if (!small.subarray(0, filled).equals(MAGIC)) throw new ProtocolError(whoIs(small));
    } else if (part !== 'control' && part !== 'data') {
      const numbers = Array.from({ length: filled / 4 }, (_, index) => small.readUInt32BE(4 * index));
      this.handler?.onMessage(part, numbers);
    }
  }
  private readHead(): void {
    const [type, length] = [this.small.readUInt8(0), this.small.readUIntBE(1, 3)];
    const name = NAMES.get(type);
    if (name === undefined) throw new ProtocolError(`a frame has the unknown type ${type}`);
    const { numbers } = FRAMES[name];
    if (numbers === undefined ? length > LONGEST_PIECE : length !== 4 * numbers)
      throw new ProtocolError(`a frame '${name}' cannot have ${length} bytes`);
    this.part = name;
    this.missing = length;
  }
}
