/** A Primary without its disk refuses a peer that may have lost writes, but only for as long as that matters. */
import { parseHistory } from '../../../src/simulation/history/parse-history';
import { playHistory } from '../../../src/simulation/history/play-history';

test('a restarted peer is taken back when the disk with its lost writes is attached', () => {
  const history = `hosts 2
    on-no-data-accessible suspend-io
    primary a
    write a 1
    write a 2, 1 ms
    power-off b,
    force-detach a
    up b
    wait
    expect a connection b Connecting
    attach a
    wait
    expect a connection b Connected
    expect b disk UpToDate
    expect b block 2 write-2`;
  expect(playHistory(parseHistory(history))).toBeUndefined();
});
