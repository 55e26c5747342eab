/** A Primary whose own data are not the newest, or not complete (engine.md 5.9, 5.10, 6.4). */
// Differences from the kernel module that are tested here:
// - A node holds a Primary's only good data, and is first to notice that the connection is lost. udrbd: stays UpToDate.
//   Kernel module: becomes Outdated.
import { DiskState, ReplicationState, Role } from '../../../src/contract/states';
import { setLink } from './clients';
import { type TestHost, threeInSync, twoInSync } from './two-hosts';

const block = (value: number): Uint8Array => new Uint8Array(4096).fill(value);
const roleOf = (host: TestHost): Role | undefined => host.engine.minors.get(0)?.resource.now.role;
const detach = (host: TestHost): void =>
  host.must({ command: 'detach', minor: 0, force: false, diskless: false });

test('a Primary attaches the disk that it has written without, and gets what is missing', () => {
  const { world, a, b } = twoInSync();
  a.secondary();
  detach(a);
  a.primary();
  const opener = a.open(true);
  expect(a.write(opener, 0, block(7))).toBe(0);
  world.run(1000);
  a.reattach();
  expect(a.read(opener, 0, 4096)[0]).toBe(7);
  expect(world.runUntil(() => a.inSyncWith(b), 60_000)).toBe(true);
  expect(a.contents()[0]).toBe(7);
});

test.each([
  ['force-secondary', 'with', Role.Secondary],
  ['force-secondary', 'without', Role.Secondary],
  ['disconnect', 'with', Role.Primary],
])(
  '%s: a suspended Primary %s a disk meets newer data in a connect that the peer began',
  (policy, disk, role) => {
    const options = { quorum: 'majority', 'on-suspended-primary-outdated': policy };
    const { world, a, b, c } = threeInSync(1, { 'rr-conflict': 'retry-connect' }, options);
    a.secondary();
    if (disk === 'without') detach(c);
    c.primary();
    const opener = c.open(true);
    for (const peer of [a, b]) setLink(world, c, peer, false);
    world.run(30_000);
    let error = 0;
    c.machine.input(() => opener.write(0, block(1), false, { onIoDone: (result) => (error = result) }));
    b.primary();
    expect(b.write(b.open(true), 0, block(2))).toBe(0);
    setLink(world, c, a, true);
    world.run(30_000);
    expect(roleOf(c)).toBe(role);
    expect(error !== 0).toBe(role === Role.Secondary);
    expect(c.replication(a)).toBe(
      role === Role.Secondary ? ReplicationState.Established : ReplicationState.Off,
    );
    expect(a.contents()[0]).toBe(2);
  },
);

test('the only good disk stays UpToDate when it loses a Primary that it was syncing', () => {
  const { world, a, b, c } = threeInSync();
  a.secondary();
  detach(c);
  a.must({ command: 'invalidate', minor: 0, syncFromPeerNodeId: b.nodeId });
  expect(world.runUntil(() => a.replication(b) === ReplicationState.SyncTarget, 10_000, 1)).toBe(true);
  a.primary();
  setLink(world, a, b, false);
  world.run(60_000);
  expect([a.disk, b.disk]).toEqual([DiskState.Inconsistent, DiskState.UpToDate]);
  expect(a.engine.minors.get(0)?.peerDeviceOf(b.nodeId)?.now.pdsk).toBe(DiskState.DUnknown);
  setLink(world, a, b, true);
  expect(world.runUntil(() => a.inSyncWith(b), 120_000)).toBe(true);
});
