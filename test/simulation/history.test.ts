import { parseHistory } from '../../src/simulation/history/parse-history';
import { playHistory } from '../../src/simulation/history/play-history';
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
test.each([
  ['primary c', "one of its hosts, not 'c'"],
  ['promote a', 'one of write, read'],
  ['write a one', "a number, not 'one'"],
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
