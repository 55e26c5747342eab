import fs from 'node:fs';
import { cFunction, checked } from '../../src/system/libc';
import { addressOf, alignedMemory } from '../../src/system/memory';
import { watchDescriptor } from '../../src/system/watch-descriptor';

const access = cFunction<[string, number]>('int access(const char *, int)');
const pipe = cFunction<[Int32Array]>('int pipe(int *)');

describe('calls of the C library', () => {
  test('a failure is a negative errno, on the event loop and on a thread', async () => {
    expect(access('/', 0)).toBe(0);
    expect(access('/no/such/file', 0)).toBe(-2);
    const paths = ['/', '/no/such/file', '/dev/null/below'];
    expect(await Promise.all(paths.map((path) => access.onThread(path, 0)))).toEqual([0, -2, -20]);
  });
  test('a checked failure is thrown as Node throws it', () => {
    expect(() => checked(access('/no/such/file', 0), 'access', '/no/such/file')).toThrow(
      expect.objectContaining({ code: 'ENOENT', errno: -2, syscall: 'access', path: '/no/such/file' }),
    );
  });
  test('a thousand calls may wait for a thread', async () => {
    const results = await Promise.all(Array.from({ length: 1000 }, () => access.onThread('/', 0)));
    expect(new Set(results)).toEqual(new Set([0]));
  });
  test('a watched descriptor reports that it can be read', async () => {
    const ends = new Int32Array(2);
    checked(pipe(ends), 'pipe');
    const [reader = -1, writer = -1] = ends;
    const read = new Promise<string>((resolve) => {
      const watch = watchDescriptor(reader, () => {
        const bytes = Buffer.alloc(16);
        resolve(bytes.toString('latin1', 0, fs.readSync(reader, bytes)));
        watch.close();
      });
    });
    fs.writeSync(writer, 'hello');
    expect(await read).toBe('hello');
    for (const fd of ends) fs.closeSync(fd);
  });
  test.each([16384, 65536])('memory for pages of %i bytes has its first and last page to itself', (page) => {
    const { bytes, address } = alignedMemory(page + 4096, page);
    expect(address % page).toBe(0);
    expect(bytes.buffer.byteLength - bytes.byteOffset).toBeGreaterThanOrEqual(2 * page);
  });
  test('aligned memory begins at a page boundary', () => {
    for (const length of [512, 4096, 1 << 20]) {
      const { bytes, address } = alignedMemory(length);
      expect([bytes.length, address % 4096, addressOf(bytes)]).toEqual([length, 0, address]);
    }
  });
});
