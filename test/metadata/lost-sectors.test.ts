/** The list of lost sectors shares the padding of the superblock with what a verify has found. */
import { DifferingBlocks } from '../../src/engine/bitmap/differing-blocks';
import {
  decodeSuperblock09,
  encodeSuperblock09,
  freshSuperblock09,
  type Superblock09,
} from '../../src/metadata/superblock-09';

const stored = (superblock: Superblock09): Superblock09 => decodeSuperblock09(encodeSuperblock09(superblock));
const everyOther = (length: number) =>
  Array.from({ length }, (_, index) => ({ sector: 2 ** 40 + 2 * index, sectors: 1 }));

test('63 ranges come back as they were', () => {
  const lostSectors = everyOther(63);
  expect(stored({ ...freshSuperblock09(1), lostSectors }).lostSectors).toEqual(lostSectors);
});

test('of more ranges no sector is forgotten', () => {
  const back = stored({ ...freshSuperblock09(1), lostSectors: everyOther(200) }).lostSectors ?? [];
  const isListed = (at: number): boolean =>
    back.some(({ sector, sectors }) => sector <= at && at < sector + sectors);
  expect(everyOther(200).filter(({ sector }) => !isListed(sector))).toEqual([]);
});

test('the 128 findings of an earlier release are read, and make room without being forgotten', () => {
  const verifyFindings = Array.from({ length: 128 }, (_, index) => ({
    node: 1,
    from: 2 * index,
    end: 2 * index + 1,
  }));
  const superblock = stored({ ...freshSuperblock09(1), verifyFindings });
  expect(new DifferingBlocks(superblock, 8000).count(1)).toBe(128);
  const back = stored({ ...superblock, lostSectors: everyOther(1) });
  expect([back.lostSectors, back.verifyFindings?.at(-1)]).toEqual([
    everyOther(1),
    { node: 1, from: 126, end: 255 },
  ]);
});
