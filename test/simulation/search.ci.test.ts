import { allLayouts, layouts } from '../../src/simulation/explorer/layouts';
import { parseHistory } from '../../src/simulation/history/parse-history';
import { playHistory } from '../../src/simulation/history/play-history';
import { drawInWorld, type Found, searchOne, shortened } from '../../src/simulation/search/search';
import { shortenHistory } from '../../src/simulation/search/shorten-history';
import { RandomStream } from '../../src/simulation/world/random-stream';

const WITHOUT_QUORUM = ['hosts 2', 'manager a'];
const options = {
  layouts: new Map([['two', WITHOUT_QUORUM]]),
  seed: 1,
  limits: [{ faults: 1, operations: 1 }],
};
const replay = ({ lines }: Found): string | undefined =>
  playHistory(parseHistory([...WITHOUT_QUORUM, ...lines].join('; ')));

const found = Array.from({ length: 30 }, (_, index) => searchOne(options, index)).filter((one) => !!one);
const losses = found.filter(({ kind }) => kind === 'lost-write');

test('the search finds the lost writes of a cluster without quorum', () => {
  expect(losses.length).toBeGreaterThan(0);
});

test('each history that it prints fails in the same way when it is replayed', () => {
  expect(losses.map(replay)).toEqual(losses.map(({ text }) => text));
});

test('a shortened history has fewer lines, and still fails', () => {
  const longest = losses.reduce((one, other) => (other.lines.length > one.lines.length ? other : one));
  const short = shortened(longest, WITHOUT_QUORUM, 40);
  expect(short.lines.length).toBeLessThan(longest.lines.length);
  expect(replay(short)).toBe(short.text);
});

test('the same seed draws the same histories', () => {
  expect(Array.from({ length: 30 }, (_, index) => searchOne(options, index)).filter((one) => !!one)).toEqual(
    found,
  );
});

test.each([
  ['drbd84', 'Agreed network protocol version 101'],
  ['congestion', '-> Ahead'],
  ['fencing', 'peer was stonithed'],
  ['reopening', 'auto-demote]'],
] as const)("the world %s comes to '%s'", (world, text) => {
  const logs = (index: number): boolean => {
    const { layout, lines } = drawInWorld(options, world, RandomStream.fromSeed(index));
    let has = false;
    playHistory(
      parseHistory([...(allLayouts.get(layout) ?? []), ...lines].join(';')),
      (line) => (has ||= line.includes(text)),
    );
    return has;
  };
  expect(Array.from({ length: 12 }, (_, index) => index).some(logs)).toBe(true);
});

test('shortening keeps the steps, pauses and settings that the finding needs', () => {
  const lines = ['load burst=9 think=7', 'lag a b 3,', 'kill a, 5 ms', 'fail b, until packet 2', 'up a'];
  const fails = (history: readonly string[]): boolean =>
    [/burst=9/, /kill a/, /fail b, until packet 2/].every((needed) => needed.test(history.join(';')));
  expect(shortenHistory(lines, fails, 100)).toEqual(['load burst=9', 'kill a', 'fail b, until packet 2']);
});

test.each(['hang b, 100 ms; mend b', 'freeze b; thaw b', 'half-reset a b', 'replace b', 'lossy a b 0.1'])(
  "a tiebreaker's cluster keeps every promise after '%s'",
  (steps) => {
    expect(
      playHistory(parseHistory([...(layouts.get('tiebreaker') ?? []), steps].join('; '))),
    ).toBeUndefined();
  },
);
