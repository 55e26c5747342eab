/**
 * What the chunks of a disk held before they were changed. A chunk is saved as soon as it is in memory, so that no write
 * waits for the scratch file unless that falls behind. Beyond that queue it takes one bit for each chunk.
 */
import { errorText } from '../../program/system-error';
import { giveBack, pooledMemory } from '../../engine/disk/buffer-pool';
import { type Scratch } from './scratch';
import { MemoryShare } from '../../engine/memory-budget';
import { hostMemory } from '../process/memory-limit';

/** Bytes. */
export const CHUNK = 4096;
/** Bytes on their way from the disk to the scratch file. */
const MOST_IN_MEMORY = 16 << 20;
const ZEROS = Buffer.alloc(1 << 20);

export const chunkStart = (offset: number): number => offset - (offset % CHUNK);

export interface OldChunksOwner {
  /** `hasRoom` may be true again. */
  onRoom(): void;
  fail(reason: string): void;
}

export class OldChunks {
  /** Nothing below this is read any more, so nothing is kept there. */
  passed = 0;
  private readonly saved: Int32Array;
  /** Saved, and not in the file yet; by offset. */
  private readonly inMemory = new Map<number, Uint8Array>();
  private readonly memory = new MemoryShare(hostMemory);

  constructor(
    readonly size: number,
    private readonly scratch: Scratch,
    private readonly owner: OldChunksOwner,
  ) {
    this.saved = new Int32Array(Math.ceil(size / CHUNK / 32));
  }

  /** The first offset of the range whose chunk is saved, or is not; else `end`. */
  find(isSaved: boolean, offset: number, end: number): number {
    for (let chunk = Math.floor(offset / CHUNK); chunk * CHUNK < end;) {
      const word = this.saved[Math.floor(chunk / 32)] ?? 0;
      const bit = chunk % 32;
      const found = (isSaved ? word : ~word) >>> bit;
      if ((found & 1) !== 0) return Math.max(offset, chunk * CHUNK);
      chunk += found === 0 ? 32 - bit : 1;
    }
    return end;
  }

  get hasRoom(): boolean {
    return this.memory.held < MOST_IN_MEMORY && this.memory.room > 0;
  }
  /** Memory for up to 1 MiB of whole chunks, which goes to `save` or `release`. */
  reserve(length: number): Uint8Array {
    this.memory.add(length);
    return pooledMemory(length);
  }
  release(bytes: Uint8Array): void {
    this.memory.add(-bytes.length);
    giveBack(bytes);
    this.owner.onRoom();
  }
  save(offset: number, bytes: Uint8Array): void {
    const starts: number[] = [];
    for (let at = 0; at < bytes.length; at += CHUNK) starts.push(offset + at);
    for (const start of starts) {
      const word = Math.floor(start / CHUNK / 32);
      this.saved[word] = (this.saved[word] ?? 0) | (1 << ((start / CHUNK) % 32));
    }
    if (ZEROS.compare(bytes, 0, bytes.length, 0, bytes.length) === 0) return this.release(bytes);
    for (const start of starts)
      this.inMemory.set(start, bytes.subarray(start - offset, start - offset + CHUNK));
    this.scratch.write(offset, bytes).then(
      () => {
        for (const start of starts) this.inMemory.delete(start);
        this.release(bytes);
      },
      (error) => {
        // The chunks stay readable until the backup has ended.
        this.memory.add(-bytes.length);
        this.failed(error);
      },
    );
  }

  /** `bytes` have just come from the disk: puts back what has been saved of them. False if that has failed. */
  async putBack(offset: number, bytes: Uint8Array): Promise<boolean> {
    const end = offset + bytes.length;
    const inFile: [from: number, to: number][] = [];
    for (let at = this.find(true, offset, end); at < end;) {
      const to = Math.min(end, chunkStart(at) + CHUNK);
      const kept = this.inMemory.get(chunkStart(at));
      if (kept === undefined) inFile.push([at, to]);
      else bytes.set(kept.subarray(at % CHUNK, (at % CHUNK) + to - at), at - offset);
      at = this.find(true, to, end);
    }
    const [first, last] = [inFile[0]?.[0], inFile.at(-1)?.[1]];
    if (first === undefined || last === undefined) return true;
    const span = pooledMemory(last - first);
    try {
      await this.scratch.read(first, span);
    } catch (error) {
      this.failed(error);
      return false;
    }
    for (const [from, to] of inFile) bytes.set(span.subarray(from - first, to - first), from - offset);
    giveBack(span);
    return true;
  }

  pass(offset: number): void {
    const passed = offset >= this.size ? this.size : chunkStart(offset);
    if (passed <= this.passed) return;
    if (this.find(true, this.passed, passed) < passed) this.scratch.forget(this.passed, passed - this.passed);
    this.passed = passed;
  }
  async confirm(): Promise<void> {
    await this.scratch.confirm().catch((error: unknown) => this.failed(error));
  }
  private failed(error: unknown): void {
    this.owner.fail(
      `the scratch file for old blocks failed: ${errorText(error)}. Choose another folder with --scratch`,
    );
  }
}
