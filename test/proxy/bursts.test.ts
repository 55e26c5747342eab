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
  });
  outbound.push(Buffer.alloc(16 * MiB));
  outbound.compress();
  outbound.clear();
  clock.mockRestore();
  expect([...rushes]).toEqual([!isShort]);
});
