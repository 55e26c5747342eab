import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { InputQueue } from '../../src/daemon/network/input-queue';
import { LongTurns, threadClock } from '../../src/daemon/process/long-turns';

const lines: string[] = [];
const queue = new InputQueue(
  (error) => {
    throw error;
  },
  new LongTurns({ write: (level, line) => lines.push(`${level}: ${line}`) }),
);
beforeEach(() => {
  lines.length = 0;
});

/** Processor time, of which a busy machine gives little in each second. */
const used = threadClock() ?? ((): number => performance.now());
function compute(milliseconds: number): void {
  const end = used() + milliseconds;
  while (used() < end);
}

test('a turn that computes for long is named', async () => {
  queue.input(() => compute(400), 'the request that computes');
  await pause(100);
  expect(lines).toEqual([
    expect.stringMatching(
      /^warning: drbdd was busy for \d+ ms and served no requests meanwhile: the request that computes$/,
    ),
  ]);
});

test('one that had no processor for long is not', async () => {
  queue.input(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400), 'a pause');
  await pause(100);
  expect(lines).toEqual([]);
});

test('what comes by the hundred leaves room for others between', async () => {
  const heard: string[] = [];
  for (let i = 0; i < 10; i++)
    queue.unhurried(() => {
      compute(15);
      heard.push('closed');
    });
  setTimeout(() => heard.push('ping'), 1);
  while (heard.length < 11) await pause(5);
  expect(heard.indexOf('ping')).toBeLessThan(10);
});
