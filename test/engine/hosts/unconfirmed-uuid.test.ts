/** A Primary loses its disk right after it began a generation there that its only peer never got (engine.md 4.4, 4.9). */
// Differences from the kernel module that are tested here:
// - A Primary's disk fails or is detached by force, holding a UUID that the only peer never received. udrbd: peers
//   learn that UUID before the next one. Kernel module: the Primary continues from the UUID before, and the disk causes
//   a split brain when it returns.
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { World } from '../../../src/simulation/world/world';
import { placeOf } from './grown-disks';
import { startAll, TestHost } from './two-hosts';

const bytes = new Uint8Array(4096).fill(5);

test.each([
  ['never got', 5],
  ['has stored without confirming', 0],
])('the disk comes back without a split brain from a UUID that the peer %s', (_, lag) => {
  const world = new World(1);
  const a = new TestHost(world, 0);
  const b = new TestHost(world, 1);
  const c = new TestHost(world, 2);
  const all = [a, b, c];
  const up = (host: TestHost): void => host.up(all.filter((other) => other !== host));
  startAll(all);
  a.primary(true);
  const inSync = (one: TestHost, two: TestHost): boolean => one.inSyncWith(two) && two.inSyncWith(one);
  expect(world.runUntil(() => inSync(a, b) && inSync(a, c) && inSync(b, c), 60_000)).toBe(true);
  const file = a.open(true);
  expect(a.write(file, 0, bytes)).toBe(0);
  // What is under way when it leaves begins a generation at once.
  world.run(5000);
  c.must({ command: 'down', resource: 'r0' });
  world.run(1000);
  const generations = (): number => a.kernelLog().split(' new current UUID: ').length;
  const before = generations();
  world.network.link(a.address, b.address).lag.data = lag;
  world.network.link(b.address, a.address).lag.data = 5 - lag;
  let answered: number | undefined;
  a.machine.input(() => file.write(4096, bytes, false, { onIoDone: (error) => (answered = error) }));
  expect(world.runUntil(() => generations() > before, 1000, 1)).toBe(true);
  world.run(2);
  b.machine.stop('power-lost');
  a.must({ command: 'detach', minor: 0, force: true, diskless: false });
  b.start();
  up(b);
  world.run(60_000);
  expect(answered).toBe(5);
  expect(a.write(file, 8192, bytes)).toBe(0);
  a.reattach();
  applyActivityLog(placeOf(c));
  up(c);
  expect(world.runUntil(() => inSync(a, b) && inSync(a, c) && inSync(b, c), 60_000)).toBe(true);
  for (const host of all) expect(host.kernelLog()).not.toMatch(/split.brain/i);
  expect(Buffer.from(a.contents()).equals(Buffer.from(b.contents()))).toBe(true);
});
