import { DiskState } from '../../../src/control/contract/states';
import { setLink } from './clients';
import { peerOf } from './inside';
import { twoInSync } from './two-hosts';

test('what fence-peer says of a peer that has been back since does not let I/O go on', () => {
  const { world, a, b } = twoInSync(1, { fencing: 'resource-and-stonith', 'connect-int': 1 });
  const answers = [
    { exitCode: 4, takes: 20_000 },
    { exitCode: 1, takes: 5 },
  ];
  a.machine.helperScript = ({ command }) => (command === 'fence-peer' ? answers.shift() : undefined);
  world.network.resetStreams(a.address, b.address);
  world.run(10_000);
  expect(a.inSyncWith(b)).toBe(true);
  setLink(world, a, b, false);
  world.network.resetStreams(a.address, b.address);
  world.run(20_000);
  expect(a.kernelLog()).toContain('Ignoring fence-peer exit code');
  expect(peerOf(a, b).now.pdsk).toBe(DiskState.DUnknown);
  expect(peerOf(a, b).resource.cachedSuspended).toBe(true);
});
