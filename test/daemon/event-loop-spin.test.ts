import os from 'node:os';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { EventLoopSpin, readPollWindow } from '../../src/daemon/process/event-loop-spin';

/** Time passes only in yields, and between arrivals. */
class Machine {
  time = 0;
  yields = 0;
  yieldTakes = 1 / 16;
  private readonly spin: EventLoopSpin;

  constructor(window = 0.25) {
    this.spin = new EventLoopSpin(window, { now: () => this.time }, () => {
      this.yields++;
      this.time += this.yieldTakes;
    });
  }
  /** Data arrive `count` times, `gap` milliseconds apart. Returns how often the daemon has polled. */
  async receive(count: number, gap: number): Promise<number> {
    const before = this.yields;
    for (let i = 0; i < count; i++) {
      const next = this.time + gap;
      this.spin.dataCame();
      for (let seen = -1; this.time < next && seen !== this.yields; await nextIteration()) seen = this.yields;
      this.time = Math.max(this.time, next);
    }
    return this.yields - before;
  }
}
afterEach(() => jest.restoreAllMocks());

test('the loop polls for its window after data, and no longer', async () => {
  expect(await new Machine().receive(1, 100)).toBe(4);
  expect(await new Machine(0).receive(1, 100)).toBe(0);
});

test('where data do not follow soon, polling takes less than 1 % of the time', async () => {
  const machine = new Machine();
  expect((await machine.receive(1000, 1)) * machine.yieldTakes).toBeLessThan(10);
});

test('where data keep following, it goes on', async () => {
  expect(await new Machine().receive(100, 1 / 8)).toBe(200);
});

test('a processor that a busy program needs is left to it', async () => {
  const machine = new Machine();
  machine.yieldTakes = 3;
  expect(await machine.receive(8000, 1 / 8)).toBeLessThan(10);
});

test('rare interruptions do not add up to long rests', async () => {
  const machine = new Machine();
  for (let i = 0; i < 12; i++) {
    machine.yieldTakes = 3;
    await machine.receive(1, 1 / 8);
    machine.yieldTakes = 1 / 16;
    expect(await machine.receive(100, 1 / 8)).toBeGreaterThan(160);
  }
});

test.each([
  [undefined, 2, 0.3],
  [undefined, 1, 0],
  ['0', 2, 0],
  ['1000', 1, 1],
])('UDRBD_POLL_MICROSECONDS=%s with %d processors polls for %d ms', (text, processors, window) => {
  jest.spyOn(os, 'availableParallelism').mockReturnValue(processors);
  expect(readPollWindow({ UDRBD_POLL_MICROSECONDS: text })).toBe(window);
});

test.each(['no', '-1', '0.5', '10001'])('UDRBD_POLL_MICROSECONDS=%s is refused', (text) => {
  expect(() => readPollWindow({ UDRBD_POLL_MICROSECONDS: text })).toThrow('whole number from 0 to 10000');
});
