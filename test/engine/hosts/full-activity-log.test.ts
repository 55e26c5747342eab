/** A Secondary whose activity log is full sets the bits of finished writes before their peer acks come. */
import { parseHistory } from '../../../src/simulation/history/parse-history';
import { playHistory } from '../../../src/simulation/history/play-history';

test("an earlier write's peer ack does not clear the bit of a later one", () => {
  // One extent fits into the log, and block 1030 lies in the second.
  const history = parseHistory(
    `hosts 4; diskless d; quorum majority; load scatter=1; blocks 3072
    primary d; write d 0; write d 1, 10 ms
    lag d b 1000 data,; write d 1, 5 ms; write d 1030, 200 ms
    cut d b, 160 ms; flush d, 10 ms; expect d unanswered 0
    power-off d; wait; wait; wait`,
  );
  expect(playHistory(history)).toBeUndefined();
});
