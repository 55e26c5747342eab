/** The basis of a peer's bitmap survives a restart, and is not believed after somebody else has changed the UUIDs. */
import { type Basis, takeBases, withBases } from '../../src/metadata/bitmap-basis';
import { decodeSuperblock09, encodeSuperblock09, type Superblock09 } from '../../src/metadata/superblock-09';
import { DeviceFlag, PeerFlag } from '../../src/metadata/superblock-flags';

const [FIRST, SECOND, THIRD, FOURTH] = [
  0x7dfd51c2aa90e3f4n,
  0x1e78c3b0517d9a26n,
  0xe1e4096f3cb8d750n,
  0x8afc27e5b4016c98n,
];

/** Node 1 has a bitmap, which counts from `bitmapUuid`. */
function stored(bitmapUuid: bigint, basis: Basis): Superblock09 {
  const superblock = decodeSuperblock09(new Uint8Array(4096));
  Object.assign(superblock, { currentUuid: THIRD, flags: DeviceFlag.CONSISTENT });
  superblock.historyUuids[0] = FIRST;
  superblock.peers.forEach((slot, node) =>
    Object.assign(slot, node === 1 ? { bitmapUuid, flags: PeerFlag.DEVICE_SEEN } : { bitmapIndex: -1 }),
  );
  return decodeSuperblock09(encodeSuperblock09(withBases(superblock, [undefined, basis])));
}

test.each<[bigint, Basis]>([
  [SECOND, FIRST],
  [SECOND, THIRD],
  [SECOND, 'pending'],
  [0n, FIRST],
])('with the bitmap UUID %s the basis %s is read back', (bitmapUuid, basis) => {
  const superblock = stored(bitmapUuid, basis);
  expect(takeBases(superblock)[1]).toBe(basis);
  expect(superblock.peers[1]?.flags).toBe(PeerFlag.DEVICE_SEEN);
});

test("the flags are the kernel module's where the bitmap UUID says it all", () => {
  expect(stored(SECOND, SECOND | 1n).peers[1]?.flags).toBe(PeerFlag.DEVICE_SEEN);
  expect(stored(0n, THIRD).peers[1]?.flags).toBe(PeerFlag.DEVICE_SEEN);
});

test('a basis from before a kernel module created another current UUID is not believed', () => {
  expect(takeBases({ ...stored(SECOND, FIRST), currentUuid: FOURTH })[1]).toBe('pending');
});
