/** `status --short` and `--watch`, as far as they need no terminal; the daemon is played. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { ControlServer } from '../../src/daemon/control/server';
import { type ResourceSnapshot } from '../../src/contract/snapshot';
import { ConnectionState, Role } from '../../src/contract/states';
import { findLiveCommand } from '../../src/drbdadm/command-line/own-command-table';
import { runLiveCommand } from '../../src/drbdadm/own-commands/status-commands';
import { runDrbdsetup } from '../../src/drbdsetup/run';
import { sampleSnapshot } from '../contract/sample-snapshot';
import { type Answer } from './run-drbdadm';
import { runDrbdmeta } from '../../src/drbdmeta/run';

function withoutFirstPeer(name: string): ResourceSnapshot {
  const sample = sampleSnapshot(name);
  const [first, ...others] = sample.connections;
  if (first === undefined) throw new Error('the sample has no connection');
  const info = { ...first.info, connection: ConnectionState.StandAlone };
  return { ...sample, connections: [{ ...first, info }, ...others] };
}

function asPrimary(name: string): ResourceSnapshot {
  const sample = sampleSnapshot(name);
  return { ...sample, info: { ...sample.info, role: Role.Primary } };
}

let directory = '';
let server: ControlServer | undefined;
beforeAll(async () => {
  directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-status-'));
  const snapshots = [sampleSnapshot('r10'), withoutFirstPeer('r9'), asPrimary('data')];
  const callbacks = { onRequest: () => undefined, snapshots: () => snapshots };
  server = await ControlServer.listen({ directory, nodeName: 'alpha', release: 'test' }, callbacks);
});
afterAll(async () => {
  await server?.close();
  fs.rmSync(directory, { recursive: true, force: true });
});

async function status(
  words: readonly string[],
  columns?: number,
  runDirectory: string = directory,
): Promise<Answer> {
  const found = findLiveCommand(['status', ...words]);
  if (found === undefined) throw new Error('these words are for the real command');
  let [stdout, stderr] = ['', ''];
  const exit = await runLiveCommand(found, {
    env: {
      UDRBD_RUN_DIR: runDirectory,
      UDRBD_CONFIG: path.join(directory, 'drbd.conf'),
      __DRBD_NODE__: 'alpha',
    },
    programName: 'drbdadm',
    columns: () => columns,
    drbdsetup: runDrbdsetup,
    drbdmeta: runDrbdmeta,
    stdout: (text) => void (stdout += text),
    stderr: (text) => void (stderr += text),
  });
  return { exit, stdout, stderr };
}

/** Each line with its columns, a single blank between them. */
const rows = ({ stdout }: Answer): readonly string[] =>
  stdout
    .trimEnd()
    .split('\n')
    .map((line) => line.trim().replace(/ +/g, ' '));

test('one line a resource by name, with what is wrong at its end', async () => {
  const answer = await status(['--short']);
  expect(answer).toMatchObject({ exit: 0, stderr: '' });
  expect(rows(answer)).toEqual([
    'RESOURCE ROLE OPEN DISK PEERS QUORUM SIZE OUT OF SYNC STATE',
    'data Primary UpToDate 2/2 yes 2 GiB ok',
    '! r9 Secondary UpToDate 1/2 yes 2 GiB disconnected from peer1',
    'r10 Secondary UpToDate 2/2 yes 2 GiB ok',
  ]);
});

test('only the named ones; one that does not run is an error', async () => {
  expect(rows(await status(['r10', '--short'])).slice(1)).toEqual([
    'r10 Secondary UpToDate 2/2 yes 2 GiB ok',
  ]);
  expect(await status(['--short', 'r10', 'nope'])).toEqual({
    exit: 1,
    stdout: '',
    stderr: 'drbdadm status: nope does not run on this host\n',
  });
});

test('a configured peer that does not run is named; a configured resource that does not run is an error', async () => {
  const hosts = ['alpha', 'peer1', 'peer2', 'peer3'];
  const on = hosts
    .map((name, id) => `on ${name} { node-id ${id}; disk none; address 10.0.0.${id + 1}:PORT; }`)
    .join(' ');
  const resource = (name: string, minor: number): string =>
    `resource ${name} { device minor ${minor}; ${on.replaceAll('PORT', `${7789 + minor}`)} connection-mesh { hosts ${hosts.join(' ')}; } }\n`;
  const file = path.join(directory, 'drbd.conf');
  fs.writeFileSync(file, resource('r10', 0) + resource('idle', 1));
  try {
    expect(rows(await status(['r10', '--short']))[1]).toMatch(/^! r10 .* peer3 missing/);
    expect(await status(['idle', '--short'])).toMatchObject({ exit: 1, stdout: '' });
  } finally {
    fs.rmSync(file);
  }
});

test('a narrow terminal gets fewer columns, and no line that is too long for it', async () => {
  const answer = await status(['--short'], 60);
  expect(rows(answer)[0]).toBe('RESOURCE ROLE OPEN DISK PEERS STATE');
  expect(answer.stdout.split('\n').filter((line) => line.length > 60)).toEqual([]);
  expect(rows(answer)[2]).toMatch(/^! r9 Secondary UpToDate 1\/2 disconn/);
});

test('without a daemon nothing runs: there is the head alone', async () => {
  const empty = path.join(directory, 'nobody');
  fs.mkdirSync(empty);
  const answer = await status(['--short'], undefined, empty);
  expect(answer).toMatchObject({ exit: 0, stderr: '' });
  expect(rows(answer)).toEqual([expect.stringMatching(/^RESOURCE ROLE .* STATE$/)]);
});

test('--watch wants a terminal; unknown options are refused', async () => {
  for (const words of [['--watch'], ['--short', '--watch', 'r9']])
    expect(await status(words)).toEqual({
      exit: 1,
      stdout: '',
      stderr:
        "drbdadm status --watch needs a terminal; programs can follow changes with 'drbdsetup events2'\n",
    });
  expect(await status(['--short', '--wtach'])).toMatchObject({ exit: 1, stdout: '' });
});

test('without these options it is the command of the real tool', () => {
  expect(findLiveCommand(['status', 'r9'])).toBeUndefined();
  expect(findLiveCommand(['status', '--json'])).toBeUndefined();
});
