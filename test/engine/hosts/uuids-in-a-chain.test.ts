/** Hosts that left one after the other meet again, the oldest first: each gets only what it lacks (the scenario `resync`). */
import { type World } from '../../../src/simulation/world/world';
import { type TestHost, threeInSync } from './two-hosts';

function write(world: World, host: TestHost, block: number): void {
  host.primary();
  const opener = host.open(true);
  expect(host.write(opener, block * 4096, new Uint8Array(4096).fill(block + 1))).toBe(0);
  host.machine.input(() => opener.close());
  world.run(1000);
  host.secondary();
}
function leave(host: TestHost, others: readonly TestHost[]): void {
  for (const { nodeId: peerNodeId } of others)
    host.must({ command: 'disconnect', resource: 'r0', peerNodeId, force: false });
}
const amounts = (host: TestHost): string[] =>
  [...host.kernelLog().matchAll(/Began resync as SyncSource \(will sync (\d+ KB)/g)].map(
    ([, kb]) => kb ?? '',
  );

test('a resync from the newest host does not repeat what another one has brought', () => {
  const { world, a, b, c } = threeInSync(1);
  const meet = (source: TestHost, target: TestHost): void => {
    const before = amounts(source).length;
    target.connect(source);
    expect(world.runUntil(() => amounts(source).length > before && target.inSyncWith(source), 60_000)).toBe(
      true,
    );
    expect(amounts(source).slice(before)).toEqual(['4 KB']);
    world.run(1000);
  };
  a.secondary();
  world.run(1000);
  write(world, a, 1);
  leave(c, [a, b]);
  write(world, a, 2);
  leave(b, [a]);
  write(world, a, 3);
  meet(b, c);
  meet(a, c);
});
