/** A resync that only one side has decided on gets no bitmap (handshake/expect-bitmap.ts). */
import { ReplicationState } from '../../../src/contract/states';
import { expectBitmap } from '../../../src/engine/handshake/expect-bitmap';
import { decideAlone, peerOf, threeSecondaries } from './inside';

test('each wait for a bitmap has its own ten seconds', () => {
  const { world, a, b } = threeSecondaries();
  const waitForBitmap = (): void => {
    decideAlone(b, a, ({ next }) => (next.repl = ReplicationState.WFBitMapT));
    const peer = peerOf(b, a);
    b.machine.input(() => expectBitmap(peer.connection, [peer]));
  };
  waitForBitmap();
  world.run(1000);
  decideAlone(b, a, ({ next }) => (next.repl = ReplicationState.Established));
  world.run(8000);
  waitForBitmap();
  world.run(9000);
  expect(b.replication(a)).toBe(ReplicationState.WFBitMapT);
  expect(b.kernelLog()).not.toContain('No bitmap for the resync');
  world.run(2000);
  expect(b.kernelLog()).toContain('No bitmap for the resync');
});
