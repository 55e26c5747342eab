export const sectorBytes = 512;
/** Of a block that one bit of a bitmap stands for. */
export const sectorsPerBlock = 8;
const wordsPerSector = sectorBytes / 4;

/** What a sector holds: the id of a write, or one of these. Garbage is what a disk held before anybody wrote, or a mixture. */
export const [ZEROS, GARBAGE] = [0, -1];

export const describeContent = (content: number): string =>
  content === ZEROS ? 'zeros' : content === GARBAGE ? 'garbage' : `write ${content}`;

function filler(write: number, sector: number): number {
  return Math.imul(Math.imul(write, 0x9e3779b1) ^ sector, 0x85ebca6b) | 1;
}
/** A buffer whose sectors each name the write and their own place: a lost, torn or misplaced sector is recognised. */
export function taggedSectors(write: number, firstSector: number, sectors: number): Uint8Array {
  const words = new Int32Array(sectors * wordsPerSector);
  for (let i = 0; i < sectors; i++) {
    const at = i * wordsPerSector;
    words.fill(filler(write, firstSector + i), at, at + wordsPerSector);
    words[at] = write;
    words[at + 1] = firstSector + i;
  }
  return new Uint8Array(words.buffer);
}

/** Of each sector of `bytes`, which come from sector `first` on. */
export function contentsOf(bytes: Uint8Array, first: number): number[] {
  const words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length / 4);
  const contents: number[] = [];
  for (let at = 0; at < words.length; at += wordsPerSector)
    contents.push(recognise(words, at, first + contents.length));
  return contents;
}

function recognise(words: Int32Array, at: number, sector: number): number {
  const write = words[at] ?? 0;
  const expected = write === ZEROS ? 0 : filler(write, sector);
  if (words[at + 1] !== (write === ZEROS ? 0 : sector | 0)) return GARBAGE;
  for (let i = at + 2; i < at + wordsPerSector; i++) if (words[i] !== expected) return GARBAGE;
  return write;
}
