/** Of two hosts whose UUIDs have diverged, the one with quorum is the source (engine.md 5.9), unless the other has completed writes. */
import { setLink } from './clients';
import { type TestHost, threeInSync } from './two-hosts';

function write(host: TestHost): void {
  host.primary();
  const opener = host.open(true);
  expect(host.write(opener, 0, new Uint8Array(4096).fill(1 + host.nodeId))).toBe(0);
  host.machine.input(() => opener.close());
  host.world.run(1000);
  host.secondary();
}

/** a does something alone with `quorum off`, while b writes with the majority. Then a has no quorum, and meets b. */
function diverged(alone: (a: TestHost) => void) {
  const { world, a, b, c } = threeInSync(1, {}, { quorum: 'majority' });
  const setQuorum = (quorum: 'off' | 'majority'): void =>
    a.must({ command: 'resource-options', resource: 'r0', setDefaults: false, options: { quorum } });
  a.secondary();
  for (const peer of [b, c]) setLink(world, a, peer, false);
  world.run(30_000);
  setQuorum('off');
  alone(a);
  write(b);
  setQuorum('majority');
  expect(a.engine.minors.get(0)?.now.haveQuorum).toBe(false);
  setLink(world, a, b, true);
  return { a, b, isResolved: world.runUntil(() => a.inSyncWith(b), 60_000) };
}

test('both judge by the quorum that the other one has now, not when they last met', () => {
  const { a, b, isResolved } = diverged((host) =>
    host.must({ command: 'new-current-uuid', minor: 0, clearBitmap: false, forceResync: false }),
  );
  expect(a.kernelLog()).toContain('uuid_compare()=split-brain');
  expect([isResolved, a.contents()[0]]).toEqual([true, 1 + b.nodeId]);
});

test('completed writes of the side without quorum are left for the operator to discard', () => {
  const { a, isResolved } = diverged(write);
  expect(a.kernelLog()).toContain('Split-Brain detected but unresolved');
  expect([isResolved, a.contents()[0]]).toEqual([false, 1 + a.nodeId]);
});
