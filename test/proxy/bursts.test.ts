/** What makes a burst cheap for the proxy. */
import { Inflow } from '../../src/proxy/buffer/inflow';
import { Outbound } from '../../src/proxy/buffer/outbound';

const MiB = 2 ** 20;

/** After a second of `input` on a link of `link`, both in MiB/s. */
function inflowAfter(input: number, link: number): Inflow {
  const inflow = new Inflow((time) => (link * MiB * time) / 1000);
  for (let now = 1; now <= 1000; now++) inflow.add((input * MiB) / 1000, now);
  return inflow;
}

test.each([
  [500, 2.5, true],
  [100, 2.5, true],
  [60, 2.5, false],
  [500, 100, false],
  [10, 0.1, false],
])('%d MiB/s for a link of %d MiB/s are a rush: %s', (input, link, isRush) => {
  expect(inflowAfter(input, link).isRush(1000)).toBe(isRush);
});

test('a pause ends a rush, and a small write after it begins none', () => {
  const inflow = inflowAfter(500, 2.5);
  expect([inflow.isPaused(1050), inflow.isRush(1050)]).toEqual([false, true]);
  expect([inflow.isPaused(1200), inflow.isRush(1200)]).toEqual([false, false]);
  expect(inflow.isPaused(2100)).toBe(true);
  inflow.add(4096, 3000);
  expect(inflow.isRush(3000)).toBe(false);
});

test.each([false, true])('a rush is compressed lightly only while there is room (short: %s)', (isShort) => {
  const clock = jest.spyOn(performance, 'now').mockReturnValue(0);
  const rushes = new Set<boolean>();
  const outbound = new Outbound({
    compressionOf: (_, isRush) => void rushes.add(isRush),
    isRoomShort: () => isShort,
    linkTakes: () => 32 * 1024,
    onPacked: () => undefined,
    onRested: () => undefined,
  });
  outbound.push(Buffer.alloc(16 * MiB));
  outbound.compress();
  outbound.clear();
  clock.mockRestore();
  expect([...rushes]).toEqual([!isShort]);
});

test('a rush rests after each block, until the link turns out to be fast', async () => {
  jest.useFakeTimers({ doNotFake: ['setImmediate'] });
  const [compressionOf, onRested] = [jest.fn(), jest.fn()];
  let linkTakes = 32 * 1024;
  const owner = { compressionOf, onRested, onPacked: jest.fn(), isRoomShort: () => false };
  const outbound = new Outbound({ ...owner, linkTakes: () => linkTakes });
  const blocksAfter = async (time: number): Promise<number> => {
    jest.advanceTimersByTime(time);
    outbound.compress();
    await new Promise(setImmediate);
    while (outbound.ready > 0) outbound.take(MiB).release();
    return compressionOf.mock.calls.length;
  };
  outbound.push(Buffer.alloc(7 * MiB));
  expect([await blocksAfter(0), await blocksAfter(45), outbound.canWait]).toEqual([1, 1, true]);
  expect([await blocksAfter(10), onRested.mock.calls.length]).toEqual([2, 1]);
  linkTakes = 1000 * MiB;
  expect(await blocksAfter(0)).toBeGreaterThan(2);
  expect(outbound.canWait).toBe(false);
  jest.useRealTimers();
});
