/** A loop device does not tell of its last close: the host looks when a peer wants to leave. */
import { DiskState } from '../../../src/contract/states';
import { marks, threeSecondaries } from './inside';
import { type Opener } from '../../../src/engine/application-io';
import { type World } from '../../../src/simulation/world/world';
import { type TestHost } from './two-hosts';

function closeUnnoticed(world: World, host: TestHost, unused: Opener[]): void {
  const lookAtOpeners = (done: () => void): void => {
    world.later(0, () => host.machine.input(() => unused.pop()?.close()));
    world.later(20, () => host.machine.input(done));
  };
  Object.assign(host.engine.settings, { lookAtOpeners });
}

test.each([
  ['a', 'b', true],
  ['b', 'a', true],
  ['a', 'b', false],
] as const)('%s was promoted by an open, %s leaves it; closed unnoticed: %s', (first, second, isClosed) => {
  const { world, [first]: primary, [second]: leaver } = threeSecondaries();
  const file = primary.open(true);
  primary.write(file, 0, new Uint8Array(4096));
  closeUnnoticed(world, primary, isClosed ? [file] : []);
  leaver.must({ command: 'disconnect', resource: 'r0', peerNodeId: primary.nodeId, force: false });
  expect(leaver.disk).toBe(isClosed ? DiskState.UpToDate : DiskState.Outdated);
});

test('who leaves a host that stays Primary has heard that the third one has the last write', () => {
  const { world, a, b, c } = threeSecondaries();
  a.primary();
  const file = a.open(true);
  a.write(file, 0, new Uint8Array(4096));
  closeUnnoticed(world, a, [file]);
  b.must({ command: 'disconnect', resource: 'r0', peerNodeId: a.nodeId, force: false });
  expect(marks(b, c)).toBe(0);
});
