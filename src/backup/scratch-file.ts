/** The file for the old blocks of one volume. Each block lies at its own offset, and the rest is a hole. */
import fs from 'node:fs';
import { promisify } from 'node:util';
import { reserveOf, type ScratchCall } from '../channel/backup-line';
import { allocate, AllocateMode, fileSystemSpaceOf } from '../system/file-calls';
import { MOST_SCATTERED, type PlacedBytes, ScatteredWrites } from '../system/scattered-writes';

const [read, write, fdatasync] = [promisify(fs.read), promisify(fs.write), promisify(fs.fdatasync)];

/** Bytes that are written between two looks at the free space, at most. */
const LOOK_EVERY = 4 << 20;

export class ScratchFile {
  /** Bytes that may be written before the next look. */
  private allowance = 0;
  private lastWritten: Promise<unknown> = Promise.resolve();
  private scattered: Promise<ScatteredWrites | undefined> | undefined;

  constructor(private readonly fd: number) {}

  /** Resolves with the payload of the answer. */
  async serve(call: ScratchCall, payload: Buffer): Promise<readonly Uint8Array[]> {
    if (call.type === 'read') return [await this.read(call.offset, call.length)];
    if (call.type === 'forget') await allocate(this.fd, AllocateMode.punchHole, call.offset, call.length);
    else if (call.type === 'confirm') await fdatasync(this.fd);
    else await (this.lastWritten = this.lastWritten.then(() => this.write(call.ranges, payload)));
    return [];
  }

  private async write(ranges: readonly (readonly [number, number])[], payload: Buffer): Promise<void> {
    if ((this.allowance -= payload.length) < 0) await this.lookAtSpace(payload.length);
    let at = 0;
    const writes = ranges.map(([offset, length]) => ({
      offset,
      bytes: payload.subarray(at, (at += length)),
    }));
    while (writes.length > 0) await this.writeSome(writes.splice(0, MOST_SCATTERED));
  }
  private async writeSome(writes: readonly PlacedBytes[]): Promise<void> {
    const scattered =
      writes.length > 2 ? await (this.scattered ??= ScatteredWrites.open(this.fd)) : undefined;
    for (const { offset, bytes } of (await scattered?.write(writes)) ?? writes)
      for (let done = 0; done < bytes.length;)
        done += (await write(this.fd, bytes, done, bytes.length - done, offset + done)).bytesWritten;
  }
  private async lookAtSpace(wanted: number): Promise<void> {
    const { free, total } = (await fileSystemSpaceOf(this.fd)) ?? { free: 0, total: 0 };
    const room = total === 0 ? Infinity : free - reserveOf(total) - wanted;
    if (room < 0) throw new Error('its file system is nearly full');
    this.allowance = Math.min(LOOK_EVERY, room / 2);
  }
  private async read(offset: number, length: number): Promise<Buffer> {
    const bytes = Buffer.alloc(length);
    for (let done = 0, more = true; more && done < length;) {
      const { bytesRead } = await read(this.fd, bytes, done, length - done, offset + done);
      done += bytesRead;
      more = bytesRead > 0;
    }
    return bytes;
  }
}
