/** A disk that is too small for the device meets a diskless Primary, which has no disk of its own to compare it with. */
import { ConnectionState, DiskState } from '../../../src/contract/states';
import { INDEX_INTERNAL } from '../../../src/metadata/layout';
import { World } from '../../../src/simulation/world/world';
import { expectClient, upClient } from './clients';
import { DISK, pattern, sizeOf } from './grown-disks';
import { DATA_SECTORS, TestHost } from './two-hosts';

const r0 = { resource: 'r0' };
const LAST_BYTES = DATA_SECTORS * 512 - 65536;

function smallDiskJoins(when: string, links: string) {
  const world = new World(1);
  const [large, primary] = [new TestHost(world, 0), new TestHost(world, 1)];
  const small = new TestHost(world, 2, { sectors: DATA_SECTORS / 2 });
  for (const host of [large, primary, small]) host.start();
  const isMesh = links === 'both nodes';
  large.up(isMesh ? [primary, small] : [primary]);
  expectClient(large, primary);
  large.primary(true);
  large.secondary();
  upClient(primary, [large, small], {});
  world.run(15_000);
  primary.primary();
  const opener = primary.open(true);
  const peers = isMesh ? [large, primary] : [primary];
  small.must({ command: 'new-resource', ...r0, nodeId: small.nodeId, options: {} });
  small.must({ command: 'new-minor', ...r0, minor: 0, volume: 0, options: {} });
  for (const peer of peers) small.addPeer(peer);
  if (when === 'before') small.attach();
  for (const peer of peers) small.connect(peer);
  world.run(15_000);
  const disk = { backingDevice: DISK, metaDevice: DISK, metaIndex: INDEX_INTERNAL };
  if (when === 'after') small.request({ command: 'attach', minor: 0, ...disk, options: {} });
  world.run(120_000);
  return { large, primary, small, opener };
}

function expectWholeDevice({ large, primary, opener }: ReturnType<typeof smallDiskJoins>): void {
  expect([sizeOf(large), sizeOf(primary)]).toEqual([DATA_SECTORS, DATA_SECTORS]);
  expect(primary.write(opener, LAST_BYTES, pattern(3))).toBe(0);
  expect(primary.read(opener, LAST_BYTES, 65536)).toEqual(pattern(3));
}

describe.each(['only the Primary', 'both nodes'])('it connects to %s', (links) => {
  test('an attached disk is refused once', () => {
    const hosts = smallDiskJoins('before', links);
    const { primary, small } = hosts;
    expect(primary.log.filter((line) => line.includes(' error '))).toEqual([
      expect.stringContaining(
        "The peer's device size is too small! (16384 < 32768 sectors); demote me first!",
      ),
    ]);
    const connection = primary.engine.resources.get('r0')?.connectionTo(small.nodeId);
    expect(connection?.now.cstate).toBe(ConnectionState.StandAlone);
    expectWholeDevice(hosts);
  });

  test('a later attach is refused, and the connection stays', () => {
    const hosts = smallDiskJoins('after', links);
    expect(hosts.small.disk).toBe(DiskState.Diskless);
    expect(hosts.primary.kernelLog()).not.toContain('conn( Connected ->');
    expectWholeDevice(hosts);
  });
});
