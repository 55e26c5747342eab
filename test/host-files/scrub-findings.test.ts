/** Lists of damage: exact counts at any length, and the exchange between nodes. */
import {
  BLOCK,
  blocksIn,
  type Damage,
  joined,
  type Stretch,
  unpacked,
  type VolumeRecord,
  withStretch,
} from '../../src/host-files/scrub/findings';
import { isVolumeRecord } from '../../src/host-files/scrub/records';
import {
  emptyRecord,
  type Findings,
  merged,
  versionsAfter,
} from '../../src/host-files/scrub/shared-findings';
import { RandomStream } from '../../src/simulation/world/random-stream';

const damageAt = (block: number, wrong = 'beta'): Damage => ({
  offset: block * BLOCK,
  length: BLOCK,
  blocks: 1,
  groups: [['alpha'], [wrong]],
  wrong: [wrong],
});
const stretchOf = (from: number, end: number, damaged: readonly Damage[]): Stretch => ({
  offset: from * BLOCK,
  length: (end - from) * BLOCK,
  compared: [],
  missing: [],
  repaired: [],
  readErrors: [],
  busy: [],
  damaged,
});
const blocksOf = ({ damaged }: Findings): number[] =>
  damaged
    .flatMap(unpacked)
    .flatMap(({ offset, blocks }) => Array.from({ length: blocks }, (_, index) => offset / BLOCK + index));

test('30,000 scattered blocks stay known one by one, whatever parts are scrubbed again', () => {
  const random = RandomStream.fromSeed(1);
  let bad = Array.from({ length: 90_000 }, (_, block) => block).filter(() => random.chance(1 / 3));
  let record: VolumeRecord = { ...emptyRecord(0), damaged: joined(bad.map((block) => damageAt(block))) };
  for (let round = 0; round < 20; round++) {
    const from = random.below(90_000);
    const end = from + random.pick([1, 7, 3000]);
    const isInside = (block: number): boolean => from <= block && block < end;
    bad = bad.filter((block) => !isInside(block) || random.chance(0.5));
    record = withStretch(
      record,
      stretchOf(
        from,
        end,
        bad.filter(isInside).map((block) => damageAt(block)),
      ),
    );
    expect(blocksIn(record.damaged)).toBe(bad.length);
  }
  expect(blocksOf(record).join()).toBe(bad.join());
  expect(record.damaged.length).toBeLessThan(4200);
  expect(isVolumeRecord(JSON.parse(JSON.stringify(record)))).toBe(true);
});

test('the count of a range that an earlier release has joined does not grow', () => {
  const record = { ...emptyRecord(0), damaged: [{ ...damageAt(0), length: 1000 * BLOCK, blocks: 500 }] };
  expect(blocksIn(withStretch(record, stretchOf(501, 502, [])).damaged)).toBe(500);
});

describe('between nodes', () => {
  const after = (before: Findings, host: string, ...blocks: readonly number[]): Findings => ({
    damaged: blocks.map((block) => damageAt(block)),
    versions: versionsAfter(before, host),
  });
  const bothWays = (one: Findings, two: Findings): number[][] => [
    blocksOf(merged(one, two)),
    blocksOf(merged(two, one)),
  ];
  const found = after(emptyRecord(0), 'alpha', 3);

  test('a repair ends the finding that it knew', () => {
    expect(bothWays(found, after(found, 'beta'))).toEqual([[], []]);
  });
  test('scrubs that did not know of each other lose no finding', () => {
    expect(bothWays(found, after(emptyRecord(0), 'beta', 3, 5))).toEqual([
      [3, 5],
      [3, 5],
    ]);
  });
  test('the record of an earlier release counts until a scrub that knew it has ended its finding', () => {
    const earlier = { damaged: [damageAt(7)] };
    expect(bothWays(earlier, found)).toEqual([
      [3, 7],
      [3, 7],
    ]);
    expect(bothWays(earlier, after(merged(found, earlier), 'beta'))).toEqual([[], []]);
  });
});
