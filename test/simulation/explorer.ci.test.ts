import { explore } from '../../src/simulation/explorer/explore';
import { layouts } from '../../src/simulation/explorer/layouts';
import { parseHistory, printStep } from '../../src/simulation/history/parse-history';
import { playHistory } from '../../src/simulation/history/play-history';
import { deviceRequest } from '../../src/simulation/cluster/requests';
import { playStep, withCluster } from '../../src/simulation/managed/play-managed';

const exploreOneFault = (settings: string): ReturnType<typeof explore> =>
  explore(parseHistory(`${settings}; manager a`).layout, { faults: 1, placement: 'involved' });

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
  const { layout } = parseHistory('hosts 2; manager a');
  const whole = explore(layout, { faults: 1, placement: 'none' });
  const part = explore(layout, { faults: 1, placement: 'none', histories: 2 });
  expect([whole.left, part.runs, part.left]).toEqual([0, 2, whole.runs - 2]);
});

test('a cluster that stays split up needs an operator', () => {
  expect(playHistory(parseHistory('hosts 3; quorum majority; manager a; isolate a; heal'))).toMatch(
    /a stays StandAlone/,
  );
});

const play = (layout: string, steps: string, trace?: (line: string) => void): string | undefined =>
  playHistory(parseHistory([...(layouts.get(layout) ?? []), steps].join('; ')), trace);

test.each([
  ['reload a', 'a after the reload: resumed'],
  ['crash a', 'a after the crash: resumed'],
  ['down a; up a', 'b info: drbd r0: role( Secondary -> Primary )'],
  ['detach b; attach b', 'Began resync as SyncTarget'],
  ['invalidate b', '[1056 bits set]'],
  ['remove c; add c', 'forget-peer answered 101'],
  ['fail b, until packet 1; mend b', 'disk( Diskless -> Attaching )'],
])("'%s' takes effect, and keeps every promise", (steps, effect) => {
  const trace: string[] = [];
  expect(play('tiebreaker', steps, (line) => trace.push(line))).toBeUndefined();
  const afterwards = trace.slice(trace.findIndex((line) => line.includes('---')));
  expect(afterwards.some((line) => line.includes(effect))).toBe(true);
});

test('an outage breaks the promise of availability only while a majority is well', () => {
  expect(play('three-disks-io-error', 'kill b; kill c')).toBeUndefined();
  expect(play('three-disks-io-error', 'kill b; suspend-io a; resume-io a')).toBeUndefined();

  // a's I/O stops, and no operator has asked for that.
  const { layout } = parseHistory(layouts.get('three-disks-io-error')?.join('; ') ?? '');
  const cluster = withCluster({ ...layout, promisesAvailability: true }, (one) => {
    one.nodes[0]?.ask(deviceRequest('suspend-io'));
    for (const step of parseHistory('kill b').steps) playStep(one, step);
  });
  expect(cluster.findings.map(({ text }) => text).join()).toMatch(/a does not serve although/);
});

test('a write that fewer disks have than the options ask for is found', () => {
  // b's disk keeps nothing, and does not say so.
  const { layout } = parseHistory('hosts 2; manager a; quorum majority; quorum-minimum-redundancy 2');
  const cluster = withCluster({ ...layout, promisesAvailability: true }, (one) => {
    for (const { disk } of one.nodes.slice(1)) disk.medium.write = () => undefined;
    playStep(one, { verb: 'wait', words: [], pause: 100 });
  });
  expect(cluster.findings.map(({ kind }) => kind)).toEqual(['broken-invariant', 'too-few-copies']);
});

test.each(['kill a', 'kill a,', 'wait, 5 ms', 'heal a b, until packet 7', 'up a, until a: Began resync'])(
  "'%s' is printed as it was read",
  (line) => expect(parseHistory(line).steps.map(printStep)).toEqual([line]),
);
