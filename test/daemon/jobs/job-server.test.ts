import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { decodeSupervisorMessage } from '../../../src/channel/job-codec';
import { connectJob } from '../../../src/channel/job-line';
import { type JobContext, type JobKind, JobServer } from '../../../src/daemon/jobs/job-server';
import { InputQueue } from '../../../src/daemon/network/input-queue';

const ORDER = {
  type: 'scrub',
  resource: 'r0',
  volume: 0,
  ranges: [{ offset: 0, length: 4096 }],
  repair: false,
  awaited: [],
};
const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-jobs-'));
const echo: JobKind = (first, line) =>
  first.type === 'scratch'
    ? { take: (request, payload) => (line.send(request, [payload]), true), end: () => undefined }
    : undefined;
const faults: unknown[] = [];
const queue = new InputQueue((error) => faults.push(error));
const server = new JobServer({ directory, queue } as JobContext, [echo]);

afterAll(() => {
  server.close();
  fs.rmSync(directory, { recursive: true });
  expect(faults).toEqual([]);
});

test.each([
  'hello',
  'null',
  '#99999999999',
  '{"type":"finish"}',
  JSON.stringify({ ...ORDER, awaited: 'ab' }),
  JSON.stringify({ ...ORDER, ranges: [{ offset: 1, length: 4096 }] }),
  JSON.stringify({ ...ORDER, rate: 0 }),
])('the request %s is refused', async (request) => {
  const socket = net.connect(path.join(directory, 'jobs.sock'));
  socket.write(`${request}\n`);
  expect((await socket.toArray()).join('')).toMatch(
    /^{"type":"failed","reason":"the daemon does not understand/,
  );
});

test('a payload arrives whole, whatever it holds', async () => {
  const bytes = Buffer.alloc(3_000_001, '#5\n{}\n');
  const back = await new Promise<Buffer>((resolve, reject) => {
    const line = connectJob(directory, (_, payload) => resolve(payload), reject);
    line.send({ type: 'scratch', key: '' });
    line.send({ type: 'result', id: 1 }, [bytes.subarray(0, 7), bytes.subarray(7)]);
  });
  expect(back.equals(bytes)).toBe(true);
});

test('the supervisor takes new fields, and no malformed message', () => {
  expect(decodeSupervisorMessage('{"type":"drop","name":"a","new":1}')).toMatchObject({ name: 'a' });
  for (const text of ['hello', 'null', '{"type":"worker"}', '{"type":"replace","command":"a"}'])
    expect(() => decodeSupervisorMessage(text)).toThrow(/control message/);
});
