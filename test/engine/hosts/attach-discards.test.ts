/** `attach --discard-my-data`: a disk that was written to on its own is attached to a node that is connected. */
import { INDEX_INTERNAL } from '../../../src/metadata/layout';
import { applyActivityLog } from '../../../src/simulation/metadata-tool';
import { DISK, type TestHost, twoInSync, waitInSync } from './two-hosts';

function writeAlone(host: TestHost, offset: number, value: number): void {
  host.primary();
  const opener = host.open(true);
  host.write(opener, offset, new Uint8Array(4096).fill(value));
  host.machine.input(() => opener.close());
  host.secondary();
}

test.each(['nobody', 'a', 'b'] as const)("b's disk is resynced from a, while %s is Primary", (primary) => {
  const { world, ...hosts } = twoInSync();
  const { a, b } = hosts;
  a.secondary();
  b.must({ command: 'disconnect', resource: 'r0', peerNodeId: 0, force: false });
  writeAlone(a, 0, 1);
  writeAlone(b, 8192, 2);
  b.must({ command: 'down', resource: 'r0' });
  b.must({ command: 'new-resource', resource: 'r0', nodeId: 1, options: {} });
  b.must({ command: 'new-minor', resource: 'r0', minor: 0, volume: 0, options: {} });
  b.addPeer(a);
  b.connect(a);
  world.run(15_000);
  if (primary !== 'nobody') hosts[primary].primary();
  applyActivityLog({ medium: b.machine.medium(DISK), index: INDEX_INTERNAL });
  const disk = { backingDevice: DISK, metaDevice: DISK, metaIndex: INDEX_INTERNAL };
  b.must({ command: 'attach', minor: 0, ...disk, options: {}, discardMyData: true });
  waitInSync(world, [a, b]);
  expect([b.contents()[0], b.contents()[8192]]).toEqual([1, 0]);
  expect(Buffer.compare(a.contents(), b.contents())).toBe(0);
});
