/** A gzipped tar archive of a few text files, made and read in memory: nothing in one ever reaches the file system. */
import zlib from 'node:zlib';

const BLOCK = 512;
/** Bytes of an unpacked archive. */
export const LARGEST_ARCHIVE = 256 * 1024 * 1024;
const FOLDER = 'udrbd-report/';

const padded = (length: number): number => Math.ceil(length / BLOCK) * BLOCK;
const octal = (value: number, digits: number): string => value.toString(8).padStart(digits, '0');

export function archiveHeader(name: string, size: number, time: number): Buffer {
  const block = Buffer.alloc(BLOCK);
  block.write(name, 0);
  block.write(
    [
      '0000600',
      '0000000',
      '0000000',
      octal(size % 8 ** 11, 11),
      octal(Math.floor(time / 1000), 11),
      ' '.repeat(8) + '0',
    ].join('\0'),
    100,
  );
  // From 8 GiB on, in GNU tar's binary form.
  if (size >= 8 ** 11) block.fill(0, 124, 128).fill(0x80, 124, 125).writeBigUInt64BE(BigInt(size), 128);
  block.write('ustar\u000000', 257);
  block.write(
    `${octal(
      block.reduce((sum, byte) => sum + byte, 0),
      6,
    )}\0`,
    148,
  );
  return block;
}

/** `name`: 100 bytes at most. */
export const archiveMember = (name: string, bytes: Buffer, time: number): Buffer =>
  Buffer.concat([
    archiveHeader(name, bytes.length, time),
    bytes,
    Buffer.alloc(padded(bytes.length) - bytes.length),
  ]);
export const ARCHIVE_END = Buffer.alloc(2 * BLOCK);

export function packArchive(files: ReadonlyMap<string, string>, time: number): Buffer {
  const parts = [...files].map(([name, text]) => archiveMember(FOLDER + name, Buffer.from(text), time));
  return zlib.gzipSync(Buffer.concat([...parts, ARCHIVE_END]));
}

/** By the names of the files without their folders. Throws where it is not gzipped, or too large. */
export function unpackArchive(archive: Buffer): ReadonlyMap<string, Buffer> {
  const bytes = zlib.gunzipSync(archive, { maxOutputLength: LARGEST_ARCHIVE });
  const files = new Map<string, Buffer>();
  for (let at = 0; at + BLOCK <= bytes.length;) {
    const size = Number.parseInt(bytes.toString('latin1', at + 124, at + 136), 8);
    if (!(size >= 0)) break;
    const [name = ''] = bytes.toString('utf8', at, at + 100).split('\0');
    files.set(name.slice(name.lastIndexOf('/') + 1), bytes.subarray(at + BLOCK, at + BLOCK + size));
    at += BLOCK + padded(size);
  }
  return files;
}
