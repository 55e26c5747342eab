/** Which disk may lack the last writes of a Primary (`Device.mayLackWrites`). */
// Differences from the kernel module that are tested here:
// - Two nodes with the same current UUID have bits set for each other. One may lack the last writes: it crashed under a
//   Primary, or was resynced by a node that did. udrbd: the other node is the source. The doubt is stored in the meta-
//   data (flag 0x10000000, with a number for the generation) and sent in P_UUIDS110 (flag 0x100000000). The kernel
//   module uses neither; not tried with a kernel among three nodes. Kernel module: earlier history decides, or nothing
//   does.
import { DiskState } from '../../../src/contract/states';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { World } from '../../../src/simulation/world/world';
import { placeOf } from './grown-disks';
import { startAll, TestHost } from './two-hosts';

const isMarked = (host: TestHost): boolean | undefined => host.engine.minors.get(0)?.mayLackWrites;

test('a host that lost its power under a Primary is marked when it is back, one that went down in order is not', () => {
  const world = new World(1);
  const primary = new TestHost(world, 0);
  const crashed = new TestHost(world, 1);
  const leaving = new TestHost(world, 2);
  const all = [primary, crashed, leaving];
  startAll(all);
  primary.primary(true);
  expect(world.runUntil(() => [crashed, leaving].every((peer) => primary.inSyncWith(peer)), 60_000)).toBe(
    true,
  );
  expect(primary.write(primary.open(true), 0, new Uint8Array(4096).fill(1))).toBe(0);

  leaving.must({ command: 'down', resource: 'r0' });
  world.crash(crashed.name);
  world.crash(primary.name);
  crashed.start();
  for (const host of [crashed, leaving]) {
    applyActivityLog(placeOf(host));
    // Nobody answers: what it holds is for the meta-data to say.
    host.up([primary]);
    expect(host.engine.minors.get(0)?.now.disk).toBeGreaterThan(DiskState.Negotiating);
  }
  expect([isMarked(crashed), isMarked(leaving)]).toEqual([true, false]);
});
