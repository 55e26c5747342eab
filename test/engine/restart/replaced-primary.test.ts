/** A reloaded Primary takes its role back before it connects, so the cluster refuses it if another node was promoted meanwhile. */
import { layouts } from '../../../src/simulation/explorer/layouts';
import { parseHistory } from '../../../src/simulation/history/parse-history';
import { playHistory } from '../../../src/simulation/history/play-history';

/** The lines of the trace, from the reload on. */
function play(layout: string, history: string): string[] {
  const trace: string[] = [];
  const steps = parseHistory([...(layouts.get(layout) ?? []), history].join('; '));
  expect(playHistory(steps, (line) => trace.push(line))).toBeUndefined();
  return trace.slice(trace.findIndex((line) => line.includes('--- reload')));
}

function expectErrorsAtFirstRefusal(trace: readonly string[]): void {
  const timeOf = (pattern: RegExp): number => parseFloat(trace.find((line) => pattern.test(line)) ?? '');
  const answered = timeOf(/Handshake to peer/);
  expect(timeOf(/after the reload: a peer was promoted meanwhile/) - answered).toBeLessThan(1000);
}

test('a Primary that has lost its disk and its peers is demoted soon enough to attach again', () => {
  const losesAll = 'slow-disk a 11,; slow-disk b 11,; pull b, until change 7; isolate b,; mend b,';
  const returns = 'slow-disk b 12,; write,; heal b c,; heal a b,; reload b';
  expectErrorsAtFirstRefusal(play('tiebreaker-io-error', `manager b; ${losesAll}; ${returns}`));
});

// The node with the lower id asks for the connect, and the other one votes.
test.each(['a', 'c'])(
  'the users of %s get errors once a peer answers, not after the longest wait',
  (host) => {
    const isReplaced = `manager ${host}; idle; isolate ${host}, 16000 ms`;
    const returns = `heal a b,; heal a c,; heal b c,; reload ${host}; busy`;
    expectErrorsAtFirstRefusal(play('three-disks-io-error', `${isReplaced}; ${returns}`));
  },
);
