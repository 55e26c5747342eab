import { SimulatedDigests } from '../../../src/simulation/world/simulated-digests';

const digests = new SimulatedDigests();
const hex = (bytes: Uint8Array | undefined): string | undefined =>
  bytes === undefined ? undefined : Buffer.from(bytes).toString('hex');

test.each(['md5', 'sha1', 'sha256'])('%s and its hmac have the size that they announce', (algorithm) => {
  for (const found of [digests.hash(algorithm), digests.hmac(algorithm, Uint8Array.of(1))]) {
    expect(found?.size).toBeGreaterThan(0);
    expect(found?.digest(new Uint8Array(4096)).length).toBe(found?.size);
  }
});

test('crc32c has its check value, little endian', () => {
  expect(hex(digests.hash('crc32c')?.digest(new TextEncoder().encode('123456789')))).toBe('839206e3');
});

test('unknown algorithms are unknown', () => {
  expect(digests.hash('rot13')).toBeUndefined();
  expect(digests.hmac('crc32c', new Uint8Array(1))).toBeUndefined();
});
