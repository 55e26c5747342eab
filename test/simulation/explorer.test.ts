import { explore } from '../../src/simulation/explorer/explore';
import { layouts } from '../../src/simulation/explorer/layouts';
import { parseHistory, printStep } from '../../src/simulation/history/parse-history';
import { playHistory } from '../../src/simulation/history/play-history';
import { layoutOf } from '../../src/simulation/cluster/layout';

const exploreOneFault = (settings: string): ReturnType<typeof explore> =>
  explore(layoutOf(parseHistory(settings).settings, 0), { faults: 1, placement: 'involved' });

test('without quorum one cut link loses writes, and the printed history fails in the same way', () => {
  const settings = 'hosts 2; manager a';
  const [failure, ...others] = exploreOneFault(settings).failures;
  const history = failure?.steps.map(printStep).join('; ');
  expect([history, others]).toEqual(['unplug a b', []]);
  expect(failure?.text).toMatch(/is Primary and reads data from before flushed write/);
  expect(playHistory(parseHistory(`${settings}; ${history}`))).toBe(failure?.text);
});

test('a tiebreaker survives every single fault', () => {
  const { runs, failures } = exploreOneFault(layouts.get('tiebreaker')?.join('\n') ?? '');
  expect(failures).toEqual([]);
  // Three nodes die in two ways or are isolated, three links are cut, two disks fail.
  expect(runs).toBeGreaterThanOrEqual(14);
});

test('a limited run says how many histories it has left', () => {
  const layout = layoutOf(parseHistory('hosts 2; manager a').settings, 0);
  const whole = explore(layout, { faults: 1, placement: 'none' });
  const part = explore(layout, { faults: 1, placement: 'none', histories: 2 });
  expect([whole.left, part.runs, part.left]).toEqual([0, 2, whole.runs - 2]);
});

test('a cluster that stays split up needs an operator', () => {
  expect(playHistory(parseHistory('hosts 3; quorum majority; manager a; isolate a; heal'))).toMatch(
    /a stays StandAlone/,
  );
});

test.each(['kill a', 'kill a,', 'wait, 5 ms', 'heal a b, until packet 7', 'up a, until a: Began resync'])(
  "'%s' is printed as it was read",
  (line) => expect(parseHistory(line).steps.map(printStep)).toEqual([line]),
);
