/**
 * A sync target reports its source's current UUID, but not the UUIDs between that and its own. A third node that returns with one of
 * those has not diverged from it. Without quorum, the two once reported a split brain and stayed StandAlone.
 */
import { DiskState } from '../../../src/contract/states';
import { setLink } from './clients';
import { type TestHost, threeInSync, waitInSync } from './two-hosts';

const MIB = 1 << 20;
const LOST = 30_000;

function slowDownResync(target: TestHost, { nodeId: peerNodeId }: TestHost): void {
  const options = { 'c-plan-ahead': 0, 'resync-rate': 250 };
  target.must({
    command: 'peer-device-options',
    resource: 'r0',
    peerNodeId,
    volume: 0,
    options,
    setDefaults: false,
  });
}

function expectToConverge(hosts: readonly [TestHost, ...TestHost[]]): void {
  waitInSync(hosts[0].world, hosts, 300_000);
  for (const host of hosts) {
    expect(host.kernelLog()).not.toContain('Split-Brain detected');
    expect(Buffer.from(host.contents()).equals(hosts[0].contents())).toBe(true);
  }
}

test('an Outdated node returns to a Primary whose own disk is being resynced', () => {
  const { world, a, b, c } = threeInSync();
  const file = a.open(true);
  a.must({ command: 'detach', minor: 0, force: false, diskless: false });
  for (let at = 0; at < 6; at++) a.write(file, at * MIB, new Uint8Array(MIB).fill(4));
  setLink(world, a, c, false);
  world.run(LOST);
  a.write(file, 0, new Uint8Array(4096).fill(5));
  slowDownResync(a, b);
  a.reattach();
  setLink(world, a, c, true);
  expect(world.runUntil(() => c.kernelLog().includes('by rule=bitmap-both'), LOST)).toBe(true);
  expect(a.disk).toBe(DiskState.Inconsistent);
  expectToConverge([a, b, c]);
});

test('two Secondaries that failed one after the other return in the same order, and nobody is Primary', () => {
  const { world, a, b, c } = threeInSync();
  const file = a.open(true);
  c.machine.stop('power-lost');
  world.run(LOST);
  for (let at = 0; at < 8; at++) a.write(file, at * MIB, new Uint8Array(MIB).fill(4));
  b.machine.stop('power-lost');
  world.run(LOST);
  a.write(file, 0, new Uint8Array(4096).fill(5));
  a.machine.input(() => file.close());
  a.secondary();
  c.start();
  c.up([a, b]);
  slowDownResync(c, a);
  expect(world.runUntil(() => c.disk === DiskState.Inconsistent, LOST)).toBe(true);
  setLink(world, a, b, false);
  b.start();
  b.up([a, c]);
  expect(world.runUntil(() => b.kernelLog().includes('by rule=bitmap-both'), LOST)).toBe(true);
  setLink(world, a, b, true);
  expectToConverge([a, b, c]);
});
