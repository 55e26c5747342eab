/** A reader on one host keeps the others from becoming Primary, but is given auto-promote-timeout to close. */
import { StateCode } from '../../../src/contract/codes';
import { Role } from '../../../src/contract/states';
import { peerOf, threeSecondaries } from './inside';

test('a promotion waits for a reader on another host that is about to close', () => {
  const { world, a, b } = threeSecondaries();
  const reader = b.open(false);
  const asked = world.now();
  world.later(300, () => b.machine.input(() => reader.close()));
  a.primary();
  expect(world.now() - asked).toBeLessThan(400);
  world.run(100);
  expect(peerOf(b, a).connection.now.peerRole).toBe(Role.Primary);
});

test('it is refused after two seconds if the reader stays, and works when that has closed', () => {
  const { world, a, b, c } = threeSecondaries();
  const reader = b.open(false);
  const asked = world.now();
  expect(a.request({ command: 'primary', resource: 'r0', force: false }).code).toBe(StateCode.RefusedByPeer);
  expect(Math.round((world.now() - asked) / 1000)).toBe(2);
  expect(b.kernelLog()).toContain('Held open by');
  b.machine.input(() => reader.close());
  a.primary();
  expect([a.inSyncWith(b), a.inSyncWith(c), b.inSyncWith(c)]).toEqual([true, true, true]);
});
