/** Which versions of each block of a device may be read: the last one that was flushed, or a later one. */
import { type RandomStream } from '../../src/simulation/world/random-stream';

export const BLOCK_BYTES = 4096;
/** Blocks that are written at a time. The window moves on, or later writes would repair what a fault has left. */
export const WINDOW = 16;
/** Milliseconds that the window stays at most. */
const WINDOW_STAYS = 500;

/** The bytes of version `version` of a block: its number and the version, again and again. Version 0 is a new disk's zeros. */
export function bytesOf(block: number, version: number): Buffer {
  const bytes = Buffer.alloc(BLOCK_BYTES);
  if (version === 0) return bytes;
  bytes.writeUInt32LE(block, 0);
  bytes.writeUInt32LE(version, 4);
  return bytes.fill(bytes.subarray(0, 8), 8);
}

export const versionIn = (bytes: Buffer): number => bytes.readUInt32LE(4);
export const holds = (bytes: Buffer, block: number, version: number): boolean =>
  bytesOf(block, version).equals(bytes);

export class WrittenBlocks {
  private readonly flushed: Uint32Array;
  private lastVersion = 0;
  private first = 0;
  private movedAt = 0;
  flushes = 0;
  writes = 0;
  reads = 0;

  constructor(readonly count: number) {
    this.flushed = new Uint32Array(count);
  }
  nextVersion(): number {
    return ++this.lastVersion;
  }
  /** The first block of the window. */
  window(): number {
    if (performance.now() - this.movedAt > WINDOW_STAYS) this.moveWindow();
    return this.first;
  }
  moveWindow(): void {
    this.first = (this.first + WINDOW) % this.count;
    this.movedAt = performance.now();
  }
  /** The first block of another window, more often of a recent one. */
  earlierWindow(random: RandomStream): number {
    const back = random.between(1, random.pick([4, this.count / WINDOW - 1]));
    return (this.first + this.count - back * WINDOW) % this.count;
  }
  noteFlushed(versions: ReadonlyMap<number, number>): void {
    for (const [block, version] of versions)
      this.flushed[block] = Math.max(version, this.flushed[block] ?? 0);
    this.flushes++;
  }
  /** To be called before a read. The result says what is wrong with all blocks, if anything is. */
  checker(): (all: Buffer) => string | undefined {
    const least = this.flushed.slice();
    return (all) => {
      for (const [block, wanted] of least.entries()) {
        const bytes = all.subarray(block * BLOCK_BYTES, (block + 1) * BLOCK_BYTES);
        const version = versionIn(bytes);
        if (version < wanted || !holds(bytes, block, version))
          return `block ${block} holds version ${version} or parts of it, flushed was ${wanted}`;
      }
      return undefined;
    };
  }
}
