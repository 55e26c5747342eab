import { giveBackAligned, takeAligned } from '../../../src/daemon/disk/aligned-pool';
import { addressOf } from '../../../src/system/memory';

test('buffers of mixed sizes are aligned, and do not overlap', () => {
  const lengths = Array.from({ length: 60 }, (_, index) => 3000 << (index % 11));
  const taken = lengths.map(takeAligned);
  expect(taken.filter(({ bytes }, index) => bytes.length < (lengths[index] ?? 0))).toHaveLength(0);
  let end = 0;
  for (const { bytes, address } of taken.toSorted((one, two) => one.address - two.address)) {
    expect([address % 4096, addressOf(bytes), address >= end]).toEqual([0, address, true]);
    end = address + bytes.length;
  }
  taken.forEach(giveBackAligned);
});

test('the buffers that cannot be freed are those that are kept', () => {
  const take = () => Array.from({ length: 20 }, () => takeAligned(1 << 20));
  const first = take();
  first.toReversed().forEach(giveBackAligned);
  const again = take().map((memory) => first.indexOf(memory));
  expect(again.filter((index) => index >= 0).toSorted()).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
});
