/** Hosts whose disks differ in size or in their sectors (engine.md 5.5). */
import { ConnectionState, DiskState } from '../../../src/contract/states';
import { createMetadata } from '../../../src/simulation/metadata-tool';
import { World } from '../../../src/simulation/world/world';
import { upClient } from './clients';
import { DISK, grow, MIB, placeOf, sizeOf } from './grown-disks';
import { DATA_SECTORS, TestHost, twoHosts } from './two-hosts';
import { resourceFacts } from '../../../src/engine/notify/facts';

/** Blank disks, of which the first is smaller than the others. */
function oneSmall(seed: number) {
  const world = new World(seed);
  const make = (place: number): TestHost => {
    const id = (place + seed) % 3;
    const host = new TestHost(world, id, { name: `node${id}` });
    if (place > 0) grow([host], 4 * MIB);
    createMetadata(placeOf(host), 3, 4096);
    host.start();
    return host;
  };
  return { world, a: make(0), b: make(1), c: make(2) };
}
function expectAllSmall(world: World, hosts: readonly TestHost[]): void {
  world.run(120_000);
  for (const host of hosts) {
    expect(host.kernelLog()).not.toContain('conn( Connected ->');
    expect([sizeOf(host), host.peerFaults]).toEqual([DATA_SECTORS, []]);
    expect(host.disk).toBeGreaterThan(DiskState.Inconsistent);
  }
}

describe.each([1, 2, 3])('seed %d', (seed) => {
  test('a large blank disk makes nobody outgrow a small one', () => {
    const { world, a, b, c } = oneSmall(seed);
    a.up([b]);
    a.primary(true);
    b.up([a, c]);
    world.run(15_000);
    a.secondary();
    c.up([b]);
    expectAllSmall(world, [a, b, c]);
  });

  test('the smallest size reaches a host that does not see that disk', () => {
    const { world, a, b, c } = oneSmall(seed);
    b.up([a, c]);
    c.up([b]);
    world.run(15_000);
    a.up([b]);
    a.primary(true);
    a.secondary();
    expectAllSmall(world, [a, b, c]);
  });

  test('all meet at once', () => {
    const { world, a, b, c } = oneSmall(seed);
    a.up([b, c]);
    a.primary(true);
    b.up([a, c]);
    c.up([a, b]);
    expectAllSmall(world, [a, b, c]);
  });

  test('the target of a resync refuses a disk that is too small for the data of its source', () => {
    const { world, a, b, c } = oneSmall(seed);
    b.up([a, c]);
    c.up([b]);
    world.run(15_000);
    b.must({ command: 'pause-sync', resource: 'r0', peerNodeId: c.nodeId, volume: 0 });
    c.primary(true);
    const size = sizeOf(c);
    a.up([b]);
    world.run(15_000);
    expect([sizeOf(b), sizeOf(c)]).toEqual([size, size]);
    expect(b.engine.resources.get('r0')?.connectionTo(a.nodeId)?.now.cstate).toBe(ConnectionState.StandAlone);
  });
});

test('a host without a disk has the sectors of the disks that it is connected to', () => {
  const { world, a, b } = twoHosts();
  Object.assign(a.machine.medium(DISK), { blockSize: 4096 });
  a.up([b]);
  upClient(b, [a], {});
  world.run(15_000);
  expect(b.device?.blockSize).toBe(4096);
  b.must({ command: 'disconnect', resource: 'r0', peerNodeId: a.nodeId, force: false });
  expect(b.device?.blockSize).toBe(512);
});

describe('one disk has sectors of 4096 bytes, the other of 512', () => {
  function mixed() {
    const { world, a: small, b: large } = twoHosts();
    Object.assign(large.machine.medium(DISK), { blockSize: 4096 });
    small.up([large]);
    const join = (): void => {
      large.up([small]);
      world.run(30_000);
    };
    const restart = (): void => {
      small.must({ command: 'down', resource: 'r0' });
      small.machine.stop('process-killed');
      small.start();
      small.up([large]);
    };
    const warnings = () =>
      [small, large].map((host) => {
        const resource = host.engine.minors.get(0)?.resource;
        return resource && resourceFacts(resource).volumes[0]?.otherSectorSizes;
      });
    return { small, large, join, restart, warnings };
  }

  test.each([false, true])(
    'a device without data takes the larger ones for good (Primary already: %s)',
    (isPrimary) => {
      const { small, large, join, restart, warnings } = mixed();
      if (isPrimary) small.primary(true);
      join();
      expect([small.device?.blockSize, ...warnings()]).toEqual([4096, undefined, undefined]);
      large.must({ command: 'down', resource: 'r0' });
      restart();
      expect(small.device?.blockSize).toBe(4096);
    },
  );

  test.each([false, true])(
    'a device with data keeps the smaller ones, and both hosts say so (restarted: %s)',
    (restarts) => {
      const { small, large, join, restart, warnings } = mixed();
      small.primary(true);
      const opener = small.open(true);
      expect(small.write(opener, 512, new Uint8Array(512).fill(1))).toBe(0);
      small.machine.input(() => opener.close());
      if (restarts) restart();
      join();
      expect([small.inSyncWith(large), small.device?.blockSize]).toEqual([true, 512]);
      expect(warnings()).toEqual([
        [{ peerNodeId: 1, own: 512, theirs: 4096 }],
        [{ peerNodeId: 0, own: 4096, theirs: 512 }],
      ]);
    },
  );
});
