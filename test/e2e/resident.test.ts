/** The process that does commands for launchers (docs/internals/resident.md), through the launchers themselves. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { textLines } from '../../src/drbdadm/resident/answer-lines';
import { endDaemons } from '../end-daemons';
import { pause, until } from '../until';
import { withPrograms } from '../programs';
import { copiesMounts } from '../mount-turns';

copiesMounts();

const root = path.resolve(__dirname, '../..');
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-resident-'));
const runDirectory = path.join(folder, 'run');
const pipe = path.join(runDirectory, 'resident/call');
/** A folder with a `node` that fails: what works with it first in PATH was done by the resident. */
const noNode = path.join(folder, 'no-node');
const NOT_SERVED = 99;
const disk = path.join(folder, 'disk');

/** `test` where a program that it needs works here. */
function whereItWorks(program: string, ...words: readonly string[]): jest.It {
  if (spawnSync(program, words).status === 0) return test;
  process.stderr.write(`SKIPPED: ${program} ${words.join(' ')} does not work here\n`);
  return test.skip;
}
const onTerminals = withPrograms('script');
/** Only root may do without a namespace of users. */
const otherWorld = process.getuid?.() === 0 ? ['-u'] : ['-r', '-u'];

const host = (index: number, name: string, id: number): string =>
  `  on ${name} { node-id ${id}; device minor ${index}; disk ${disk}; meta-disk internal; address 127.0.0.1:${7000 + index}; }\n`;
const resource = (index: number): string =>
  `resource r${index} {\n${host(index, 'alpha', 0)}${host(index, 'beta', 1)}}\n`;

interface Result {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

const environment = (extra: NodeJS.ProcessEnv = {}): NodeJS.ProcessEnv => ({
  PATH: process.env.PATH,
  HOME: folder,
  __DRBD_NODE__: 'alpha',
  UDRBD_RUN_DIR: runDirectory,
  UDRBD_BLOCK_DEVICES: 'no',
  ...extra,
});
const servedOnly = { PATH: `${noNode}:/usr/bin:/bin` };

function run(words: readonly string[], extra: NodeJS.ProcessEnv = {}, input = '', cwd = folder): Result {
  const [program = '', ...rest] = words;
  const { status, stdout, stderr } = spawnSync(path.join(root, 'bin', program), rest, {
    cwd,
    env: environment(extra),
    input,
    encoding: 'latin1',
    timeout: 20_000,
  });
  return { status, stdout, stderr };
}

/** The resident's pid; it has the end of the pipe that launchers write to. */
function residentPid(): number {
  const isIt = (pid: string): boolean => {
    try {
      const words = fs.readFileSync(`/proc/${pid}/cmdline`, 'latin1');
      return words.includes('drbdadm-resident') && words.includes(`${runDirectory}/`);
    } catch {
      return false;
    }
  };
  return Number(fs.readdirSync('/proc').find((name) => /^\d+$/.test(name) && isIt(name)));
}

/** A launcher ends before the resident has cleaned up after it and opened its pipe again. */
const isReady = (): boolean =>
  fs.existsSync(pipe) && !fs.existsSync(path.join(runDirectory, 'resident/busy'));

async function startResident(): Promise<void> {
  if (isReady()) return;
  for (let i = 0; i < 6; i++) run(['drbdsetup', 'status'], { UDRBD_RESIDENT: 'no' });
  await until('a resident', isReady);
}

function daemonPid(): number {
  return Number(fs.readFileSync(path.join(runDirectory, 'drbdd.pid'), 'latin1'));
}

interface Ended {
  readonly status: number | null;
  readonly stderr: string;
}
function endOf(child: ChildProcess): Promise<Ended> {
  let stderr = '';
  child.stderr?.on('data', (bytes) => (stderr += String(bytes)));
  return new Promise((resolve) => child.on('close', (status) => resolve({ status, stderr })));
}

/** A command that the resident is doing, for the daemon does not answer. */
async function underWay(): Promise<ChildProcess> {
  process.kill(daemonPid(), 'SIGSTOP');
  const child = spawn(path.join(root, 'bin/drbdsetup'), ['status'], {
    env: environment(servedOnly),
    stdio: 'pipe',
  });
  await until('the command', () => fs.existsSync(path.join(runDirectory, 'resident/busy')));
  await pause(300);
  return child;
}

beforeAll(() => {
  fs.mkdirSync(noNode);
  fs.writeFileSync(path.join(noNode, 'node'), `#!/bin/sh\nexit ${NOT_SERVED}\n`, { mode: 0o755 });
  fs.writeFileSync(disk, '');
  fs.truncateSync(disk, 1 << 22);
  const many = Array.from({ length: 60 }, (_, index) => resource(index)).join('');
  fs.writeFileSync(path.join(folder, 'drbd.conf'), `global { usage-count no; }\n${many}`);
  const handled = resource(0).replace('{', '{\n  handlers { fence-peer "echo $DRBD_RESOURCE"; }');
  fs.writeFileSync(path.join(folder, 'handled.conf'), handled);
  fs.writeFileSync(path.join(folder, 'wrong.conf'), 'resource r0 {\n\tnet { protocoll C; }\n}\n');
  expect(run(['drbdmeta', '--force', '0', 'v09', disk, 'internal', 'create-md', '1']).status).toBe(0);
  expect(run(['drbdsetup', 'new-resource', 'r0', '0']).status).toBe(0);
  expect(run(['drbdsetup', 'new-minor', 'r0', '0', '0']).status).toBe(0);
});
beforeEach(startResident);
afterAll(async () => {
  process.kill(daemonPid(), 'SIGCONT');
  await endDaemons(runDirectory);
  await until('the resident to end with the daemon', () => !fs.existsSync(pipe));
  fs.rmSync(folder, { recursive: true, force: true });
});

test.each<readonly string[]>([
  ['drbdadm', '-c', 'drbd.conf', 'role', 'r0'],
  ['drbdadm', '-c', 'drbd.conf', 'status', 'r0'],
  ['drbdadm', '-c', 'drbd.conf', 'cstate', 'r1'],
  ['drbdadm', '-c', 'drbd.conf', 'before-resync-target', 'r0'],
  ['drbdadm', '-c', 'drbd.conf', 'sh-resources'],
  ['drbdadm', '-c', 'drbd.conf', 'dump'],
  ['drbdadm', '-c', 'drbd.conf', '-d', 'up', 'all'],
  ['drbdadm', '-c', 'drbd.conf', 'up', 'nobody'],
  ['drbdadm', '-c', 'wrong.conf', 'sh-resources'],
  ['drbdadm', '-c', 'drbd.conf', 'sh-nop', 'r\u00e4t'],
  ['drbdadm', '--unknown'],
  ['drbdsetup', 'show'],
  ['drbdsetup', 'status', '--json'],
  ['drbdsetup', 'status', 'nobody'],
  ['drbdsetup', 'events2', '--now'],
  ['drbdsetup', 'events2', '--now', 'r0'],
  ['drbdsetup', 'events2', '--now', 'nobody'],
  ['drbdsetup', 'unknown'],
  ['drbdmeta', '0', 'v09', disk, 'internal', 'get-gi'],
  ['drbdmeta', '0', 'v09', '/nowhere', 'internal', 'get-gi'],
])('%s %s %s %s: the same as by a process of its own', (...words) => {
  const own = run(words, { UDRBD_RESIDENT: 'no' });
  expect(run(words, servedOnly)).toEqual(own);
  expect(own.stdout + own.stderr).not.toBe('');
});

/** What a terminal shows of a command; `typed` once it asks for it. */
async function onTerminal(command: string, extra: NodeJS.ProcessEnv, typed = ''): Promise<string> {
  const env = environment({ TERM: 'xterm', ...extra });
  const script = spawn('script', ['-qec', `"${root}/bin/"${command}`, '/dev/null'], { cwd: folder, env });
  let shown = '';
  let answered = false;
  script.stdout.on('data', (bytes: Buffer) => {
    shown += bytes.toString('latin1');
    if (answered || typed === '' || !shown.endsWith('to confirm] ')) return;
    answered = true;
    script.stdin.write(typed);
  });
  await once(script, 'close');
  return shown;
}

onTerminals.each(['drbdsetup status', 'drbdadm -c drbd.conf status r0', 'drbdsetup --help primary'])(
  '%s on a terminal: the same as by a process of its own, colours and width included',
  async (command) => {
    const own = await onTerminal(command, { UDRBD_RESIDENT: 'no' });
    expect(await onTerminal(command, servedOnly)).toBe(own);
    if (command.includes('status')) expect(own).toContain('disk:\u001b[1;31mDiskless\u001b[0m');
  },
);

onTerminals.each([
  ['no', 'Operation cancelled.'],
  ['yes', 'successfully wiped out.'],
])(
  'a question is shown before it is answered with %s, as by a process of its own',
  async (typed, outcome) => {
    fs.copyFileSync(disk, `${disk}-2`);
    const wipe = `drbdmeta - v09 ${disk}-2 internal wipe-md`;
    const shown = await onTerminal(wipe, servedOnly, `${typed}\n`);
    expect(shown).toContain(`to confirm] ${typed}\r\n`);
    expect(shown).toContain(outcome);
    fs.copyFileSync(disk, `${disk}-2`);
    expect(shown).toBe(await onTerminal(wipe, { UDRBD_RESIDENT: 'no' }, `${typed}\n`));
  },
);

test('a disk is not kept open by a command that was refused', async () => {
  const pid = residentPid();
  // Without a terminal the question whether to overwrite has the answer no.
  const create = ['drbdmeta', '-', 'v09', disk, 'internal', 'create-md', '1'];
  expect(run(create, servedOnly)).toMatchObject({ status: 1, stdout: 'Operation cancelled.\n' });
  const descriptors = `/proc/${pid}/fd`;
  const open = fs.readdirSync(descriptors).map((name) => {
    try {
      return fs.readlinkSync(`${descriptors}/${name}`);
    } catch {
      return '';
    }
  });
  expect(open).toContain(path.join(runDirectory, 'resident/answer'));
  expect(open).not.toContain(disk);
  // A resident that is left with an open file ends instead.
  await until('the resident to be ready again', isReady);
  expect(residentPid()).toBe(pid);
});

test('commands that follow each other are served, but for those that come before the last one is cleared away', () => {
  const answers = Array.from({ length: 20 }, () => run(['drbdsetup', 'role', 'r0'], servedOnly).stdout);
  expect(answers.filter((answer) => answer === 'Secondary\n').length).toBeGreaterThan(0);
});

test('a command works in the folder and with the environment of its caller', () => {
  fs.mkdirSync(path.join(folder, 'deeper'), { recursive: true });
  const words = ['drbdadm', '-c', '../drbd.conf', 'sh-ip', 'r3'];
  const answer = run(words, { ...servedOnly, __DRBD_NODE__: 'beta' }, '', path.join(folder, 'deeper'));
  expect(answer).toMatchObject({ status: 0, stdout: '127.0.0.1\n' });
  expect(answer.stderr).toContain('>>beta<<');
});

test.each(['no', 'yes'])('output that cannot be written is a failure (resident: %s)', (resident) => {
  for (const command of [
    'drbdadm -c drbd.conf status r0',
    'drbdsetup status',
    `drbdmeta 0 v09 ${disk} internal show-gi --node-id=0`,
  ]) {
    const script = `"${root}/bin/"${command} >/dev/full`;
    const env = environment({ UDRBD_RESIDENT: resident });
    const { status, stderr } = spawnSync('sh', ['-c', script], { cwd: folder, env, encoding: 'utf8' });
    expect({ command, status }).toEqual({ command, status: 20 });
    expect(stderr).toContain(': not all output could be written');
  }
  const closed = spawnSync('sh', ['-c', `"${root}/bin/drbdsetup" role r0 <&- >&-`], {
    env: environment({ UDRBD_RESIDENT: resident }),
  });
  expect(closed.status).toBe(0);
});

test.each<{ readonly words: readonly string[]; readonly input?: string; readonly says: string }>([
  { words: ['drbdadm', '-c', '-', 'sh-resources'], input: resource(7), says: 'r7\n' },
  { words: ['drbdadm', '-s', '/bin/echo', '-c', 'drbd.conf', 'role', 'r0'], says: 'role r0\n' },
  { words: ['drbdadm', '-c', 'handled.conf', 'fence-peer', 'r0'], says: 'r0\n' },
  { words: ['drbdadm', 'check', 'drbd.conf'], says: '' },
  { words: ['drbdsetup', 'events2', '--now', '--poll'], says: 'exists -\n' },
  { words: ['drbdsetup', 'wait-connect-resource', '--wfc-timeout=1', 'r0'], says: '' },
  { words: ['drbdmeta', '0', 'v09', disk, 'internal', 'dump-md'], says: 'version "v09";' },
])('$words has a process of its own', ({ words, input, says }) => {
  expect(run(words, servedOnly, input).status).toBe(NOT_SERVED);
  const { status, stdout } = run(words, {}, input);
  expect(status).not.toBe(NOT_SERVED);
  expect(stdout).toContain(says);
});

test('who comes while it works has a process of its own', async () => {
  const first = await underWay();
  const end = endOf(first);
  expect(run(['drbdadm', '-c', 'drbd.conf', 'sh-nop'], servedOnly).status).toBe(NOT_SERVED);
  process.kill(daemonPid(), 'SIGCONT');
  expect(await end).toMatchObject({ status: 0 });
});

test('a command that is killed is not done any further', async () => {
  const child = await underWay();
  const pid = residentPid();
  child.kill('SIGTERM');
  await until('the resident to end', () => !fs.existsSync(`/proc/${pid}/exe`));
  process.kill(daemonPid(), 'SIGCONT');
  expect(run(['drbdsetup', 'role', 'r0']).stdout).toBe('Secondary\n');
});

test('a launcher says so when the process that does its command is killed, and the next one does not need it', async () => {
  const child = await underWay();
  process.kill(residentPid(), 'SIGKILL');
  const { status, stderr } = await endOf(child);
  expect(status).toBe(20);
  expect(stderr).toContain('drbdsetup: the process that was doing this has ended.');
  process.kill(daemonPid(), 'SIGCONT');
  expect(run(['drbdsetup', 'role', 'r0']).stdout).toBe('Secondary\n');
  fs.rmSync(path.join(runDirectory, 'resident/busy'));
  expect(run(['drbdsetup', 'role', 'r0']).stdout).toBe('Secondary\n');
});

whereItWorks(
  'unshare',
  ...otherWorld,
  'true',
)('a daemon whose callers live in another world starts no second one', async () => {
  const extra = { UDRBD_RUN_DIR: path.join(folder, 'other') };
  const inOwnWorld = (): number | null =>
    spawnSync('unshare', [...otherWorld, path.join(root, 'bin/drbdsetup'), 'status'], {
      env: environment(extra),
    }).status;
  const resident = path.join(folder, 'other/resident');
  run(['drbdsetup', 'new-resource', 'r0', '0'], extra);
  for (let i = 0; i < 5; i++) run(['drbdsetup', 'status'], extra);
  await until('a resident', () => fs.existsSync(path.join(resident, 'call')));
  expect(inOwnWorld()).toBe(0);
  await until('the resident to end', () => !fs.existsSync(resident));
  for (let i = 0; i < 8; i++) run(['drbdsetup', 'status'], extra);
  await pause(1000);
  expect(fs.existsSync(resident)).toBe(false);
  await endDaemons(extra.UDRBD_RUN_DIR);
});

whereItWorks(
  'unshare',
  '--mount',
  'true',
)(
  "a caller with mounts of its own is served only if it names the resident's, as Pacemaker's agent does",
  async () => {
    const statusWith = async (outer: string | undefined): Promise<number | null> => {
      await until('the resident', isReady);
      const env = environment({ ...servedOnly, UDRBD_OUTER_MOUNTS: outer });
      return spawnSync('unshare', ['--mount', path.join(root, 'bin/drbdsetup'), 'status'], { env }).status;
    };
    expect(await statusWith(fs.readlinkSync('/proc/self/ns/mnt'))).toBe(0);
    expect(await statusWith(undefined)).toBe(NOT_SERVED);
    expect(await statusWith('mnt:[1]')).toBe(NOT_SERVED);
  },
);

test('whoever sees its pipe is heard', async () => {
  // It takes its time between making the pipes and listening.
  const slow = path.join(folder, 'slow');
  fs.mkdirSync(slow);
  fs.writeFileSync(path.join(slow, 'mkfifo'), '#!/bin/sh\n/usr/bin/mkfifo "$@"\nsleep 0.5\n', {
    mode: 0o755,
  });
  const extra = { UDRBD_RUN_DIR: path.join(folder, 'third'), PATH: `${slow}:${process.env.PATH}` };
  const call = path.join(folder, 'third/resident/call');
  run(['drbdsetup', 'new-resource', 'r0', '0'], extra);
  for (let i = 0; i < 5; i++) run(['drbdsetup', 'status'], extra);
  await until('a resident', () => fs.existsSync(call));
  // Throws ENXIO if nobody listens.
  fs.closeSync(fs.openSync(call, fs.constants.O_WRONLY | fs.constants.O_NONBLOCK));
  await endDaemons(extra.UDRBD_RUN_DIR);
  await until('the resident to end with the daemon', () => !fs.existsSync(call));
});

test('what is under way when the daemon is killed comes to its own end', async () => {
  const child = await underWay();
  const resident = path.join(runDirectory, 'resident');
  fs.writeFileSync(path.join(runDirectory, 'no-restart'), '');
  process.kill(daemonPid(), 'SIGKILL');
  expect(await endOf(child)).toMatchObject({ status: 0 });
  await until('the resident to end', () => !fs.existsSync(resident));
  run(['drbdsetup', 'new-resource', 'r0', '0']);
});

test('shells give texts back as they were', () => {
  const texts = ['', 'a', '\n', ' b  \n\n', '\\n %s\t-n\n-e', '\'$(x)` "', 'r\u00e4t\n', 'x'.repeat(3000)];
  const script = `UDRBD_RESIDENT=no; . "${root}/bin/ask-resident.sh"; hear_resident 6>&2`;
  for (const text of texts) {
    const input = Buffer.from(`y\n${textLines('stdout', text)}${textLines('stderr', text)}x7\n`, 'latin1');
    for (const shell of ['sh', 'bash']) {
      const { status, stdout, stderr } = spawnSync(shell, ['-c', script], { input, encoding: 'latin1' });
      expect({ status, stdout, stderr }).toEqual({ status: 7, stdout: text, stderr: text });
    }
  }
});
