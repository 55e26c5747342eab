/** An image that is to be restored: a file, or standard input. */
import fs from 'node:fs';
import { promisify } from 'node:util';
import { errorCode, errorText } from '../../control/program/system-error';
import { seek, sizeOf } from '../../system/file-calls';
import { SetupError } from '../setup-error';

const read = promisify(fs.read);
const ENXIO = 6;
/** Holes are skipped in multiples of this, which every block size divides. */
const BLOCK = 4096;

/** Read once, from its beginning. */
export class ImageSource {
  position = 0;

  /** `size`: bytes; undefined for a stream. */
  private constructor(
    readonly name: string,
    private readonly fd: number,
    readonly size: number | undefined,
  ) {}

  static async open(file: string): Promise<ImageSource> {
    try {
      const fd = file === '-' ? 0 : fs.openSync(file, 'r');
      const status = fs.fstatSync(fd);
      const size = status.isFile() || status.isBlockDevice() ? await sizeOf(fd) : undefined;
      return new ImageSource(file === '-' ? 'standard input' : file, fd, size);
    } catch (error) {
      throw new SetupError(`cannot read ${file}: ${errorText(error)}`);
    }
  }

  /** The part of `memory` that is filled: all of it, but at the end. */
  async next(memory: Uint8Array): Promise<Uint8Array> {
    let done = 0;
    while (done < memory.length) {
      const at = this.size === undefined ? null : this.position + done;
      try {
        const { bytesRead } = await read(this.fd, memory, done, memory.length - done, at);
        if (bytesRead === 0) break;
        done += bytesRead;
      } catch (error) {
        if (errorCode(error) !== 'EAGAIN')
          throw new SetupError(`cannot read ${this.name}: ${errorText(error)}`);
        await new Promise((resolve) => setTimeout(resolve, 1));
      }
    }
    this.position += done;
    return memory.subarray(0, done);
  }
  /** Goes past the hole that begins here, if there is one. */
  async skipHole(): Promise<void> {
    if (this.size === undefined) return;
    const found = await seek(this.fd, this.position, 'data');
    const data = found === -ENXIO ? Math.min(this.size, await sizeOf(this.fd)) : found;
    this.position = Math.max(this.position, data - (data % BLOCK));
  }
}
