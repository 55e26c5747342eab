/**
 * A write counts as done as long as a disk is there that took it. One that had not completed before all of those were lost is
 * written again where there is a disk.
 */
import { DiskState } from '../../../src/contract/states';
import { type World } from '../../../src/simulation/world/world';
import { type TestHost, threeInSync, twoInSync } from './two-hosts';

const DISK = '/dev/sda';
const SUSPENDS = { 'on-no-data-accessible': 'suspend-io' } as const;
const block = (value: number): Uint8Array => new Uint8Array(4096).fill(value);
function cut({ network }: World, one: TestHost, two: TestHost): void {
  network.blackhole(one.address, two.address);
  network.blackhole(two.address, one.address);
}
const isDiskless = (host: TestHost) => (): boolean => host.disk === DiskState.Diskless;

test('only our disk has it, and fails: who is there then gets it', () => {
  const { world, a, b, c } = threeInSync(1, {}, SUSPENDS);
  const file = a.open(true);
  c.machine.stop('power-lost');
  world.run(20_000);
  expect(a.write(file, 0, block(1))).toBe(0);
  for (const other of [b, c]) cut(world, a, other);
  let answer: number | undefined;
  a.machine.input(() => file.write(0, block(2), false, { onIoDone: (error) => (answer = error) }));
  world.run(20);
  expect(a.contents()[0]).toBe(2);
  a.machine.faults(DISK).flushError = 1;
  expect(world.runUntil(isDiskless(a), 60_000)).toBe(true);
  // It has from bravo what was answered.
  c.start();
  c.up([a, b], {}, SUSPENDS);
  expect(world.runUntil(() => b.inSyncWith(c) && c.inSyncWith(b), 60_000)).toBe(true);
  expect(answer).toBeUndefined();
  world.network.heal(a.address, c.address);
  world.network.heal(c.address, a.address);
  world.runUntil(() => answer !== undefined, 60_000, 1);
  expect(answer).toBe(0);
  expect(c.contents()[0]).toBe(2);
});

test('the peer that has it detaches its disk, then ours fails: it is written when one is back', () => {
  const { world, a, b } = twoInSync(1);
  a.must({ command: 'resource-options', resource: 'r0', options: SUSPENDS, setDefaults: false });
  const file = a.open(true);
  expect(a.write(file, 0, block(1))).toBe(0);
  world.run(1000);
  let answer: number | undefined;
  a.machine.faults(DISK).slowest = 4000;
  a.machine.input(() => file.write(0, block(2), false, { onIoDone: (error) => (answer = error) }));
  world.run(20);
  expect(b.contents()[0]).toBe(2);
  b.must({ command: 'detach', minor: 0, force: false, diskless: false });
  a.machine.faults(DISK).flushError = 1;
  expect(world.runUntil(isDiskless(a), 60_000)).toBe(true);
  world.run(5000);
  expect(answer).toBeUndefined();
  a.machine.faults(DISK).flushError = 0;
  a.machine.faults(DISK).slowest = 0.4;
  a.reattach();
  expect(world.runUntil(() => answer !== undefined, 60_000, 1)).toBe(true);
  expect(answer).toBe(0);
  expect(a.contents()[0]).toBe(2);
});
