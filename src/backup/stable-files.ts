/** What destinations on a file system share. */
import fs from 'node:fs';
import path from 'node:path';
import { dropCleanPagesNow } from '../system/file-calls-now';
import { SetupError } from '../command/setup-error';

export function syncFolder(folder: string): void {
  const fd = fs.openSync(folder, 'r');
  fs.fsyncSync(fd);
  fs.closeSync(fd);
}

/** Bytes between two flushes. An application's flush of the same disk has to wait for what the image has in that disk's cache. */
const FLUSH_EVERY = 8 << 20;

/** A file that is being written, through this handle or by another program. */
export class FlushedFile {
  private unflushed = 0;
  /** The last flush. Writing goes on beside it, until the next one is due. */
  private flushed = Promise.resolve();
  private before = this.flushed;

  /** `lookAtSpace` throws if there is too little. */
  constructor(
    readonly handle: fs.promises.FileHandle,
    private readonly lookAtSpace: () => void,
  ) {
    lookAtSpace();
  }

  onWritten(length: number): Promise<void> {
    if ((this.unflushed += length) < FLUSH_EVERY) return this.before;
    this.lookAtSpace();
    this.unflushed = 0;
    this.before = this.flushed;
    this.flushed = this.before.then(() => this.handle.datasync());
    // Reported when it is waited for.
    this.flushed.catch(() => undefined);
    return this.before;
  }
  async close(): Promise<void> {
    await this.flushed;
    await this.handle.sync();
    await this.handle.close();
  }
}

/** Whole or not at all. */
export function replaceFile(file: string, text: string): void {
  const next = `${file}.${process.pid}.new`;
  try {
    fs.writeFileSync(next, text, { mode: 0o600, flush: true });
    fs.renameSync(next, file);
  } finally {
    fs.rmSync(next, { force: true });
  }
  syncFolder(path.dirname(file));
}

export const notStored = (name: string): SetupError =>
  new SetupError(
    `${name} does not give back what was written: its storage is full, or has refused or changed data`,
  );

/** The next read of a flushed file comes from the storage, not from this node's memory. */
export function forgetCached(file: string): void {
  const fd = fs.openSync(file, 'r');
  dropCleanPagesNow(fd);
  fs.closeSync(fd);
}

export function readUncached(file: string): string {
  forgetCached(file);
  return fs.readFileSync(file, 'utf8');
}
