import { BitmapReceiver, ByteBitmap } from '../../src/wire/bitmap-transfer';

/** A plain packet as DRBD 9.3.5 makes it from blocks of `factor` times 4 KiB: its first word is not widened. */
function packetOf(blocks: readonly number[], factor: number, words: number) {
  const packet = new ByteBitmap(words * 64);
  for (const block of blocks) {
    if (block < 64 * factor) packet.setRange(block, block + 1);
    if (block >= 64) packet.setRange(block * factor, (block + 1) * factor);
  }
  return packet.bytes;
}
function received(bytes: Uint8Array, factor: number) {
  const bitmap = new ByteBitmap(bytes.length * 8);
  new BitmapReceiver(bitmap, 124, factor).take({ type: 'P_BITMAP', bytes });
  return bitmap.bytes;
}

test.each([
  [2, 510],
  [4, 508],
  [16, 64],
  [256, 256],
])('no block is missed of a kernel whose blocks are %i times as large', (factor, words) => {
  const blocks = [0, 5, 63, 70, 100].filter((block) => block * factor < words * 64);
  const bytes = received(packetOf(blocks, factor, words), factor);
  const bits = blocks.flatMap((block) => Array.from({ length: factor }, (_, i) => block * factor + i));
  expect(bits.filter((bit) => ((bytes[bit >> 3] ?? 0) & (1 << (bit & 7))) === 0)).toEqual([]);
});

test('a packet of blocks of 4 KiB is taken as it is', () => {
  expect(received(packetOf([3], 1, 510), 1)).toEqual(packetOf([3], 1, 510));
});
