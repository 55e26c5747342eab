/** A loop device does not tell of its last close: the host looks when a peer wants to leave. */
import { DiskState } from '../../../src/control/contract/states';
import { threeSecondaries } from './inside';

test.each([
  ['a', 'b', true],
  ['b', 'a', true],
  ['a', 'b', false],
] as const)('%s was promoted by an open, %s leaves it; closed unnoticed: %s', (first, second, isClosed) => {
  const { world, [first]: primary, [second]: leaver } = threeSecondaries();
  const file = primary.open(true);
  primary.write(file, 0, new Uint8Array(4096));
  const unused = isClosed ? [file] : [];
  const lookAtOpeners = (done: () => void): void => {
    world.later(0, () => primary.machine.input(() => unused.pop()?.close()));
    world.later(20, () => primary.machine.input(done));
  };
  Object.assign(primary.engine.settings, { lookAtOpeners });
  leaver.must({ command: 'disconnect', resource: 'r0', peerNodeId: primary.nodeId, force: false });
  expect(leaver.disk).toBe(isClosed ? DiskState.UpToDate : DiskState.Outdated);
});
