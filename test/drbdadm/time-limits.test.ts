/** The time limits of back ends, on a machine that is too busy to run drbdadm itself. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import {
  runInProcess,
  runProgram,
  type CallResult,
  type RunSettings,
} from '../../src/drbdadm/back-ends/back-ends';
import { type BackEndCall } from '../../src/drbdadm/planning/plan';
import { stall } from '../until';

const call: BackEndCall = {
  tool: 'drbdsetup',
  words: [],
  resource: 'r0',
  limit: 'short',
  errors: 'shown',
  environment: {},
};
const limited: RunSettings = { errors: 'shown', seconds: 1 };
const silent = { stdout: () => undefined, stderr: () => undefined, env: process.env };

function shell(script: string, settings: RunSettings = limited): Promise<CallResult> {
  return runProgram('/bin/sh', { ...call, words: ['-c', script] }, settings, silent);
}

let folder: string;
beforeEach(() => (folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-limits-'))));
afterEach(() => fs.rmSync(folder, { recursive: true }));

/** Stops this process until a program has made `file`, and for longer than the time limit. */
function stallBeyond(file: string): void {
  while (!fs.existsSync(file)) stall(10);
  stall(1200);
}

test('a program that ended in time was in time, however late that is noticed', async () => {
  const ending = path.join(folder, 'ending');
  const ended = shell(`: >${ending}; exit 3`);
  stallBeyond(ending);
  expect(await ended).toMatchObject({ code: 3, timedOut: false });
});

test('a back end in this process that was answered in time was in time', async () => {
  const answering = path.join(folder, 'answering');
  const daemon = spawn('/bin/sh', ['-c', `echo answer; : >${answering}; exec sleep 60`]);
  const ask = (): Promise<number> => once(daemon.stdout, 'data').then(() => 4);
  const answered = runInProcess(ask, call, limited, silent);
  stallBeyond(answering);
  expect(await answered).toMatchObject({ code: 4, timedOut: false });
  daemon.kill();
});

test('a program that does not end is killed', async () => {
  expect(await shell('exec sleep 60')).toMatchObject({ code: 256, timedOut: true });
});

test('a program that has left its output to somebody else is not waited for without end', async () => {
  for (const end of ['exit 0', 'wait']) {
    const held = await shell(`sleep 10 >&2 & ${end}`, { errors: 'held', seconds: 1 });
    expect(held).toMatchObject({ code: 256, timedOut: false });
  }
});
