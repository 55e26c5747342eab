import { ConnectionState } from '../../../src/contract/states';
import { changeWord } from '../../../src/engine/model/change-words';
import { NO_VOLUME } from '../../../src/wire/features';
import { threeInSync } from '../hosts/two-hosts';

test('a peer whose disconnect has timed out is missed when it fails later', () => {
  const { world, a, b, c } = threeInSync(1, {}, { quorum: 'majority' });
  const link = b.engine.resources.get('r0')?.connectionTo(a.nodeId)?.link;
  const route = { initiatorNodeId: b.nodeId, targetNodeId: a.nodeId, nodesToReach: 0n };
  const word = changeWord({ conn: ConnectionState.Disconnecting });
  b.machine.input(() =>
    link?.sendData({ type: 'P_TWOPC_PREPARE', volume: NO_VOLUME, tid: 7, flags: 0, ...route, ...word }),
  );
  expect(world.runUntil(() => a.kernelLog().includes('Two-phase commit 7 timeout'), 60_000)).toBe(true);
  c.log.length = 0;
  b.machine.stop('process-killed');
  expect(world.runUntil(() => c.kernelLog().includes('0->all empty'), 60_000)).toBe(true);
});
