/**
 * What a disk of a lab would lose with its power: for each block that was written and not flushed since, what it held
 * before. The file itself is always up to date, so that a daemon that is merely killed loses nothing, as on a real machine.
 */
import fs from 'node:fs';
import { type Disk } from '../../engine/ports';

const BLOCK = 4096;
/** More than this is not remembered: a disk writes back its cache when that is full. */
const MOST_BLOCKS = 16 * 1024;

export class UnflushedWrites {
  private readonly blocks = new Map<number, Buffer>();

  /** Grows when what is stable changes: what was being read meanwhile may be older than that. */
  private version = 0;

  /** Reads what the range holds before a write to it, and calls `write` then. `isOver`: the disk takes no more requests. */
  remember(disk: Disk, offset: number, length: number, isOver: () => boolean, write: () => void): void {
    const first = offset - (offset % BLOCK);
    const end = Math.min(Math.ceil((offset + length) / BLOCK) * BLOCK, disk.size);
    let isKnown = true;
    for (let at = first; at < end; at += BLOCK) isKnown &&= this.blocks.has(at);
    if (isKnown) return write();
    const { version } = this;
    const before = Buffer.allocUnsafeSlow(end - first);
    disk.read(first, before, {
      onDiskDone: (error) => {
        if (error === 0 && version !== this.version && !isOver())
          return this.remember(disk, offset, length, isOver, write);
        if (error === 0) this.keep(first, before);
        write();
      },
    });
  }
  private keep(first: number, before: Buffer): void {
    for (let at = 0; at < before.length; at += BLOCK)
      if (!this.blocks.has(first + at)) this.blocks.set(first + at, before.subarray(at, at + BLOCK));
    for (const at of this.blocks.keys()) {
      if (this.blocks.size <= MOST_BLOCKS) break;
      this.blocks.delete(at);
    }
  }
  /** These bytes are on stable storage, whatever else is not. */
  reached(offset: number, bytes: Uint8Array): void {
    for (let at = offset - (offset % BLOCK); at < offset + bytes.length; at += BLOCK) {
      const from = Math.max(at, offset);
      this.blocks.get(at)?.set(bytes.subarray(from - offset, at + BLOCK - offset), from - at);
    }
  }
  /** That range was discarded or zeroed, and is on stable storage. */
  forget(offset: number, length: number): void {
    for (const at of this.blocks.keys())
      if (at >= offset && at + BLOCK <= offset + length) this.blocks.delete(at);
  }
  flushed(): void {
    if (this.blocks.size > 0) this.version++;
    this.blocks.clear();
  }
  /** The power is gone: the disk holds what it held at the last flush. */
  lose(file: string): void {
    const fd = fs.openSync(file, 'r+');
    for (const [at, bytes] of this.blocks) fs.writeSync(fd, bytes, 0, bytes.length, at);
    fs.closeSync(fd);
    this.blocks.clear();
  }
}
