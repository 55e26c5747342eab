/** Slots of the bitmap that nobody has mark what changed since day 0 (engine.md 4.1, metadata.md 3). */
import { encodeSuperblock09 } from '../../../src/metadata/superblock-09';
import { DeviceFlag } from '../../../src/metadata/superblock-flags';
import { applyActivityLog, layoutFor, readSuperblock } from '../../../src/simulation/metadata-tool';
import { type World } from '../../../src/simulation/world/world';
import { contentsOf, placeOf } from './grown-disks';
import { type TestHost, twoHosts, waitInSync } from './two-hosts';

const bytes = new Uint8Array(4096).fill(9);
const toB = { resource: 'r0', peerNodeId: 1 } as const;

function allowBitmap(host: TestHost, bitmap: boolean): void {
  host.must({ command: 'peer-device-options', ...toB, volume: 0, setDefaults: true, options: { bitmap } });
}
/** Two hosts with the same data, which is that of day 0, and nothing synced, as LINSTOR makes them. */
function sameData(seed: number): { world: World; a: TestHost; b: TestHost } {
  const { world, a, b } = twoHosts(seed);
  setGi(a, b, 0x1000n, 0n);
  setGi(b, a, 0x1000n, 0n);
  a.up([b]);
  b.up([a]);
  waitInSync(world, [a, b], 10_000);
  return { world, a, b };
}
function up(b: TestHost, a: TestHost): void {
  applyActivityLog(placeOf(b));
  b.up([a]);
}
const synced = (host: TestHost): string | undefined =>
  /Began resync as SyncSource \(will sync (.*)\)/.exec(host.kernelLog())?.[1];

test('a peer that had no disk while there was a write gets that write alone with its disk of day 0', () => {
  const { world, a, b } = sameData(1);
  b.must({ command: 'down', resource: 'r0' });
  allowBitmap(a, false);
  a.primary();
  expect(a.write(a.open(true), 40 * 4096, bytes)).toBe(0);
  allowBitmap(a, true);
  up(b, a);
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
  expect(synced(a)).toBe('4 KB [1 bits set]');
  expect(contentsOf(a).equals(contentsOf(b))).toBe(true);
});

test('so does one that was forgotten, if nobody else took the last slot', () => {
  const { world, a, b } = sameData(2);
  b.must({ command: 'down', resource: 'r0' });
  a.must({ command: 'disconnect', ...toB, force: false });
  a.must({ command: 'del-peer', ...toB, force: false });
  a.must({ command: 'forget-peer', ...toB });
  a.primary();
  const file = a.open(true);
  for (const block of [3, 70]) expect(a.write(file, block * 4096, bytes)).toBe(0);
  a.addPeer(b);
  a.connect(b);
  up(b, a);
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
  expect(synced(a)).toBe('8 KB [2 bits set]');
  expect(contentsOf(a).equals(contentsOf(b))).toBe(true);
});

/** As `drbdmeta set-gi CURRENT:BITMAP:::1:1` does for one peer's node id. */
function setGi(host: TestHost, peer: TestHost, currentUuid: bigint, bitmapUuid: bigint): void {
  const { medium, index } = placeOf(host);
  const found = readSuperblock({ medium, index });
  if ('defect' in found) throw new Error(found.defect);
  const flags = found.flags | DeviceFlag.CONSISTENT | DeviceFlag.WAS_UP_TO_DATE;
  const peers = found.peers.map((slot, node) => (node === peer.nodeId ? { ...slot, bitmapUuid } : slot));
  const { superblockByte } = layoutFor(medium.size, index, found);
  medium.writeNow(superblockByte, encodeSuperblock09({ ...found, currentUuid, flags, peers }));
}

test('a bitmap UUID that set-gi gave only to the peer outlasts the first attach', () => {
  const { world, a, b } = twoHosts(5);
  setGi(a, b, 0x2000n, 0x1000n);
  setGi(b, a, 0x1000n, 0n);
  a.up([b]);
  b.up([a]);
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
  expect(synced(a)).toBe('0 KB [0 bits set]');
});
