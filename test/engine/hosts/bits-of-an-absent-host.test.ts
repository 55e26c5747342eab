/** A Primary without a disk knows of absent hosts only what its peers say of them. */
// Differences from the kernel module that are tested here:
// - A diskless Primary writes while a node is absent that has the same UUID but out-of-sync bits. udrbd: the node is
//   reported as not in sync, and a new UUID is still created. Kernel module: such a node is reported as in sync, and a
//   new UUID is created.
import { UUID_NOT_IN_SYNC } from '../../../src/wire/uuids110';
import { peerOf } from './inside';
import { threeInSync } from './two-hosts';

test('a generation begins without a host that bears the present one, though blocks are marked for it', () => {
  const { world, a, b, c } = threeInSync();
  const opener = a.open(true);
  a.must({ command: 'detach', minor: 0, force: false, diskless: false });
  expect(a.write(opener, 0, new Uint8Array(4096).fill(1))).toBe(0);
  world.run(1000);
  c.must({ command: 'down', resource: 'r0' });
  world.run(1000);
  const [ofB, ofC] = [peerOf(a, b).uuids, peerOf(a, c).uuids];
  if (ofB === undefined || ofC === undefined) throw new Error('the Primary has no identifiers of its peers');
  // As after a restart: the Primary has not seen the third host at this generation, and its peer has marked what was hot.
  ofC.currentUuid = 2n;
  ofB.bitmapUuids[c.nodeId] = UUID_NOT_IN_SYNC;
  const generation = (): bigint | undefined => peerOf(b, a).device.backing?.superblock.currentUuid;
  const before = generation();
  expect(a.write(opener, 0, new Uint8Array(4096).fill(2))).toBe(0);
  expect(generation()).not.toBe(before);
});
