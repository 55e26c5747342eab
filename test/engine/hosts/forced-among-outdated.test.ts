// Differences from the kernel module that are tested here:
// - `primary --force` among connected Outdated disks. udrbd: both sides compare. Kernel module: only the new Primary
//   compares UUIDs.
import { DiskState } from '../../../src/contract/states';
import { sameUuid } from '../../../src/engine/model/lineage';
import { decideAlone, peerOf } from './inside';
import { twoInSync } from './two-hosts';

test.each([1, 2, 3])(
  'one of two Outdated disks is forced: the other one gets its generation without connecting anew (seed %i)',
  (seed) => {
    const { world, a, b } = twoInSync(seed);
    a.secondary();
    world.run(1000);
    for (const [host, peer] of [
      [a, b],
      [b, a],
    ] as const)
      decideAlone(host, peer, ({ device, next }) => (device.next.disk = next.pdsk = DiskState.Outdated));
    world.run(1000);
    a.primary(true);
    world.run(1000);
    expect(a.inSyncWith(b) && b.inSyncWith(a)).toBe(true);
    expect(sameUuid(peerOf(a, b).device.exposedUuid, peerOf(b, a).device.exposedUuid)).toBe(true);
    expect(a.kernelLog()).not.toContain('Connected ->');
  },
);
