/** Which versions of each block of a device may be read: the last one that was flushed, or a later one. */

export const BLOCK_BYTES = 4096;

/** The bytes of version `version` of a block: its number and the version, again and again. Version 0 is a new disk's zeros. */
export function bytesOf(block: number, version: number): Buffer {
  const bytes = Buffer.alloc(BLOCK_BYTES);
  if (version === 0) return bytes;
  for (let at = 0; at < BLOCK_BYTES; at += 8) {
    bytes.writeUInt32LE(block, at);
    bytes.writeUInt32LE(version, at + 4);
  }
  return bytes;
}

export class WrittenBlocks {
  private readonly flushed: Uint32Array;
  private lastVersion = 0;
  flushes = 0;

  constructor(readonly count: number) {
    this.flushed = new Uint32Array(count);
  }
  nextVersion(): number {
    return ++this.lastVersion;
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
        const version = bytes.readUInt32LE(4);
        if (version < wanted || !bytesOf(block, version).equals(bytes))
          return `block ${block} holds version ${version} or parts of it, flushed was ${wanted}`;
      }
      return undefined;
    };
  }
}
