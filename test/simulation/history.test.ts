import { parseHistory, parseStep } from '../../src/simulation/history/parse-history';
import { playHistory } from '../../src/simulation/history/play-history';
import { playStep, withCluster } from '../../src/simulation/managed/play-managed';
import { findingOn } from './on-layout';

const play = (...lines: string[]): string | undefined => playHistory(parseHistory(lines.join('\n')));
const apart = ['primary a', 'cut a b', 'write a 1'];

test('a step is over when the next one begins', () => {
  expect(play(...apart, 'expect a out-of-sync b 1', 'heal a b', 'expect a out-of-sync b 0')).toBeUndefined();
});
test('or the next one comes at once, or with a line of the log', () => {
  expect(play('primary a', 'write a 1,', 'expect a unanswered 1')).toBeUndefined();
  expect(play(...apart, 'heal a b, until b: -> SyncTarget', 'expect b disk Inconsistent')).toBeUndefined();
});
test.each([
  ['control', '1'],
  ['data', '0'],
])('acks come by the control stream: a lag of %s', (stream, unanswered) => {
  const lagging = ['primary a', 'write a 1', `lag b a 100 ${stream},`];
  expect(play(...lagging, 'write a 2, 50 ms', `expect a unanswered ${unanswered}`)).toBeUndefined();
});
test('what was expected and is not so fails the history', () => {
  expect(play(...apart, 'expect a generation b same')).toBe('expected a generation b same, found other');
});
test('without a manager every completed write has to stay, unless the history names it', () => {
  const powerCut = [
    'protocol A',
    'primary a',
    'write a 1',
    'hold a b,',
    'write a 2, 5 ms',
    'power-off a,',
    'power-off b',
  ];
  expect(play(...powerCut)).toBe('a is UpToDate and lacks flushed write 1');
  expect(play('may-lose 1 2', ...powerCut)).toBeUndefined();
});
test('a difference that no bitmap covers is found before anybody reads it', () => {
  const { layout, steps } = parseHistory('primary a; write a 1; cut a b');
  const { findings } = withCluster(layout, (cluster) => {
    for (const step of steps) playStep(cluster, step);
    cluster.nodes[1]?.disk.medium.writeNow(4096, new Uint8Array(4096));
    playStep(cluster, parseStep('wait, 200 ms'));
  });
  expect(findings.map(({ text }) => text)).toEqual([
    'block 1 differs between a and b, and no bitmap would tell them',
  ]);
});
test('the trace follows a block', () => {
  const trace: string[] = [];
  playHistory(parseHistory(apart.join('\n')), (line) => trace.push(line), 1);
  expect(trace.join('\n')).toMatch(/= a Primary UpToDate \| write 1 \|.*\*$/m);
});
test.each([
  ['primary c', "one of its hosts, not 'c'"],
  ['jump a', 'one of up, connect'],
  ['primary a; write a one', "a number, not 'one'"],
  ['wait, 5 s', 'after a comma'],
  ['wait, until change 0', 'with N from 1'],
  ['reaches a role Primary and a colour red', 'one of role'],
])("'%s' is a mistake of the history, not a finding", (line, message) => {
  expect(() => play(line)).toThrow(message);
});

describe('a step that is not reached fails the history', () => {
  test.each([
    'kill a, until packet 99999',
    'kill a, until packet 1 P_DATA from a to b',
    'kill a, until completion 99999',
    'kill a, until partial-write 99999',
    'kill a, until disk-operation 99999',
    'kill a, until change 99999',
    'kill a, until b: no such line',
    'kill a, until b role Primary and a role Primary',
    'up a',
    'power-off b 99999999',
    'fail b volume 1',
    'crash a b',
    'stop-service; write',
    'reaches b: no such line, with a comma',
    'kill b; up b; reaches b disk Inconsistent',
  ])('%s', (steps) => {
    expect(findingOn('tiebreaker', steps)).toContain(`not reached: '${steps.split('; ').at(-1)}'`);
  });
  test('also without a manager', () => {
    expect(play('write a 1')).toMatch(/^not reached: 'write a 1'/);
    expect(play('primary a, until b: no such line')).toMatch(/^not reached/);
  });
  test('unless only a faulty engine would reach it', () => {
    expect(play('primary a', 'maybe write b 1', 'maybe wait, until b role Primary')).toBeUndefined();
  });
});
test.each([
  'reaches b disk Inconsistent and a replication b SyncSource; kill b; up b',
  'kill b; reaches b: Resync done; up b',
  'kill b; up b, until b replication a SyncTarget; expect b disk Inconsistent',
  'kill b; up b, until packet 1 P_RS_DATA_REPLY from a to b; expect b replication a SyncTarget',
])('a history names its situation: %s', (steps) => {
  expect(findingOn('tiebreaker', steps)).toBeUndefined();
});
