import { dealResyncs } from '../../../src/daemon/workers/resync-turns';

const wants = (minor: number, rank: number) => ({ minor, after: -1, isBusy: true, rank });

test('the turns go to the lowest ranks, whichever worker has them', () => {
  const claims = new Map([
    [1, [wants(0, 7), wants(2, 2)]],
    [2, [wants(1, 7), wants(3, 4), wants(5, 4)]],
    [3, []],
  ]);
  const turns = (limit: number) => [...dealResyncs(claims, limit).values()].map((one) => one.turns);
  expect([1, 3, 4, 9].map(turns)).toEqual([
    [1, 0, 0],
    [1, 2, 0],
    [2, 2, 0],
    [2, 3, 0],
  ]);
});

test('a worker learns of the volumes elsewhere that any volume comes after, and of no others', () => {
  const [first, second] = [
    { minor: 1, after: -1, isBusy: true },
    { minor: 2, after: 1, isBusy: false },
  ];
  const claims = new Map([
    [1, [first, wants(9, 2)]],
    [2, [second]],
    [3, [{ minor: 3, after: 2, isBusy: false }]],
  ]);
  expect([...dealResyncs(claims, 0).values()].map((one) => one.claims)).toEqual([
    [second],
    [first],
    [first, second],
  ]);
});
