/**
 * A peer says on one stream that it has refused a write, and on the other that its disk has failed. The explorer's links are equally fast, so
 * it never sees the refusal come first.
 */
import { layouts } from '../../src/simulation/explorer/layouts';
import { parseHistory } from '../../src/simulation/history/parse-history';
import { playHistory } from '../../src/simulation/history/play-history';

const cases = ['two-disks-client', 'two-disks-client-both'].flatMap((layout) =>
  ['fail', 'pull', 'refuse-writes'].flatMap((failure) =>
    [1, 4, 100].map((milliseconds) => [
      layout,
      `lag b c 5 data; ${failure} b, ${milliseconds} ms; kill a; mend b; up a`,
    ]),
  ),
);

test.each(cases)('%s keeps every flushed write: %s', (layout = '', steps) => {
  const settings = (layouts.get(layout) ?? []).filter((line) => line !== 'promise availability');
  expect(playHistory(parseHistory([...settings, steps].join('; ')))).toBeUndefined();
});
