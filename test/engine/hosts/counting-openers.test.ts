/** Roles follow the number of openers, and whether one of them writes. */
import { twoInSync } from './two-hosts';

test('two opens for writing that are refused together leave no writer behind', () => {
  const { world, b } = twoInSync();
  let refused = 0;
  const waiter = { onOpened: () => undefined, onOpenFailed: () => void refused++ };
  b.machine.input(() => {
    for (const pid of [1, 2]) b.device?.open({ command: 'test', pid }, true, true, waiter);
  });
  expect(world.runUntil(() => refused === 2, 60_000, 1)).toBe(true);
  expect(b.engine.resources.get('r0')?.devices[0]).toMatchObject({ openCount: 0, writable: false });
});

test('a reader beyond those that are listed counts once when it begins to write', () => {
  const { world, a } = twoInSync();
  const readers = Array.from({ length: 101 }, () => a.open(false));
  let answer: number | undefined;
  a.machine.input(() => readers.at(-1)?.becomeWriter({ onIoDone: (error) => void (answer = error) }));
  world.runUntil(() => answer !== undefined, 60_000, 1);
  expect(answer).toBe(0);
  a.machine.input(() => readers.forEach((reader) => reader.close()));
  world.run(1000);
  expect(a.engine.resources.get('r0')?.devices[0]).toMatchObject({ openCount: 0, writable: false });
});
