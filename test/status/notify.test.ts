import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import { type AddressInfo } from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { secretsRemoved } from '../../src/language/masked-secrets';
import { decide } from '../../src/status/notify/decide';
import { deliver, kindOfTarget } from '../../src/status/notify/targets';
import { NOW, type Sample, sampleAnswers, silence } from './sample-cluster';

/** Each node that answers runs its timer three times. Returns the messages. */
function minutes(records: Map<string, Sample>, change: (answers: Sample) => unknown, failing = ''): string[] {
  const said: string[] = [];
  for (const me of Array(3).fill(['n3', 'n2', 'n1']).flat()) {
    const answers = sampleAnswers();
    change(answers);
    for (const { host, duties } of answers.hosts) duties.notified = records.get(host);
    if (!answers.hosts.some(({ host }: Sample) => host === me)) continue;
    const { begun, ended, sent, unsent } = decide(answers, me, NOW);
    const texts = [
      ...begun.map(({ title }) => `${me}: ${title}`),
      ...ended.map(({ title }) => `${me}: ended ${title}`),
    ];
    if (me !== failing) said.push(...texts);
    records.set(me, texts.length === 0 ? unsent : me === failing ? { ...unsent, failure: 'no mail' } : sent);
  }
  return said;
}
const healthy = (): void => undefined;
const full = (answers: Sample): unknown => (answers.hosts[0].duties.mounts[0].free = 0);
const stray = (answers: Sample): unknown => (answers.hosts.at(-1).duties.hasAddress = true);

test('a problem is reported once when it begins, once when it ends, and again when it returns', () => {
  const records = new Map();
  expect(minutes(records, full)).toEqual(['n1: file system is nearly full']);
  expect(minutes(records, full)).toEqual([]);
  expect(minutes(records, healthy)).toEqual(['n1: ended file system is nearly full']);
  expect(minutes(records, full)).toEqual(['n1: file system is nearly full']);
});

test('the next node goes on where a lost sender has stopped', () => {
  const records = new Map();
  minutes(records, (answers) => [full(answers), stray(answers)]);
  expect(minutes(records, (answers) => [stray(answers), silence(answers, 'n1')])).toEqual([
    'n2: node does not answer',
  ]);
  expect(minutes(records, (answers) => [full(answers), stray(answers)])).toEqual([
    'n1: ended node does not answer',
  ]);
});

test('another node sends what the first cannot, and tells of that', () => {
  const records = new Map();
  expect([...minutes(records, full, 'n1'), ...minutes(records, full, 'n1')]).toEqual([
    'n2: file system is nearly full',
    'n2: notifications cannot be sent',
  ]);
});

const fields = { subject: 'udrbd: $(x)', text: 'r0 is down\n', begun: [], ended: [] };
const message = { ...fields, headlines: ['r0 is down'] };

test('a webhook gets JSON, and a complaint does not have its path', async () => {
  const got: unknown[] = [];
  const server = http.createServer((request, response) => {
    void text(request).then((body) => {
      got.push([request.headers.authorization, JSON.parse(body)]);
      response.writeHead(request.url === '/good' ? 204 : 302, { location: '/good' }).end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  try {
    expect(await deliver(`http://me:a%40b@${host}/good`, message)).toBeUndefined();
    expect(got).toEqual([[`Basic ${btoa('me:a@b')}`, fields]]);
    expect(await deliver(`http://${host}/key`, message)).toBe(`the webhook at ${host} answered with 302`);
  } finally {
    server.close();
    server.closeAllConnections();
  }
});

test('sendmail and a command get the text', async () => {
  const [folder, { PATH }] = [fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-notify-')), process.env];
  fs.writeFileSync(`${folder}/sendmail`, `#!/bin/sh\n{ echo "$*$SUBJECT"; cat; } >${folder}/got`, {
    mode: 0o755,
  });
  process.env.PATH = `${folder}:${PATH}`;
  try {
    expect(await deliver('admin@localhost', message)).toBeUndefined();
    expect(fs.readFileSync(`${folder}/got`, 'utf8')).toMatch(
      /^-i -- admin@localhost\nTo: admin@localhost\nSubject: udrbd: \$\(x\)\n[^]*\n\nr0 is down\n$/,
    );
    expect(await deliver(`${folder}/sendmail 'a b'`, message)).toBeUndefined();
    expect(fs.readFileSync(`${folder}/got`, 'utf8')).toBe('a budrbd: $(x)\nr0 is down\n');
    expect(await deliver('/bin/false', message)).toBe('the command exited with 1');
  } finally {
    process.env.PATH = PATH;
    fs.rmSync(folder, { recursive: true });
  }
});

test.each(['-oQ@x', 'admin', 'page-me', '/bin/a\nb', 'ftp://x', ''])('%j is no target', (target) =>
  expect(kindOfTarget(target)).toBeUndefined(),
);

test('a report does not have the target', () =>
  expect(secretsRemoved('# udrbd: notify https://chat/KEY\n# x')).toBe('# udrbd: notify (removed)\n# x'));
