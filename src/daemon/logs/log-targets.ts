/** Where the daemon's log goes: its file, and standard error. Neither can make the daemon wait, or fail. */
import fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { errorCode } from '../../program/system-error';
import { LineQueue } from './line-queue';

/** Bytes at which the file is set aside as `drbdd.log.1`. */
const LARGEST_FILE = 8 * 1024 * 1024;
/** Milliseconds until a full pipe is tried again. */
const RETRY = 20;
/** tmpfs and ramfs, as statfs(2) numbers them. */
const IN_MEMORY = [0x01021994, 0x858458f6];
const STANDARD_ERROR = 2;

const [open, close, write] = [promisify(fs.open), promisify(fs.close), promisify(fs.write)];
const fstat = promisify(fs.fstat);
const ignore = (): undefined => undefined;

async function writeSoon(fd: number, text: string): Promise<void> {
  const bytes = Buffer.from(text);
  for (let done = 0; done < bytes.length;) {
    try {
      done += (await write(fd, bytes, done)).bytesWritten;
    } catch (error) {
      // Nobody reads, or no space.
      if (errorCode(error) !== 'EAGAIN') return;
      await sleep(RETRY);
    }
  }
}
function writeNow(fd: number | undefined, text: string): void {
  try {
    if (fd !== undefined && text !== '') fs.writeSync(fd, text);
  } catch {
    // As above.
  }
}

export interface LogTarget {
  add(text: string): void;
  /** See `LineQueue.written`. */
  written(patience?: number): Promise<void> | undefined;
  /** Writes what still waits, however long that takes: the process ends. */
  writeRest(): void;
}

export function standardError(): LogTarget {
  const queue = new LineQueue((text) => writeSoon(STANDARD_ERROR, text));
  return {
    add: (text) => queue.add(text),
    written: (patience) => queue.written(patience),
    writeRest: () => writeNow(STANDARD_ERROR, queue.takeWaiting()),
  };
}

export class LogFile implements LogTarget {
  private fd: number | undefined;
  /** A file in memory, as in /run, is written at once: that cannot hang, and needs no thread that a hanging disk may hold. */
  private isInMemory = false;
  private readonly queue = new LineQueue((text) => this.put(text));

  constructor(private readonly file: string) {
    this.openNow();
  }
  private openNow(): void {
    try {
      this.fd = fs.openSync(this.file, 'a', 0o600);
      const stat = fs.fstatSync(this.fd);
      this.isInMemory = stat.isFile() && IN_MEMORY.includes(fs.statfsSync(this.file).type);
    } catch {
      // A full disk or a missing directory must not stop the daemon.
    }
  }
  get isStandardError(): boolean {
    try {
      const [own, error] = [fs.fstatSync(this.fd ?? -1), fs.fstatSync(STANDARD_ERROR)];
      return own.dev === error.dev && own.ino === error.ino;
    } catch {
      return false;
    }
  }

  add(text: string): void {
    if (!this.isInMemory) return this.queue.add(text);
    writeNow(this.fd, text);
    this.setAsideIfFull();
  }
  written(patience?: number): Promise<void> | undefined {
    return this.queue.written(patience);
  }
  writeRest(): void {
    writeNow(this.fd, this.queue.takeWaiting());
  }

  /** All workers of a host append to the file. The first to find it full renames it, and the others open the new one. */
  private setAsideIfFull(): void {
    const own = this.fd === undefined ? undefined : fs.fstatSync(this.fd);
    if (this.fd === undefined || own === undefined || own.size <= LARGEST_FILE) return;
    fs.closeSync(this.fd);
    this.fd = undefined;
    try {
      if (fs.statSync(this.file).ino === own.ino) fs.renameSync(this.file, `${this.file}.1`);
    } catch {
      // Nothing to set aside.
    }
    this.openNow();
  }
  private async put(text: string): Promise<void> {
    const { fd, file } = this;
    if (fd === undefined) return;
    await writeSoon(fd, text);
    const own = await fstat(fd).catch(ignore);
    if (own === undefined || own.size <= LARGEST_FILE) return;
    if ((await fs.promises.stat(file).catch(ignore))?.ino === own.ino)
      await fs.promises.rename(file, `${file}.1`).catch(ignore);
    this.fd = await open(file, 'a', 0o600).catch(ignore);
    await close(fd).catch(ignore);
  }
}
