import { DeviceBitmap } from '../../../../src/engine/bitmap/device-bitmap';

const BIT = { from: 3, end: 4 };
const first = { writer: 2, dagtag: 10 };
const second = { writer: 2, dagtag: 20 };

function withProvisionalBit(): DeviceBitmap {
  const bitmap = new DeviceBitmap(1024, 2, 4096);
  bitmap.setBits(1, 3, 4);
  for (const slot of [0, 1]) bitmap.setProvisional(slot, BIT, first);
  return bitmap;
}

test('the peer ack clears a provisional bit, but not one that was set before', () => {
  const bitmap = withProvisionalBit();
  for (const slot of [0, 1]) bitmap.clearProvisional(slot, BIT, first);
  expect([bitmap.count(0), bitmap.count(1)]).toEqual([0, 1]);
});

test('a bit of two writes waits for the later peer ack', () => {
  const bitmap = withProvisionalBit();
  bitmap.setProvisional(0, BIT, second);
  bitmap.clearProvisional(0, BIT, first);
  expect(bitmap.count(0)).toBe(1);
  bitmap.clearProvisional(0, BIT, second);
  expect(bitmap.count(0)).toBe(0);
});

test.each<[string, (bitmap: DeviceBitmap) => unknown]>([
  ['a write that the peer lacks', (bitmap) => bitmap.setRange(0, 25, 1)],
  ['a full sync', (bitmap) => bitmap.setAll(0)],
  ["the peer's bitmap", (bitmap) => bitmap.orSlotWord(0, 0, 1 << 3)],
  ['a resync from another node', (bitmap) => bitmap.spreadSlot(1)],
  ['a copied slot', (bitmap) => bitmap.copySlot(1, 0)],
  ['a second Primary', (bitmap) => bitmap.setProvisional(0, BIT, { writer: 3, dagtag: 1 })],
  ['a lost connection', (bitmap) => bitmap.keepProvisional()],
])('the bit stays after %s', (_, change) => {
  const bitmap = withProvisionalBit();
  change(bitmap);
  bitmap.setProvisional(0, BIT, second);
  for (const ack of [first, second]) bitmap.clearProvisional(0, BIT, ack);
  expect(bitmap.anyInRange(0, 24, 8)).toBe(true);
});
