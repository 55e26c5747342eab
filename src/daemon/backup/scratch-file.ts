/** The file for old blocks, which the command has opened. Each block lies at its own offset, and the rest is a hole. */
import fs from 'node:fs';
import { promisify } from 'node:util';
import { reserveOf } from '../../control/channel/backup-line';
import { allocate, AllocateMode, fileSystemSpaceOf } from '../../system/file-calls';
import { MOST_SCATTERED, type PlacedBytes, ScatteredWrites } from '../../system/scattered-writes';
import { ThreadShare } from '../disk/thread-share';

const [read, write, fdatasync] = [promisify(fs.read), promisify(fs.write), promisify(fs.fdatasync)];

/** Bytes that are written between two looks at the free space, at most. */
const LOOK_EVERY = 4 << 20;
/** Writes are collected up to so many bytes, and for so many milliseconds. */
const [BATCH_BYTES, BATCH_AGE] = [1 << 20, 100];

interface Batch {
  readonly writes: PlacedBytes[];
  bytes: number;
  readonly written: Promise<void>;
  /** It takes no more. */
  seal(): void;
}

/** Failures are rejections. */
export interface Scratch {
  write(offset: number, bytes: Uint8Array): Promise<void>;
  read(offset: number, into: Uint8Array): Promise<void>;
  /** Gives the space back, where the file system can. */
  forget(offset: number, length: number): void;
  /** Rejects if the page cache has lost a write, and a read may have given something else. */
  confirm(): Promise<void>;
  close(): void;
}

export class ScratchFile implements Scratch {
  private readonly threads = new ThreadShare();
  private calls = 0;
  private isClosed = false;
  /** Bytes that may be written before the next look. */
  private allowance = 0;
  /** Takes further writes. */
  private batch: Batch | undefined;
  private lastWritten: Promise<unknown> = Promise.resolve();
  private scattered: Promise<ScatteredWrites | undefined> | undefined;

  constructor(private readonly fd: number) {}

  write(offset: number, bytes: Uint8Array): Promise<void> {
    const batch = (this.batch ??= this.newBatch());
    batch.bytes += bytes.length;
    if (batch.writes.push({ offset, bytes }) === MOST_SCATTERED || batch.bytes >= BATCH_BYTES) batch.seal();
    return batch.written;
  }
  /** It is written when it is sealed, and the one before is written. */
  private newBatch(): Batch {
    const writes: PlacedBytes[] = [];
    let onSealed: () => void;
    const seal = (): void => {
      clearTimeout(timer);
      this.batch = undefined;
      onSealed();
    };
    const timer = setTimeout(seal, BATCH_AGE);
    const sealed = new Promise<void>((resolve) => (onSealed = resolve));
    const written = Promise.all([sealed, this.lastWritten]).then(() =>
      this.call(() => this.writeAll(writes)),
    );
    this.lastWritten = written;
    return { writes, bytes: 0, written, seal };
  }
  private async writeAll(writes: readonly PlacedBytes[]): Promise<void> {
    const length = writes.reduce((sum, { bytes }) => sum + bytes.length, 0);
    if ((this.allowance -= length) < 0) await this.lookAtSpace(length);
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
  read(offset: number, into: Uint8Array): Promise<void> {
    return this.call(async () => {
      for (let done = 0; done < into.length;) {
        const { bytesRead } = await read(this.fd, into, done, into.length - done, offset + done);
        if (bytesRead === 0) return void into.fill(0, done);
        done += bytesRead;
      }
    });
  }
  forget(offset: number, length: number): void {
    this.call(() => allocate(this.fd, AllocateMode.punchHole, offset, length)).catch(() => undefined);
  }
  confirm(): Promise<void> {
    return this.call(() => fdatasync(this.fd));
  }

  /** The descriptor stays until the last call has ended: its number could go to a disk. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.batch?.seal();
    this.closeIfIdle();
  }
  private closeIfIdle(): void {
    if (!this.isClosed || this.calls > 0) return;
    fs.close(this.fd, () => undefined);
    void this.scattered?.then((scattered) => scattered?.close());
  }
  private async call(work: () => Promise<unknown>): Promise<void> {
    if (this.isClosed) throw new Error('the backup has ended');
    this.calls++;
    try {
      await this.threads.call(() =>
        this.isClosed ? Promise.reject(new Error('the backup has ended')) : work(),
      );
    } finally {
      this.calls--;
      this.closeIfIdle();
    }
  }
}
