/** Of two hosts that have both written, the one with quorum is the source (engine.md 5.9). */
import { setLink } from './clients';
import { threeInSync } from './two-hosts';

test('both judge by the quorum that the other one has now, not when they last met', () => {
  const { world, a, b, c } = threeInSync(1, {}, { quorum: 'majority' });
  const setQuorum = (quorum: 'off' | 'majority'): void =>
    a.must({ command: 'resource-options', resource: 'r0', setDefaults: false, options: { quorum } });
  a.secondary();
  for (const peer of [b, c]) setLink(world, a, peer, false);
  world.run(30_000);
  setQuorum('off');
  for (const host of [a, b]) {
    host.primary();
    const opener = host.open(true);
    expect(host.write(opener, 0, new Uint8Array(4096).fill(1 + host.nodeId))).toBe(0);
    host.machine.input(() => opener.close());
    world.run(1000);
    host.secondary();
  }
  setQuorum('majority');
  expect(a.engine.minors.get(0)?.now.haveQuorum).toBe(false);
  setLink(world, a, b, true);
  expect(world.runUntil(() => a.inSyncWith(b), 60_000)).toBe(true);
  expect(a.contents()[0]).toBe(1 + b.nodeId);
});
