/** Makes a part of a disk read as zeroes. Only what does not already is written, so sparse files and thin volumes stay so. */
import fs from 'node:fs';
import { errorCode } from '../../program/system-error';
import { seek } from '../../system/file-calls';
import { alignedMemory } from '../../system/memory';

const CHUNK = 1024 ** 2;
const ENXIO = 6;

/** Through the page cache, a write could take along the neighbouring blocks, which are in use. */
function openDirectly(disk: string): number {
  try {
    return fs.openSync(disk, fs.constants.O_RDWR | fs.constants.O_DIRECT);
  } catch (error) {
    if (errorCode(error) !== 'EINVAL') throw error;
    return fs.openSync(disk, 'r+');
  }
}

async function nextData(fd: number, at: number): Promise<number> {
  const found = await seek(fd, at, 'data');
  return found === -ENXIO ? Infinity : Math.max(at, found - (found % 4096));
}

/** `from` and `to` are multiples of 4096. `beforeWrite` throws if the range is no longer free. */
export async function zeroRange(
  disk: string,
  [from, to]: readonly [number, number],
  beforeWrite: () => Promise<void>,
): Promise<void> {
  const [buffer, zeroes] = [alignedMemory(CHUNK).bytes, alignedMemory(CHUNK).bytes.fill(0)];
  const fd = openDirectly(disk);
  try {
    for (let at = await nextData(fd, from); at < to;) {
      let count = fs.readSync(fd, buffer, 0, Math.min(CHUNK, to - at), at);
      if (count === 0) throw new Error('it has become smaller');
      if (Buffer.compare(buffer.subarray(0, count), zeroes.subarray(0, count)) !== 0) {
        await beforeWrite();
        count = fs.writeSync(fd, zeroes, 0, count, at);
      }
      at = await nextData(fd, at + count);
    }
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
}
