/** Four hosts meet again with disks that have grown: nobody waits for new storage from somebody who waits himself (engine.md 9.9). */
import { World } from '../../../src/simulation/world/world';
import { setLink } from './clients';
import { grow, MIB, sizeOf } from './grown-disks';
import { startAll, TestHost } from './two-hosts';

test.each([5, 8])('all of them get in sync (seed %d)', (seed) => {
  const world = new World(seed);
  const make = (id: number): TestHost => new TestHost(world, id, { name: `node${id}` });
  const [w, x, y, z] = [make(0), make(1), make(2), make(3)] as const;
  const hosts = [w, x, y, z];
  const pairs = hosts.flatMap((one) =>
    hosts.filter((other) => other !== one).map((two) => [one, two] as const),
  );
  const inSync = (): boolean => pairs.every(([one, two]) => one.inSyncWith(two));
  startAll(hosts);
  y.primary(true);
  expect(world.runUntil(inSync, 120_000)).toBe(true);
  const before = sizeOf(y);

  for (const other of [w, x, z]) setLink(world, y, other, false);
  setLink(world, w, z, false);
  const file = y.open(true);
  world.run(30_000);
  for (let i = 0; i < 24; i++) y.write(file, i * 65536, new Uint8Array(65536).fill(i + 1));
  grow(hosts, 4 * MIB);
  const slow = { 'resync-rate': 50, 'c-plan-ahead': 0, 'c-min-rate': 0 };
  const onVolume = { resource: 'r0', volume: 0, setDefaults: false };
  y.must({ command: 'peer-device-options', ...onVolume, peerNodeId: 3, options: slow });
  z.must({ command: 'peer-device-options', ...onVolume, peerNodeId: 2, options: slow });
  // z gets what is new slowly, and brings w and x together meanwhile.
  setLink(world, y, z, true);
  world.run(30_000 + seed * 37);
  setLink(world, w, z, true);
  world.run(4000);
  for (const other of [w, x]) setLink(world, y, other, true);

  const standsAlone = (one: TestHost, two: TestHost): boolean =>
    one.engine.resources.get('r0')?.connectionTo(two.nodeId)?.now.cstate === 0;
  // At 50 KiB/s the resync of z alone takes up to 200 s.
  for (let tries = 0; tries < 30 && !world.runUntil(inSync, 10_000); tries++)
    for (const [one, two] of pairs) if (standsAlone(one, two)) one.connect(two);
  expect(inSync()).toBe(true);
  expect(hosts.map(sizeOf)).toEqual(hosts.map(() => sizeOf(y)));
  expect(sizeOf(y)).toBeGreaterThan(before);
});
