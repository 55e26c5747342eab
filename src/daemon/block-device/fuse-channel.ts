/** Mounting a FUSE file system, and reading its requests from /dev/fuse within the event loop. */
import fs from 'node:fs';
import os from 'node:os';
import { mountFuse } from '../../system/mounts';
import { readAt } from '../../system/pinned-memory';
import { writeQuickly } from '../../system/quick-writes';
import { type DescriptorWatch, watchDescriptor } from '../../system/watch-descriptor';
import { type Slab, slabPool } from '../network/receive-memory';
import { readLimit, REQUEST_BUFFER } from './fuse-codec';
import { RequestMemory } from './request-memory';

/** Taken from the module once: a bundle looks up what is imported with every use. */
const files = fs;

/** Requests read in one go before others get their turn. */
const BURST = 16;
/** Bursts as long as expected before one request more is looked for: at first, and at most. */
const SHORTEST_WAIT = 2;
const LONGEST_WAIT = 64;

export interface RequestReader {
  /** Takes one request, `length` bytes at `from`. Who needs them longer adds a user to the slab, until `release`. */
  onRequest(slab: Slab, from: number, length: number): void;
  /** Runs `action`, which takes all requests that are there. */
  together(action: () => void): void;
  /** The kernel has ended the connection: unmounted, or aborted. */
  onEnd(): void;
}

/**
 * How many requests to expect. To find none costs five times as much as to read one, so what is there behind as many
 * as last time is mostly left to the event loop, which finds it soon.
 */
export class BurstLength {
  expected = 1;
  private wait = SHORTEST_WAIT;
  private inARow = 0;
  private grew = false;

  /** `length` requests were read; `empty`: the next read found nothing. */
  was(length: number, empty: boolean): void {
    if (empty) {
      // Looked for one more in vain.
      this.wait = length === this.expected - 1 ? Math.min(this.wait * 2, LONGEST_WAIT) : SHORTEST_WAIT;
      this.expected = Math.max(1, length);
      this.inARow = 0;
      this.grew = false;
    } else if (length >= this.expected) {
      // The first one after it grew: there was more.
      if (this.inARow === 0 && this.grew) this.wait = SHORTEST_WAIT;
      this.grew = false;
      if (++this.inARow < this.wait || this.expected === BURST) return;
      this.expected++;
      this.inARow = 0;
      this.grew = true;
    }
  }
}

/** Returns the descriptor by which the file system is served. `options` begin with `rootmode=`. */
export async function openFuse(
  source: string,
  point: string,
  options: string,
  largest?: number,
): Promise<number> {
  const fd = fs.openSync('/dev/fuse', 'r+');
  try {
    await mountFuse(source, point, `fd=${fd},user_id=0,group_id=0,${readLimit(largest)},${options}`);
  } catch (error) {
    fs.closeSync(fd);
    throw error;
  }
  return fd;
}

/** What a read gives when the connection is over. */
const ENDED = [-os.constants.errno.ENODEV, -os.constants.errno.ECONNABORTED];
let sharedMemory: RequestMemory | undefined;

export class FuseChannel {
  private readonly memory = (sharedMemory ??= new RequestMemory());
  private readonly burst = new BurstLength();
  private watch: DescriptorWatch | undefined;
  /** From then on the descriptor's number may be another file's. */
  private over = false;

  /** Takes over the descriptor. */
  constructor(
    readonly fd: number,
    private readonly reader: RequestReader,
  ) {
    this.resume();
  }

  private readonly takeAll = (): void => {
    const { memory, burst } = this;
    let count = 0;
    let length = 0;
    while (count < burst.expected && this.watch !== undefined) {
      memory.makeRoom();
      const { slab, at } = memory;
      length = readAt(this.fd, memory.address, REQUEST_BUFFER);
      if (length <= 0) break;
      count++;
      memory.filled(length);
      this.reader.onRequest(slab, at, length);
    }
    burst.was(count, length <= 0);
    if (length >= 0 || !ENDED.includes(length)) return;
    this.close();
    setImmediate(() => this.reader.onEnd());
  };
  get isCrowded(): boolean {
    return this.memory.isCrowded;
  }
  /** One user less. */
  release(slab: Slab): void {
    slabPool.release(slab);
  }

  /** Writes one message; false if nobody waits for it any more. */
  write(pieces: readonly Uint8Array[]): boolean {
    if (this.over) return false;
    try {
      files.writevSync(this.fd, pieces);
      return true;
    } catch {
      // ENOENT: the request was given up meanwhile. ENODEV: unmounted.
      return false;
    }
  }
  writeOne(message: Uint8Array): boolean {
    return !this.over && writeQuickly(this.fd, message, message.length) >= 0;
  }
  pause(): void {
    this.watch?.close();
    this.watch = undefined;
  }
  resume(): void {
    if (!this.over) this.watch ??= watchDescriptor(this.fd, () => this.reader.together(this.takeAll));
  }
  /** Stops serving and leaves the descriptor open, to the caller. */
  giveUp(): number {
    this.pause();
    this.over = true;
    return this.fd;
  }
  close(): void {
    if (!this.over) fs.closeSync(this.giveUp());
  }
}
