import { TakenBytes } from '../../../src/daemon/block-device/taken-bytes';

const MIB = 1 << 20;
beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

test('a front end stops at 12 MiB, and goes on when a third of them is answered', () => {
  const onRoom = jest.fn();
  const taken = new TakenBytes(onRoom);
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
  const taken = new TakenBytes(onRoom);
  taken.add(12 * MIB);
  jest.advanceTimersByTime(500);
  taken.add(40 * MIB);
  expect([taken.isFull, onRoom.mock.calls.length]).toEqual([false, 1]);
  taken.remove(52 * MIB);
  taken.add(12 * MIB);
  expect(taken.isFull).toBe(true);
});
