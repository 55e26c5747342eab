// Differences from the kernel module that are tested here:
// - The device is opened for writing while `secondary` is being agreed with the peers. udrbd: the open waits for the
//   demotion, then promotes again. Kernel module: the open succeeds; the demotion fails locally, but the peers believe
//   it happened.
import { Role } from '../../../src/contract/states';
import { type Opener } from '../../../src/engine/application-io';
import { type World } from '../../../src/simulation/world/world';
import { type TestHost, twoInSync } from './two-hosts';

const bytes = new Uint8Array(4096).fill(3);
const asked = ({ log }: TestHost): number =>
  log.filter((line) => line.includes('->all role( Secondary )')).length;

/** Opens for writing while the peer is being asked about the demotion that `demote` leads to. */
function openDuringDemotion(
  explicit: boolean,
  demote: (a: TestHost, first: Opener, world: World) => void,
): void {
  const { world, a, b } = twoInSync(1);
  if (!explicit) a.secondary();
  const first = a.open(true);
  expect(a.write(first, 0, bytes)).toBe(0);
  const before = asked(a);
  demote(a, first, world);
  expect(world.runUntil(() => asked(a) > before, 1000, 0.01)).toBe(true);
  const second = a.open(true);
  expect(a.write(second, 4096, bytes)).toBe(0);
  for (const host of [a, b]) expect(host.kernelLog()).not.toMatch(/FATAL|failed|too late|NetworkFailure/);
  expect(a.inSyncWith(b)).toBe(true);
  a.machine.input(() => second.close());
  world.run(1000);
  expect(a.engine.resources.get('r0')?.now.role).toBe(Role.Secondary);
  expect(Buffer.from(a.contents()).equals(b.contents())).toBe(true);
}

test('who opens the device while the last close demotes waits for that, and promotes again', () => {
  openDuringDemotion(false, (a, first) => a.machine.input(() => first.close()));
});
test('who opens the device during a demotion by command waits for that, and promotes again', () => {
  openDuringDemotion(true, (a, first, world) => {
    a.machine.input(() => first.close());
    world.run(20);
    const secondary = { command: 'secondary', resource: 'r0', force: false } as const;
    a.machine.input(() => a.sendOnly(secondary, () => undefined));
  });
});

test('a reader that stays longer than the writer keeps the role, and its close demotes', () => {
  const { world, a } = twoInSync(1);
  const role = (): Role | undefined => a.engine.resources.get('r0')?.now.role;
  a.secondary();
  const writer = a.open(true);
  const reader = a.open(false);
  expect(a.write(writer, 0, bytes)).toBe(0);
  a.machine.input(() => writer.close());
  world.run(1000);
  expect(role()).toBe(Role.Primary);
  a.machine.input(() => reader.close());
  world.run(1000);
  expect(role()).toBe(Role.Secondary);
  expect(a.kernelLog()).not.toContain('Auto-demote failed');
});
test('two users in quick succession: one demotion, when both have gone', () => {
  const { world, a } = twoInSync(1);
  a.secondary();
  const first = a.open(true);
  expect(a.write(first, 0, bytes)).toBe(0);
  const before = asked(a);
  a.machine.input(() => first.close());
  const second = a.open(true);
  a.machine.input(() => second.close());
  world.run(1000);
  expect(asked(a)).toBe(before + 1);
  expect(a.kernelLog()).not.toContain('Auto-demote failed');
});
