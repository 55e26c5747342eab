/** max-io-depth and max-bio-size. */
import { twoHosts, twoInSync } from './two-hosts';

test('no more than max-io-depth requests are at the disk, and all complete', () => {
  const { world, a, b } = twoInSync();
  a.must({ command: 'resource-options', resource: 'r0', setDefaults: false, options: { 'max-io-depth': 4 } });
  const file = a.open(true);
  const results: number[] = [];
  a.machine.input(() => {
    for (let index = 0; index < 40; index++)
      file.write(index * 4096, new Uint8Array(4096).fill(index), false, {
        onIoDone: (error) => results.push(error),
      });
  });
  let deepest = 0;
  const isOver = (): boolean => {
    deepest = Math.max(deepest, a.engine.minors.get(0)?.backing?.references ?? 0);
    return results.length === 40;
  };
  expect(world.runUntil(isOver, 10_000, 0.01)).toBe(true);
  expect([deepest, new Set(results)]).toEqual([4, new Set([0])]);
  expect(b.contents()[39 * 4096]).toBe(39);
});

test.each([
  [1048576, 1],
  [65536, 4],
  [5000, 57],
])('with max-bio-size %i a write of 256 KiB is %i requests', (size, requests) => {
  const { world, a } = twoHosts();
  a.must({ command: 'new-resource', resource: 'r0', nodeId: 0, options: {} });
  a.must({ command: 'new-minor', resource: 'r0', minor: 0, volume: 0, options: { 'max-bio-size': size } });
  a.attach();
  a.primary(true);
  const file = a.open(true);
  const bytes = Uint8Array.from({ length: 262144 }, (_, index) => index % 251);
  a.write(file, 0, bytes);
  world.run(10_000);
  a.machine.faults('/dev/sda').slowest = 1000;
  a.machine.input(() => file.write(0, bytes, false, { onIoDone: () => undefined }));
  world.run(0.001);
  expect(a.engine.minors.get(0)?.backing?.references).toBe(requests);
  expect(a.read(file, 0, bytes.length)).toEqual(bytes);
});
