/** A host without a disk knows which data is older than what it works on (engine.md 5.12). */
// Differences from the kernel module that are tested here:
// - A node that has detached sees a peer resynced to an older UUID. udrbd: does not treat the peer as UpToDate. Kernel
//   module: treats the peer as UpToDate, and may be promoted on its data.
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { staysOlder } from '../../../src/engine/handshake/diskless';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { World } from '../../../src/simulation/world/world';
import { placeOf } from './grown-disks';
import { startAll, TestHost, twoHosts, UnattachedHost, upAll } from './two-hosts';

test('a peer does not count as UpToDate when somebody as old has synced it', () => {
  const world = new World(1);
  const client = new UnattachedHost(world, 0);
  const newer = new TestHost(world, 1);
  const older = new TestHost(world, 2);
  const target = new TestHost(world, 3);
  const all = [client, newer, older, target];
  const up = (host: TestHost): void => host.up(all.filter((other) => other !== host));
  startAll(all);
  newer.primary(true);
  expect(world.runUntil(() => newer.inSyncWith(older) && newer.inSyncWith(target), 60_000)).toBe(true);
  newer.secondary();
  client.primary();
  for (const host of [older, target]) host.must({ command: 'down', resource: 'r0' });
  expect(client.write(client.open(true), 0, new Uint8Array(4096).fill(1))).toBe(0);

  for (const host of [older, target]) {
    world.network.blackhole(newer.address, host.address);
    world.network.blackhole(host.address, newer.address);
    applyActivityLog(placeOf(host));
    up(host);
  }
  expect(world.runUntil(() => target.replication(older) === ReplicationState.Established, 60_000)).toBe(true);
  target.must({ command: 'invalidate', minor: 0, syncFromPeerNodeId: older.nodeId });
  const peer = client.engine.minors.get(0)?.peerDeviceOf(target.nodeId);
  expect(world.runUntil(() => peer?.now.pdsk === DiskState.Inconsistent, 60_000)).toBe(true);
  expect(peer && staysOlder(peer, DiskState.UpToDate)).toBe(true);
});

test('a host that has let go of its disk does not take a peer for UpToDate that never had that generation', () => {
  const { world, a: one, b: two } = twoHosts(2);
  upAll([one, two]);
  one.primary(true);
  expect(world.runUntil(() => one.inSyncWith(two), 60_000)).toBe(true);
  one.secondary();
  one.must({ command: 'detach', minor: 0, force: false, diskless: false });
  const peer = one.engine.minors.get(0)?.peerDeviceOf(two.nodeId);
  if (peer?.uuids === undefined) throw new Error('nothing is known of the peer');
  peer.now.pdsk = DiskState.Inconsistent;
  expect(staysOlder(peer, DiskState.UpToDate)).toBe(false);
  peer.uuids.currentUuid = 0x1234n << 32n;
  expect(staysOlder(peer, DiskState.UpToDate)).toBe(true);
});
