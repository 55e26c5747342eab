import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { ConfiguredHandlers } from '../../src/daemon/handlers/configured-handlers';
import { HandlerPrograms } from '../../src/daemon/handlers/handler-programs';

let folder: string;
beforeEach(() => (folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-handlers-'))));
afterEach(() => fs.rmSync(folder, { recursive: true }));
const write = (name: string, text: string): string => {
  fs.mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
  fs.writeFileSync(path.join(folder, name), text);
  return path.join(folder, name);
};
/** Later than what happens at the same time. */
const later = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 30));

test('only what a configuration names is a handler, not what a comment speaks of', () => {
  const file = write(
    'drbd.conf',
    '# split-brain "mail root";\nhandlers { outdate-peer "a#b"; pri-lost "x"; }',
  );
  const handlers = new ConfiguredHandlers();
  const known = ['split-brain', 'disconnected', 'fence-peer', 'pri-lost'].filter((name) =>
    handlers.mayHave(file, name),
  );
  expect(known).toEqual(['fence-peer', 'pri-lost']);
});

test('included files count, and those that appear or change later', async () => {
  const file = write('drbd.conf', 'include "drbd.d/*.res";');
  const handlers = new ConfiguredHandlers();
  write('drbd.d/a.res', 'resource a { handlers { disconnected "x"; } }');
  expect([handlers.mayHave(file, 'disconnected'), handlers.mayHave(file, 'pri-lost')]).toEqual([true, false]);
  await later();
  write('drbd.d/b.res', 'resource b { handlers { pri-lost "x"; } }');
  expect(handlers.mayHave(file, 'pri-lost')).toBe(true);
  await later();
  write('drbd.d/a.res', 'resource a { }');
  expect(handlers.mayHave(file, 'disconnected')).toBe(false);
});

test('where a configuration cannot be read drbdadm is asked', () => {
  expect(new ConfiguredHandlers().mayHave(path.join(folder, 'missing'), 'pri-lost')).toBe(true);
});

test('a few handlers run at a time, and all of them in the end', async () => {
  const log = path.join(folder, 'log');
  const program = write('helper', `#!/bin/sh\necho + >> ${log}\nsleep 0.05\necho - >> ${log}\nexit 3\n`);
  fs.chmodSync(program, 0o755);
  const handlers = new HandlerPrograms(undefined);
  const run = async (_: unknown, i: number): Promise<number> =>
    (await handlers.run(program, 'disconnected', `r${i}`, { PATH: '/bin' }))[0];
  expect(await Promise.all(Array.from({ length: 24 }, run))).toEqual(new Array(24).fill(3));
  let [now, most] = [0, 0];
  for (const line of fs.readFileSync(log, 'utf8').trim().split('\n')) {
    now += line === '+' ? 1 : -1;
    most = Math.max(most, now);
  }
  expect([now, most <= 8]).toEqual([0, true]);
});

test('after a reload into another folder, the next drbdadm is told which host it is on', async () => {
  const next = write('next/bin/drbdadm', 'process.exit(process.env.UDRBD_CONFIG === undefined ? 1 : 7);');
  write('next/bin/udrbd-node', '');
  const environment = { UDRBD_CONFIG: write('drbd.conf', 'handlers { fence-peer "x"; }') };
  const former = { launcher: `${folder}/former/bin/drbdadm`, runDirectory: folder, environment };
  expect(await new HandlerPrograms(former).run(next, 'fence-peer', 'r0', {})).toEqual([7, 7 << 8]);
});
