/** A stream may look at shared bytes until the end of the round, and a front end reuses a buffer the moment that its write completes. */
import { peerOf } from './inside';
import { twoInSync } from './two-hosts';

test.each([
  ['A', 0],
  ['C', 1],
])("under protocol %s a diskless Primary shares the application's buffer %d times", (protocol, times) => {
  const { a, b } = twoInSync(1, { protocol });
  a.must({ command: 'detach', minor: 0, force: false, diskless: false });
  const shared = jest.spyOn(peerOf(a, b).connection.link, 'sendSharedData');
  const device = a.open(true);
  expect([a.write(device, 0, new Uint8Array(1 << 16).fill(7)), a.flush(device)]).toEqual([0, 0]);
  expect(shared).toHaveBeenCalledTimes(times);
  expect(b.contents()[0]).toBe(7);
});
