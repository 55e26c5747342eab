import { parseHistory } from '../../src/simulation/history/parse-history';
import { playHistory } from '../../src/simulation/history/play-history';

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
])("'%s' is a mistake of the history, not a finding", (line, message) => {
  expect(() => play(line)).toThrow(message);
});
