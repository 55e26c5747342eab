/** `udrbd report` on hosts with LINBIT's tools, which are played from recordings of real kernels, and what `why --from` makes of it. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import zlib from 'node:zlib';
import { packArchive } from '../../src/drbdadm/report/archive';
import { writeReport } from '../../src/drbdadm/report/write-report';
import { runWhy } from '../../src/drbdadm/why/why-command';

const root = path.join(__dirname, '../..');
const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-report-'));
afterAll(() => fs.rmSync(directory, { recursive: true }));

interface Recorded {
  readonly node: string;
  readonly label: string;
  /** Milliseconds from the beginning of the run to the end of this snapshot. */
  readonly t: number;
  readonly outputs: readonly { readonly cmd: string; readonly stdout: string }[];
}
const fixture = (name: string): string =>
  zlib.gunzipSync(fs.readFileSync(path.join(root, 'fixtures', name))).toString();

function logUntil(run: string, { node, t }: Recorded): string {
  const lines = fixture(`kernel-logs/${run}-${node}.txt.gz`).split('\n');
  const seconds = (line = ''): number => Number.parseFloat(line.slice(1));
  return lines.filter((line) => seconds(line) - seconds(lines[0]) < t / 1000 - 0.8).join('\n');
}

function reportOf(run: string, recorded: Recorded): string {
  const tools = fs.mkdtempSync(path.join(directory, recorded.node));
  const outputs = [...recorded.outputs, { cmd: 'dmesg --raw', stdout: logUntil(run, recorded) }];
  for (const { cmd, stdout } of outputs) fs.writeFileSync(path.join(tools, cmd), stdout);
  for (const tool of ['drbdadm', 'drbdsetup', 'dmesg'])
    fs.writeFileSync(path.join(tools, tool), '#!/bin/sh\nexec /bin/cat "$0 $*"\n', { mode: 0o700 });
  const env = { PATH: tools, __DRBD_NODE__: recorded.node, UDRBD_RUN_DIR: path.join(tools, 'run') };
  return writeReport(path.join(tools, 'report.tar.gz'), path.join(root, 'bin'), env).file;
}

async function whyFrom(names: readonly string[]): Promise<string> {
  let text = '';
  const say = (more: string): void => void (text += more);
  const request = {
    source: 'from',
    names,
    wishes: { gone: [], keep: undefined },
    isJson: false,
    isCheck: false,
  } as const;
  await runWhy(request, {
    host: { name: 'elsewhere', env: {} },
    labHosts: [],
    columns: undefined,
    stdout: say,
    stderr: say,
  });
  return text.replaceAll(/\s+/g, ' ');
}
function explained(run: string, label: string): Promise<string> {
  const snapshots = fixture(`drbdsetup/real-9/${run}/snapshots.jsonl.gz`)
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Recorded);
  return whyFrom(snapshots.filter((one) => one.label.startsWith(label)).map((one) => reportOf(run, one)));
}

test('a split brain: one plan, and one timeline of both kernels', async () => {
  const text = await explained('06-split-brain', 'split brain');
  expect(text).toMatch(
    /keeps the data of a, because a Primary is using it.*on b: \$ drbdadm connect --discard-my-data r0:a .*LOST: all writes on b that a lacks \(64 KiB/,
  );
  for (const [host, peer] of ['ab', 'ba'])
    expect(text.split('How it came about')[1]).toContain(` ${host} ${peer}: Split-Brain detected`);
});

test('two Primaries that have not met yet: the UUIDs tell it, and a handshake is tried first', async () => {
  const text = await explained('06-split-brain', 'both primary');
  expect(text).toMatch(/Split brain: a and b each have writes.*connect --tentative/);
  expect(text).not.toContain('LOST');
});

test.each([
  ['06-split-brain', 'resolved by hand', /^1 of 1 resources are as they should be/],
  ['07-three-nodes', 'all again', /^1 of 1 resources are as they should be/],
  [
    '07-three-nodes',
    'c away',
    /The newest data generation is on a and b\. Plan: 1\. on c: \$ drbdadm connect r0:a/,
  ],
  [
    '08-three-nodes-primary-lost',
    'primary a lost',
    /a could not be asked \(no archive has its state\), so the state of its data is unknown/,
  ],
  [
    '12-authentication-mismatch',
    'a: --cram-hmac-alg=sha1 --shared-secret=one, b: --cram',
    /First make shared-secret the same/,
  ],
  ['12-authentication-mismatch', 'a: --protocol=A', /First make protocol the same/],
])('%s, %s', async (run, label, wanted) => {
  const text = await explained(run, label);
  expect(text).toMatch(wanted);
  expect(text).not.toContain('LOST');
});

test.each([
  ['text', Buffer.from('resource r0 {}'), /is not an archive of 'udrbd report'/],
  ['another archive', packArchive(new Map([['README', 'hello']]), 0), /it has no valid report\.json/],
  [
    'a cut archive',
    packArchive(new Map([['report.json', '{}']]), 0).subarray(0, 40),
    /is not an archive of 'udrbd report'/,
  ],
])('%s is refused in a sentence', async (_, bytes, wanted) => {
  const file = path.join(directory, 'wrong.tar.gz');
  fs.writeFileSync(file, bytes);
  expect(await whyFrom([file])).toMatch(wanted);
});

test.each(['status.json', 'show.json'])(
  'a %s that would fill the heap is refused in a sentence',
  async (name) => {
    const text = '['.repeat(24e6);
    const file = path.join(directory, 'large.tar.gz');
    const about = JSON.stringify({ host: 'a', written: 1, booted: 1 });
    fs.writeFileSync(
      file,
      packArchive(
        new Map([
          ['report.json', about],
          ['status.json', '[]'],
          [name, text],
        ]),
        0,
      ),
    );
    expect(await whyFrom([file])).toContain(`its ${name} is too large for the memory of this process`);
  },
);
