import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type Answer, drbdadm } from './run-drbdadm';
import { config, running } from './three-node-resource';

let directory = '';
beforeEach(() => (directory = fs.mkdtempSync(path.join(os.tmpdir(), 'drbdadm-plan-'))));
afterEach(() => fs.rmSync(directory, { recursive: true }));

function plan(
  configured: string,
  shown: string,
  words: readonly string[] = ['adjust', 'r1'],
  isTerminal = true,
): Promise<Answer> {
  const file = path.join(directory, 'drbd.conf');
  const show = path.join(directory, 'show');
  fs.writeFileSync(file, configured);
  fs.writeFileSync(show, shown);
  const environment = { FAKE_DRBDSETUP_SHOW: show };
  return drbdadm('alpha', ['-c', file, 'plan', ...words], environment, {
    columns: () => (isTerminal ? 80 : undefined),
  });
}

const said = (stdout: string): Answer => ({ exit: 0, stdout, stderr: '' });

test('nothing changed', async () => {
  expect(await plan(config, running())).toEqual(said('Nothing to do.\n'));
});

test('options with their old and new values, defaults included', async () => {
  const changed = config
    .replace('ping-int 5;', 'ping-int 5; max-buffers 8000;')
    .replace('quorum majority;', '')
    .replace('c-plan-ahead 0', 'c-plan-ahead 5')
    .replace('al-extents 6433', 'al-extents 1237');
  expect(await plan(changed, running())).toEqual(
    said(`r1
  ~ quorum majority -> off
r1, connection to gamma
  ~ max-buffers 2048 -> 8000
r1, connection to beta
  ~ max-buffers 2048 -> 8000
r1, connection to gamma, volume 1
  ~ c-plan-ahead 0 -> 5
r1, connection to beta, volume 1
  ~ c-plan-ahead 0 -> 5
r1, volume 0, minor 10
  ~ al-extents 6433 -> 1237
r1, volume 1, minor 11
  ~ al-extents 6433 -> 1237
Nothing is interrupted.
`),
  );
});

test('another disk, a new size, and what the former interrupts', async () => {
  const changed = config.replace('/dev/vg/r1_0', '/dev/vg/NEW').replace('size 10G', 'size 11G');
  expect(await plan(changed, running())).toEqual(
    said(`r1, volume 0, minor 10
  - detach /dev/vg/r1_0
  + attach /dev/vg/NEW, meta-data on /dev/vg/md [3]
  interrupts: until the disk is attached reads and writes go to the peers
r1, volume 1, minor 11
  ~ size 20971520s -> 11G
`),
  );
});

test('a moved peer is out of reach for a while, and only if it was in reach', async () => {
  const moved = config.replace('10.0.0.2:7790', '10.0.0.2:7799');
  const lines = `r1, connection to beta
  - disconnect
  - path ipv4:10.0.0.1:7790 -> ipv4:10.0.0.2:7790
  + path ipv4:10.0.0.1:7790 -> ipv4:10.0.0.2:7799
  + connect
`;
  expect(await plan(moved, running())).toEqual(
    said(`${lines}  interrupts: writes do not reach beta until it is connected again\n`),
  );
  expect(await plan(moved, running({ beta: 'Connecting' }))).toEqual(
    said(`${lines}Nothing is interrupted.\n`),
  );
});

test('a volume and a peer that are gone', async () => {
  const fewer = config
    .replace(/ {2}volume 1 .*\n/, '')
    .replace(/ {2}on beta .*\n/, '')
    .replace(' volume 1 { disk none; }', '')
    .replace('alpha beta gamma', 'alpha gamma');
  expect(await plan(fewer, running())).toEqual(
    said(`r1, volume 1, minor 11
  - detach /dev/vg/r1_1
  - remove the device
  interrupts: the device goes away: nobody may have it open
r1, connection to beta
  - remove the connection
  interrupts: writes no longer reach beta
`),
  );
});

test('another transport: only what differs is told of the new connection', async () => {
  const { stdout } = await plan(config.replace('ping-int 5;', 'ping-int 5; transport tcp;'), running());
  expect(stdout).toContain(`r1, connection to beta
  - remove the connection
  + make the connection
  ~ transport none -> tcp
  + path ipv4:10.0.0.1:7790 -> ipv4:10.0.0.2:7790
  + connect
  interrupts: writes do not reach beta until it is connected again
`);
});

test('a change of tls is announced as refused, unless the connection is StandAlone', async () => {
  const encrypted = config.replace('ping-int 5;', 'ping-int 5; tls yes; shared-secret "x";');
  const { stdout } = await plan(encrypted, running());
  expect(stdout).toContain('  ~ shared-secret none -> (secret)\n');
  expect(stdout).toContain("  ! this will be refused: tls changes only after 'drbdadm disconnect'\n");
  const alone = await plan(encrypted, running().replaceAll(/Connect(ed|ing)/g, 'StandAlone'));
  expect(alone.stdout).toContain('~ tls no -> yes');
  expect(alone.stdout).not.toContain('refused');
});

test('a resource that does not run yet, and its secret stays one', async () => {
  const secret = config.replace('ping-int 5;', 'ping-int 5; shared-secret "do not tell";');
  const { stdout } = await plan(secret, '');
  expect(stdout).toContain('r1\n  + start it with node-id 0\n  + quorum majority\n');
  expect(stdout).toContain(
    'r1, volume 1, minor 11\n  + make the device\n  + attach /dev/vg/r1_1, meta-data internal\n',
  );
  expect(stdout).toContain('  + shared-secret (secret)\n');
  expect(stdout).not.toContain('do not tell');
  expect(stdout).toMatch(/\nNothing is interrupted\.\n$/);
  // Its only option has the value of the default.
  expect(stdout).not.toContain('connection to beta, volume 0');
  expect((await plan(secret, '', ['up', 'r1'])).stdout).toContain('volume 1\n  + c-plan-ahead 0\n');
});

test('other commands: what has no words of its own is shown as the call', async () => {
  expect(await plan(config, '', ['primary', 'r1'])).toEqual(said('r1\n  drbdsetup primary r1\n'));
  expect(await plan(config, '', ['net-options', 'r1:beta'])).toEqual(
    said('r1\n  drbdsetup net-options r1 1 --_name=beta --verify-alg=md5 --ping-int=5\n'),
  );
  expect(await plan(config, '', ['down', 'r1'])).toEqual(
    said(
      'r1\n  - stop it\n  interrupts: its devices and connections are gone until the resource is up again\n',
    ),
  );
  const unknown = await plan(config, '', ['up', 'nope']);
  expect(unknown).toMatchObject({ exit: 1, stdout: '' });
  expect(unknown.stderr).toContain("'nope' not defined in your config");
});

test('--json and a pipe give the calls', async () => {
  const changed = config.replace('quorum majority', 'quorum all');
  const piped = await plan(changed, running(), ['adjust', 'r1'], false);
  expect(JSON.parse(piped.stdout)).toMatchObject({
    command: 'adjust',
    deferred: [{ command: 'resource-options', stage: 'resource', resource: 'r1' }],
  });
  expect(Object.keys(JSON.parse(piped.stdout))).toEqual([
    'command',
    'bare',
    'groups',
    'deferred',
    'progress',
  ]);
  expect(await plan(changed, running(), ['adjust', 'r1', '--json'])).toEqual(piped);
});
