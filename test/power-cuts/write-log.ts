/** Reads the log of dm-log-writes: the writes of a disk in the order in which they became durable, and marks between them. */
import fs from 'node:fs';

const MAGIC = 0x6a736677736872n;
const [DISCARD, MARK] = [4, 8];

export type Entry = { readonly mark: string } | { readonly offset: number; readonly data: Buffer };

/** Flushes are left out: the kernel logs a write without FUA only at the next one. */
export function readWriteLog(file: string): readonly Entry[] {
  const log = fs.readFileSync(file);
  if (log.readBigUInt64LE(0) !== MAGIC) throw new Error(`${file} is no log of dm-log-writes`);
  const numberAt = (offset: number): number => Number(log.readBigUInt64LE(offset));
  const sector = log.readUInt32LE(24);
  const entries: Entry[] = [];
  for (let at = sector, left = numberAt(16); left > 0; left--) {
    const [offset, length, flags] = [numberAt(at) * sector, numberAt(at + 8) * sector, numberAt(at + 16)];
    if (flags & MARK) entries.push({ mark: log.toString('latin1', at + 32, at + 32 + numberAt(at + 24)) });
    at += sector;
    if (length === 0) continue;
    entries.push({ offset, data: flags & DISCARD ? Buffer.alloc(length) : log.subarray(at, (at += length)) });
  }
  return entries;
}

/** What a disk holds if the power fails at one point. */
export interface Cut {
  /** The last mark before it. */
  readonly mark: string;
  /** The next cut changes it. */
  readonly image: Buffer;
}

/** A cut after every entry, from the first mark on. The disk was all zeros at first. */
export function* cutsOf(entries: readonly Entry[], size: number): Generator<Cut> {
  const image = Buffer.alloc(size);
  let mark: string | undefined;
  for (const entry of entries) {
    if ('mark' in entry) mark = entry.mark;
    else entry.data.copy(image, entry.offset);
    if (mark !== undefined) yield { mark, image };
  }
}
