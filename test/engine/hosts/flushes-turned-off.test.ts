/** `disk-flushes no` and `md-flushes no` speak of a controller's cache. The page cache in front of it has no battery. */
// Differences from the kernel module that are tested here:
// - `disk-flushes no` or `md-flushes no` on a block device behind the page cache (`UDRBD_DISK_IO=cached`). udrbd:
//   flushed anyway, because no battery protects the page cache. Kernel module: no flushes.
import { twoInSync } from './two-hosts';

const disks = [
  ['a block device', true],
  ['a file', false],
] as const;

test.each(disks)('a peer with %s flushes for the application: %s', (_, isDevice) => {
  const { world, a, b } = twoInSync();
  b.machine.medium('/dev/sda').needsWriteBack = isDevice;
  const options = { 'disk-flushes': false, 'md-flushes': false };
  for (const host of [a, b]) host.must({ command: 'disk-options', minor: 0, setDefaults: false, options });
  world.run(10_000);
  const opener = a.open(true);
  expect(a.write(opener, 0, new Uint8Array(4096).fill(1))).toBe(0);
  let result: number | undefined;
  a.machine.input(() => opener.flush({ onIoDone: (error) => (result = error) }));
  expect(world.runUntil(() => result === 0, 1000, 0.05)).toBe(true);
  expect(b.machine.medium('/dev/sda').isStable).toBe(isDevice);
});

test.each(disks)('meta-data on %s are flushed: %s', (_, isDevice) => {
  const { world, a } = twoInSync();
  a.machine.medium('/dev/sda').needsWriteBack = isDevice;
  a.must({ command: 'disk-options', minor: 0, setDefaults: false, options: { 'md-flushes': false } });
  a.secondary();
  world.run(10_000);
  expect(a.machine.medium('/dev/sda').isStable).toBe(isDevice);
});
