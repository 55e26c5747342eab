/** A host connects while a Primary's disk is on its way out: that one's data are as far away as without a disk (engine.md 5.12). */
// Differences from the kernel module that are tested here:
// - A node connects while the Primary detaches or attaches. udrbd: compared as with a diskless Primary; during an
//   attach the node must retry. Kernel module: its UUID is not compared with the exposed UUID, so an older disk is
//   wrongly UpToDate.
import { DiskState } from '../../../src/contract/states';
import { twoInSync } from './two-hosts';

const bytes = new Uint8Array(4096).fill(5);

test('a Primary whose disk is being let go does not take an older one for it', () => {
  const { world, a, b } = twoInSync();
  b.machine.stop('power-lost');
  const file = a.open(true);
  expect(a.write(file, 0, bytes)).toBe(0);

  a.machine.faults('/dev/sda').slowest = 1e6;
  a.machine.input(() => file.write(4096, bytes, false, { onIoDone: () => undefined }));
  a.must({ command: 'detach', minor: 0, force: true, diskless: false });
  b.start();
  b.up([a]);
  const refused = /Current UUID of peer does not match my exposed UUID/;
  expect(world.runUntil(() => refused.test(a.kernelLog()), 20_000)).toBe(true);
  expect(a.disk).toBe(DiskState.Detaching);
  expect(a.engine.minors.get(0)?.peerDeviceOf(1)?.now.pdsk).toBe(DiskState.DUnknown);
});
