/** An image that is read once, from its beginning: a file, standard input, a member of an archive, or a qcow2 file. */
import fs from 'node:fs';
import { promisify } from 'node:util';
import { errorCode, errorText } from '../../program/system-error';
import { seek, sizeOf } from '../../system/file-calls';
import { SetupError } from '../../command/setup-error';
import { ServedImage } from '../chain/qcow2';
import { PIECE, piecesOf } from '../pieces';

const read = promisify(fs.read);
const ENXIO = 6;
/** Holes are skipped in multiples of this, which every block size divides. */
const BLOCK = 4096;

/** Without bytes it is a hole. They are valid until the next one is asked for. */
export interface Part {
  readonly offset: number;
  readonly length: number;
  readonly bytes?: Uint8Array | undefined;
}
/** The first part is the image's first piece, with its bytes. An empty image has none. */
export type Parts = AsyncGenerator<Part, void>;

export class Input {
  /** A stream does not deliver. */
  isWaiting = false;
  /** Of a stream: how far it has been read, and its first piece. */
  private position = 0;
  private constructor(
    readonly name: string,
    private readonly fd: number,
    /** Bytes; undefined for a stream, which can only be read forwards. */
    readonly size: number | undefined,
    /** Of the program that writes the stream. */
    private readonly failure?: Promise<string | undefined>,
    readonly head = Buffer.alloc(0),
  ) {}

  static async open(file: string): Promise<Input> {
    let bare: Input;
    try {
      const fd = file === '-' ? 0 : fs.openSync(file, 'r');
      const status = fs.fstatSync(fd);
      const size = status.isFile() || status.isBlockDevice() ? await sizeOf(fd) : undefined;
      bare = new Input(file === '-' ? 'standard input' : file, fd, size);
    } catch (error) {
      throw new SetupError(`cannot read ${file}: ${errorText(error)}`);
    }
    return Input.withHead(bare);
  }

  /** `failure`: why the program that writes to `fd` has failed, once it has ended. */
  static ofStream(name: string, fd: number, failure: Promise<string | undefined>): Promise<Input> {
    return Input.withHead(new Input(name, fd, undefined, failure));
  }

  private static async withHead(bare: Input): Promise<Input> {
    const input = new Input(
      bare.name,
      bare.fd,
      bare.size,
      bare.failure,
      Buffer.from(await bare.read(0, new Uint8Array(PIECE))),
    );
    input.position = bare.position;
    return input;
  }

  /** The part of `memory` that is filled: all of it, but at the end. */
  async read(offset: number, memory: Uint8Array): Promise<Uint8Array> {
    const isStream = this.size === undefined;
    let done = isStream && offset < this.head.length ? this.head.copy(memory, 0, offset) : 0;
    if (isStream) await this.skipTo(offset);
    for (let count = 1; count > 0 && done < memory.length; done += count)
      count = await this.readSome(memory.subarray(done), isStream ? null : offset + done);
    return memory.subarray(0, done);
  }
  private async skipTo(offset: number): Promise<void> {
    const memory = new Uint8Array(Math.max(0, Math.min(PIECE, offset - this.position)));
    while (this.position < offset)
      if ((await this.readSome(memory.subarray(0, offset - this.position), null)) === 0) return;
  }
  private async readSome(into: Uint8Array, at: number | null): Promise<number> {
    this.isWaiting = true;
    for (; ; await new Promise((resolve) => setTimeout(resolve, 1))) {
      try {
        const { bytesRead } = await read(this.fd, into, 0, into.length, at);
        this.position += bytesRead;
        this.isWaiting = false;
        const problem = bytesRead === 0 && into.length > 0 ? await this.failure : undefined;
        if (problem !== undefined) throw new Error(problem);
        return bytesRead;
      } catch (error) {
        if (errorCode(error) !== 'EAGAIN')
          throw new SetupError(`cannot read ${this.name}: ${errorText(error)}`);
      }
    }
  }
  /** Bytes of the hole that begins there. */
  private async holeAt(offset: number): Promise<number> {
    if (this.size === undefined) return 0;
    const found = await seek(this.fd, offset, 'data');
    return Math.max(0, (found === -ENXIO ? Math.min(this.size, await sizeOf(this.fd)) : found) - offset);
  }

  /** They end early if the input does. */
  async *parts(start = 0, size = Infinity): Parts {
    const memory = new Uint8Array(PIECE);
    for (let offset = 0; offset < size;) {
      const hole = offset === 0 ? 0 : Math.min(size - offset, await this.holeAt(start + offset));
      if (hole >= BLOCK) yield { offset, length: hole - (hole % BLOCK) };
      offset += hole - (hole % BLOCK);
      const bytes = await this.read(start + offset, memory.subarray(0, Math.min(PIECE, size - offset)));
      if (bytes.length > 0) yield { offset, length: bytes.length, bytes };
      if (bytes.length < PIECE) return;
      offset += PIECE;
    }
  }
}

export async function* partsOfQcow2(file: string): Parts {
  const served = await ServedImage.open(file, 'read');
  const [{ image }, memory] = [served, new Uint8Array(PIECE)];
  const part = async (offset: number, length: number): Promise<Part> => {
    const bytes = memory.subarray(0, length);
    await image.read(offset, bytes);
    return { offset, length, bytes };
  };
  try {
    yield await part(0, Math.min(PIECE, image.size));
    for await (const range of image.ranges(PIECE))
      if (range.isHole) yield range;
      else for (const { offset, length } of piecesOf(range)) yield await part(offset, length);
  } finally {
    await served.close();
  }
}
