/** Who may serve a run directory, and how a daemon is told from none. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { buildSync } from 'esbuild';
import { connectToDaemon } from '../../src/channel/client';
import { lockNow, lockSoon } from '../../src/host-files/file-lock';
import { isServed } from '../../src/host-files/host-lock';
import { hostLockName, isNameLocked, takeNameLock } from '../../src/host-files/name-lock';
import { until } from '../until';
import { withKoffi } from '../with-koffi';

const root = path.join(__dirname, '../..');
const canUnshare = spawnSync('unshare', ['-n', 'true']).status === 0;
if (!canUnshare) process.stderr.write('SKIPPED: no rights for namespaces, all daemons were in one\n');
const withNamespaces = canUnshare ? it : it.skip;

let programs: string;
let program: string;
let directory: string;
const children: ChildProcess[] = [];

beforeAll(() => {
  programs = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-fake-'));
  program = path.join(programs, 'drbdd.cjs');
  buildSync({
    ...withKoffi,
    absWorkingDir: root,
    entryPoints: ['test/channel/fake-daemon.ts'],
    outfile: program,
    bundle: true,
    platform: 'node',
    format: 'cjs',
    logLevel: 'silent',
  });
});
afterAll(() => fs.rmSync(programs, { recursive: true }));
beforeEach(() => {
  directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-lock-'));
});
afterEach(async () => {
  for (const child of children.splice(0)) {
    child.kill('SIGKILL');
    await ended(child);
  }
  fs.rmSync(directory, { recursive: true, force: true });
});

const ended = (child: ChildProcess): Promise<unknown> =>
  child.exitCode !== null || child.signalCode !== null
    ? Promise.resolve()
    : new Promise((resolve) => child.once('close', resolve));

/** A process with `command` before it; ends with the test. */
function run(code: readonly string[], ...command: readonly string[]): ChildProcess {
  const [first = '', ...rest] = [...command, process.execPath, ...code];
  const child = spawn(first, rest, {
    env: { ...process.env, UDRBD_RUN_DIR: directory },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  children.push(child);
  return child;
}
const starts = (): readonly string[] => {
  const file = path.join(directory, 'starts');
  return fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trim().split('\n') : [];
};
/** What has become of the daemon that was started last. */
async function start(...command: readonly string[]): Promise<string> {
  const before = starts().length;
  run([program], ...command);
  await until('the start of a daemon', () => starts().length > before);
  return starts().at(-1)?.split(' ')[1] ?? '';
}
const connect = (): ReturnType<typeof connectToDaemon> =>
  connectToDaemon({ env: { UDRBD_RUN_DIR: directory }, start: false });
const reason = (): Promise<string> =>
  connect().then(
    (client) => (client.close(), 'connected'),
    (error: { kind: string }) => error.kind,
  );

describe('a run directory', () => {
  withNamespaces('has one daemon, though another one sees another network', async () => {
    expect(await start()).toBe('serves');
    expect(await start('unshare', '-n')).toBe('second');
  });
  it('is not kept by whoever has taken the name of its other lock', async () => {
    const byName = await takeNameLock(hostLockName(fs.statSync(directory)));
    expect(await start()).toBe('serves');
    await byName?.release();
  });
  it('is free as soon as its daemon was killed', async () => {
    expect(await start()).toBe('serves');
    const pid = Number(starts()[0]?.split(' ')[0]);
    process.kill(pid, 'SIGKILL');
    await until('the end of the daemon', () => !isServed(directory));
    expect(await start()).toBe('serves');
  });
});

describe('a daemon', () => {
  it('makes its socket again, and is not taken for none meanwhile', async () => {
    await start();
    fs.rmSync(path.join(directory, 'control.sock'));
    expect(await reason()).toBe('unreachable');
    await until('the socket', async () => (await reason()) === 'connected');
  });
  it('makes its run directory again', async () => {
    await start();
    fs.rmSync(directory, { recursive: true });
    await until('the directory', () => fs.existsSync(path.join(directory, 'drbdd.pid')));
    expect(await reason()).toBe('connected');
    expect(isServed(directory)).toBe(true);
  });
  it('that lives and does not listen is not taken for none', async () => {
    const fd = fs.openSync(directory, 'r');
    expect(lockNow(fd)).toBe('locked');
    expect(await reason()).toBe('unreachable');
    fs.closeSync(fd);
    expect(await reason()).toBe('no-daemon');
  });
});

describe('locks of files', () => {
  it('have a stand-in for file systems without flock, which one process can hold', async () => {
    const name = hostLockName(fs.statSync(directory));
    const first = await takeNameLock(name);
    expect([isNameLocked(name), isNameLocked(name.slice(0, -1))]).toEqual([true, false]);
    expect(await takeNameLock(name)).toBeUndefined();
    await first?.release();
    expect(isNameLocked(name)).toBe(false);
  });
  it('end with their holder, not with the programs that it has started', () => {
    const file = path.join(directory, 'disk');
    const fd = fs.openSync(file, 'w');
    expect(lockNow(fd)).toBe('locked');
    const helper = run(['-e', 'setInterval(() => 0, 1000)']);
    fs.closeSync(fd);
    const next = fs.openSync(file, 'r');
    expect([lockNow(next), helper.exitCode]).toEqual(['locked', null]);
    fs.closeSync(next);
  });
  it('are taken together, each for itself', async () => {
    const files = Array.from({ length: 150 }, (_, index) => path.join(directory, String(index)));
    const open = (file: string): number => fs.openSync(file, 'w');
    const first = files.map(open);
    expect(await Promise.all(first.map((fd) => lockSoon(fd)))).toEqual(files.map(() => 'locked'));
    const second = files.map(open);
    fs.closeSync(first.splice(70, 1)[0] ?? -1);
    const outcomes = await Promise.all(second.map((fd) => lockSoon(fd)));
    expect(outcomes.flatMap((outcome, index) => (outcome === 'held' ? [] : [index, outcome]))).toEqual([
      70,
      'locked',
    ]);
    for (const fd of [...first, ...second]) fs.closeSync(fd);
  });
});
