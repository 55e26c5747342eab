/** The framing of `load-balance-paths yes`: a sequence number and a length before each chunk (wire-protocol.md 4.6). */

export const CHUNK_HEADER_BYTES = 8;

export function writeChunkHeader(into: DataView, sequence: number, bytes: number): void {
  into.setUint32(0, sequence);
  into.setUint32(4, bytes);
}

/** Some bytes of a chunk; `isLast` ends it. */
export interface ChunkPiece {
  readonly sequence: number;
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

/** Cuts what one socket delivers into pieces of chunks, without copying. */
export class ChunkReader {
  private readonly header = new Uint8Array(CHUNK_HEADER_BYTES);
  private readonly view = new DataView(this.header.buffer);
  private headerBytes = 0;
  private left = 0;

  read(bytes: Uint8Array, into: ChunkPiece[]): void {
    for (let at = 0; at < bytes.length;) {
      if (this.headerBytes < CHUNK_HEADER_BYTES) {
        while (this.headerBytes < CHUNK_HEADER_BYTES && at < bytes.length)
          this.header[this.headerBytes++] = bytes[at++] ?? 0;
        if (this.headerBytes < CHUNK_HEADER_BYTES) return;
        this.left = this.view.getUint32(4);
      }
      const length = Math.min(this.left, bytes.length - at);
      this.left -= length;
      const isLast = this.left === 0;
      if (length > 0 || isLast)
        into.push({ sequence: this.view.getUint32(0), bytes: bytes.subarray(at, at + length), isLast });
      at += length;
      if (isLast) this.headerBytes = 0;
    }
  }
}
