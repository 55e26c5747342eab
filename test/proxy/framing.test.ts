/** Frames and queues give the same bytes however the input is cut. */
import * as fc from 'fast-check';
import { ByteQueue } from '../../src/proxy/buffer/byte-queue';
import { PAGE } from '../../src/proxy/buffer/pages';
import { chooseCompression } from '../../src/proxy/codecs/choose';
import { frameHead, FrameReader, MAGIC, messageFrame } from '../../src/proxy/link/frames';
import { ProtocolError } from '../../src/options/proxy/proxy-error';
import { prose } from './proxies';

function read(pieces: readonly Buffer[]): string {
  let seen = '';
  const reader = new FrameReader({
    onMessage: (name, numbers) => (seen += `<${name} ${numbers.join()}>`),
    onStream: (name, bytes) => (seen += name === 'data' ? bytes.toString() : bytes.toString().toUpperCase()),
  });
  for (const piece of pieces) reader.push(piece);
  return seen;
}

test('frames are read alike wherever the stream is cut', () => {
  const stream = Buffer.concat([
    ...[MAGIC, messageFrame('chosen'), messageFrame('delivered', 1, 2, 2 ** 32 - 1)],
    ...[frameHead('data', 3), Buffer.from('abc'), frameHead('data', 0)],
    ...[frameHead('control', 2), Buffer.from('de'), messageFrame('close')],
  ]);
  for (let one = 0; one <= stream.length; one++)
    for (let two = one; two <= stream.length; two++)
      expect(read([stream.subarray(0, one), stream.subarray(one, two), stream.subarray(two)])).toBe(
        '<chosen ><delivered 1,2,4294967295>abcDE<close >',
      );
});

test('any other bytes are frames or a ProtocolError', async () => {
  const bytes = fc.array(fc.oneof(fc.constant(0), fc.nat(16), fc.nat(255)));
  await fc.assert(
    fc.property(bytes, (values) => {
      try {
        read([MAGIC, Buffer.from(values)]);
      } catch (error) {
        expect(error).toBeInstanceOf(ProtocolError);
      }
    }),
  );
});

test('a queue gives back what was pushed, and lent bytes stay as they are', async () => {
  const source = prose(12 * PAGE);
  const size = fc.oneof(fc.constantFrom(1, PAGE - 1, PAGE), fc.integer({ min: 1, max: PAGE }));
  const steps = fc.array(fc.tuple(size, size), { maxLength: 12 });
  const property = fc.property(steps, (sizes) => {
    const queue = new ByteQueue();
    let pushed = 0;
    const loans = sizes.map(([more, wanted]) => {
      queue.push(source.subarray(pushed, (pushed += more)));
      return queue.takeWhole(Math.min(wanted, queue.length));
    });
    const taken = Buffer.concat(loans.map(({ bytes }) => bytes));
    for (const loan of loans) loan.release();
    expect(taken.equals(source.subarray(0, pushed - queue.length))).toBe(true);
    queue.clear();
  });
  await fc.assert(property, { numRuns: 40 });
});

test('slow codecs are spared random data, and zlib stands in for a codec that one proxy lacks', () => {
  const random = Buffer.alloc(PAGE);
  for (let at = 0, seed = 1; at < PAGE; at++) random[at] = (seed = (seed * 48271) % 0x7fffffff) >> 8;
  const lzma = { codec: 'lzma', level: 6 } as const;
  expect(chooseCompression(random, lzma, ['zlib', 'lzma'])).toBeUndefined();
  expect(chooseCompression(prose(PAGE), lzma, ['zlib', 'lzma'])).toBe(lzma);
  expect(chooseCompression(prose(PAGE), lzma, ['zlib'])?.codec).toBe('zlib');
});
