/** A log whose disk hangs, here a pipe that nobody reads, holds up nothing and takes bounded memory. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { DaemonLog } from '../../src/daemon/logs/daemon-log';
import { until } from '../until';

const LINE = 'x'.repeat(1000);
let folder: string;
beforeEach(() => (folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-log-'))));
afterEach(() => fs.rmSync(folder, { recursive: true }));
const logTo = (file: string): DaemonLog => new DaemonLog({ file, toStandardError: false, verbose: false });

test('lines wait in order while the log hangs, and those beyond 4 MiB are counted', async () => {
  const file = path.join(folder, 'log');
  execFileSync('mkfifo', [file]);
  const reader = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
  const log = logTo(file);
  for (let i = 0; i < 200; i++) log.write('error', `${i} ${LINE}`);
  await log.written();
  await until('answers no longer wait for the log', () => log.written() === undefined);
  for (let i = 200; i < 10_000; i++) log.write('error', `${i} ${LINE}`);
  expect(log.written()).toBeUndefined();

  let text = '';
  const piece = Buffer.alloc(1 << 16);
  while (!text.endsWith('in time\n')) {
    await new Promise((resolve) => setImmediate(resolve));
    try {
      text += piece.toString('latin1', 0, fs.readSync(reader, piece));
    } catch (error) {
      expect(error).toMatchObject({ code: 'EAGAIN' });
    }
  }
  fs.closeSync(reader);
  const lines = text.trimEnd().split('\n');
  const lost = Number.parseInt(lines.pop() ?? '', 10);
  expect(lines.map((line) => Number(line.split(' ')[2]))).toEqual(lines.map((_, index) => index));
  expect(lines.length + lost).toBe(10_000);
  expect(text.length).toBeLessThan(4.5 * 1024 * 1024);
});

test('a process that ends at once writes what waits', () => {
  const log = logTo(path.join(folder, 'log'));
  log.write('alert', 'last words');
  log.writeRest();
  expect(fs.readFileSync(path.join(folder, 'log'), 'utf8')).toMatch(/alert: last words\n$/);
});

test.each([os.tmpdir(), '/dev/shm'])(
  'a file of 8 MiB is set aside in %s, and no line is lost',
  async (place) => {
    const own = fs.mkdtempSync(path.join(place, 'udrbd-log-'));
    const log = logTo(path.join(own, 'log'));
    for (let i = 0; i < 9000; i++) {
      log.write('error', LINE);
      if (i % 100 === 99) await log.written(60_000);
    }
    const counts = ['log.1', 'log'].map(
      (name) => fs.readFileSync(path.join(own, name), 'utf8').split('\n').length - 1,
    );
    fs.rmSync(own, { recursive: true });
    expect(counts.reduce((sum, count) => sum + count)).toBe(9000);
    expect(counts[1]).toBeLessThan(1000);
  },
);
