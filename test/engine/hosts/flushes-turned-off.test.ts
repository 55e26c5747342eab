/** `disk-flushes no` and `md-flushes no` speak of a controller's cache. The page cache in front of it has no battery. */
import { twoInSync } from './two-hosts';

test('the peer has a write on stable storage after a flush of the application all the same', () => {
  const { world, a, b } = twoInSync();
  const options = { 'disk-flushes': false, 'md-flushes': false };
  for (const host of [a, b]) host.must({ command: 'disk-options', minor: 0, setDefaults: false, options });
  world.run(10_000);
  const opener = a.open(true);
  expect(a.write(opener, 0, new Uint8Array(4096).fill(1))).toBe(0);
  let result: number | undefined;
  a.machine.input(() => opener.flush({ onIoDone: (error) => (result = error) }));
  expect(world.runUntil(() => result === 0, 1000, 0.05)).toBe(true);
  expect(b.machine.medium('/dev/sda').isStable).toBe(true);
});

test('meta-data that were written are on stable storage all the same', () => {
  const { world, a } = twoInSync();
  a.must({ command: 'disk-options', minor: 0, setDefaults: false, options: { 'md-flushes': false } });
  a.secondary();
  world.run(10_000);
  expect(a.machine.medium('/dev/sda').isStable).toBe(true);
});
