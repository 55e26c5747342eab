/** `drbdadm up; drbdadm primary` on a host without data of its own: its peer has answered, and the connection is half a second away. */
// Differences from the kernel module that are tested here:
// - `primary` without UpToDate data while a peer has replied but is not yet Connected, as just after `up`. udrbd: waits
//   for that connection, at most `auto-promote-timeout` and `ping-timeout`. Kernel module: refused (-2).
import { StateCode } from '../../../src/contract/codes';
import { Role } from '../../../src/contract/states';
import { expectClient, upClient } from './clients';
import { peerOf } from './inside';
import { twoHosts } from './two-hosts';

const promotion = { command: 'primary', resource: 'r0', force: false } as const;

test('a promotion without data waits for the peer that is just connecting', () => {
  const { world, a, b } = twoHosts();
  a.up([b]);
  expectClient(a, b);
  a.primary(true);
  a.secondary();
  upClient(b, [a], {});
  world.run(20);
  b.primary();
  world.run(100);
  expect(peerOf(a, b).connection.now.peerRole).toBe(Role.Primary);
});

test('it is refused at once where no peer has answered', () => {
  const { world, a, b } = twoHosts();
  upClient(b, [a], {});
  world.run(20);
  const asked = world.now();
  expect(b.request(promotion).code).toBe(StateCode.NoUpToDateDisk);
  expect(world.now() - asked).toBeLessThan(100);
});

test('it is refused when that peer has no data either, and force does not wait', () => {
  const { world, a, b } = twoHosts();
  a.up([b]);
  b.up([a]);
  world.run(20);
  expect(b.request(promotion).code).toBe(StateCode.NoUpToDateDisk);

  const fresh = twoHosts();
  fresh.a.up([fresh.b]);
  fresh.b.up([fresh.a]);
  fresh.world.run(20);
  const asked = fresh.world.now();
  fresh.b.primary(true);
  expect(fresh.world.now() - asked).toBeLessThan(100);
});
