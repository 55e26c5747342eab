import * as fc from 'fast-check';
import { addRange, type SectorRange, without } from '../../../../src/engine/sector-range';

const range = fc.record({ sector: fc.nat(100_000), sectors: fc.integer({ min: 1, max: 2048 }) });

test('a list of ranges covers all that was added, and stays short', async () => {
  await fc.assert(
    fc.property(fc.array(range, { maxLength: 600 }), (added) => {
      const ranges = added.reduce<readonly SectorRange[]>(addRange, []);
      expect(ranges.length).toBeLessThanOrEqual(256);
      for (const one of added) expect(without(one, ranges)).toEqual([]);
    }),
    { numRuns: 50 },
  );
});

test('ranges that follow on each other are one', () => {
  const inTurn = Array.from({ length: 1000 }, (_, i) => ({ sector: i * 8, sectors: 8 }));
  expect(inTurn.reduce<readonly SectorRange[]>(addRange, [])).toEqual([{ sector: 0, sectors: 8000 }]);
});
