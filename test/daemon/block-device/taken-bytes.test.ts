import { TakenBytes } from '../../../src/daemon/block-device/taken-bytes';
import { MemoryBudget, MemoryShare } from '../../../src/engine/memory-budget';

const MIB = 1 << 20;
beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test('a front end stops at 12 MiB, and goes on when a third of them is answered', () => {
  const onRoom = jest.fn();
  const taken = new TakenBytes(onRoom, new MemoryShare(new MemoryBudget()));
  taken.add(11 * MIB);
  expect(taken.isFull).toBe(false);
  taken.add(MIB);
  taken.remove(3 * MIB);
  expect(taken.isFull).toBe(true);
  taken.remove(MIB);
  jest.runAllTimers();
  expect([taken.isFull, onRoom.mock.calls.length]).toEqual([false, 1]);
});

test('while nothing is answered it takes all that comes, and afterwards the limit holds again', () => {
  const onRoom = jest.fn();
  const taken = new TakenBytes(onRoom, new MemoryShare(new MemoryBudget()));
  taken.add(12 * MIB);
  jest.advanceTimersByTime(500);
  taken.add(40 * MIB);
  expect([taken.isFull, onRoom.mock.calls.length]).toEqual([false, 1]);
  taken.remove(52 * MIB);
  taken.add(12 * MIB);
  expect(taken.isFull).toBe(true);
});

test("no wait lets it take more than its share of the host's memory, until others give theirs back", () => {
  const budget = new MemoryBudget(16 * MIB);
  const other = new MemoryShare(budget);
  other.hold(15 * MIB);
  const taken = new TakenBytes(jest.fn(), new MemoryShare(budget));
  taken.add(MIB);
  jest.advanceTimersByTime(60_000);
  expect(taken.isFull).toBe(true);
  other.hold(0);
  jest.advanceTimersByTime(500);
  expect(taken.isFull).toBe(false);
});
