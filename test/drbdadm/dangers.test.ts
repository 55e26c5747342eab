/** What `plan`, `check` and `top` say of what endangers data, and what a wrong file or installation is answered with. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { drbdadm as commandLine } from '../../src/diagnosis/commands';
import { folded } from '../../src/drbdadm/top/actions';
import { shadowWarning } from '../../src/udrbd/shadowed-tools';
import { scan } from '../../src/language/scanner';
import { drbdadm } from './run-drbdadm';
import { otherDriver } from '../../src/drbdadm/why/other-driver';

const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-dangers-'));
afterAll(() => fs.rmSync(directory, { recursive: true }));
const root = path.join(__dirname, '../..');

function written(content: string | Buffer): string {
  const file = path.join(directory, 'drbd.conf');
  fs.writeFileSync(file, content, { mode: 0o600 });
  return file;
}
function configuration(options: string, disks = 3, hosts = 3): string {
  const names = ['alpha', 'beta', 'gamma', 'delta'].slice(0, hosts);
  const on = names.map(
    (name, id) =>
      `on ${name} { node-id ${id}; address 127.83.9.${id + 1}:7789; disk ${id < disks ? '/dev/vg/r0' : 'none'}; }`,
  );
  return written(
    `resource r0 { device /dev/drbd0; meta-disk internal;\n${options}\n${on.join('\n')}\nconnection-mesh { hosts ${names.join(' ')}; } }\n`,
  );
}
const environment = { UDRBD_RUN_DIR: path.join(directory, 'run'), NO_COLOR: '1' };

describe('plan', () => {
  const plan = async (line: string): Promise<string> =>
    (
      await drbdadm('alpha', ['-c', configuration(''), 'plan', ...line.split(' ')], environment, {
        columns: () => 80,
      })
    ).stdout;

  test.each([
    'connect --discard-my-data r0',
    '-- --discard-my-data connect r0:beta',
    'attach --discard-my-data r0',
    'invalidate r0',
    'invalidate-remote r0:beta',
    'create-md r0',
    'wipe-md r0',
    'primary --force r0',
    '-- --overwrite-data-of-peer primary r0',
    'secondary --force r0',
    'new-current-uuid --clear-bitmap r0/0',
    'resize --size=1M r0',
  ])('%s destroys data', async (line) => {
    expect(await plan(line)).toMatch(/\nTHIS DESTROYS DATA\n! r0: .*\n$/);
    expect(JSON.parse(await plan(`--json ${line}`)).destroys).toHaveLength(1);
  });

  test.each(['connect r0', 'primary r0', 'up r0', 'down r0', 'resize r0', 'connect --discard-my-data=no r0'])(
    '%s does not',
    async (line) => {
      expect(await plan(line)).not.toMatch(/DESTROYS/);
    },
  );
});

describe('check', () => {
  const ids = async (file: string): Promise<readonly string[]> =>
    JSON.parse((await drbdadm('alpha', ['check', file, '--format=json'], environment)).stdout).map(
      ({ id }: { id: string }) => id,
    );

  test.each([
    ['quorum majority;', 3, 3, true],
    ['quorum 2; quorum-minimum-redundancy 1;', 3, 4, true],
    ['quorum majority; quorum-minimum-redundancy 2;', 3, 3, false],
    ['quorum majority;', 2, 3, true],
    ['quorum majority; quorum-minimum-redundancy 2;', 2, 3, false],
    ['quorum majority;', 2, 2, false],
    ['quorum off;', 3, 3, false],
  ])('%s with %i disks of %i hosts: a failed disk votes: %s', async (options, disks, hosts, warns) => {
    expect(
      (await ids(configuration(`options { ${options} }`, disks, hosts))).includes('failed-disk-still-votes'),
    ).toBe(warns);
  });

  test('with two disks that is a note, which names the option and its price', async () => {
    const file = configuration('options { quorum majority; }', 2, 3);
    const { stdout } = await drbdadm('alpha', ['check', file], environment);
    expect(stdout).toMatch(/Note: .*'quorum-minimum-redundancy 2;' prevents that, but stops I\/O/);
    expect(stdout).toMatch(/^0 errors, 0 warnings$/m);
  });

  test.each([
    ['disk { disable-write-same yes; }', true],
    ['options { cpu-mask 3; }', true],
    ['disk { disable-write-same no; }', false],
    ['net { rdma-ctrl-rcvbuf-size 64k; }', true],
    ['net { load-balance-paths yes; }', false],
  ])('%s is called without effect: %s', async (options, warns) => {
    expect(await ids(configuration(options))).toEqual(warns ? ['option-without-effect'] : []);
  });

  test.each([
    ['meta\u00addisk internal;', 'meta-disk'],
    ['net { ping\u00adint 3; }', 'ping-int'],
    ['net { protocol\u200bC; }', 'protocol'],
    ['volume\u200b1 { }', 'volume'],
  ])('%j, from which an invisible character is dropped, gets the nearest word', async (text, word) => {
    expect((await drbdadm('alpha', ['check', configuration(text)], environment)).stdout).toContain(
      `did you mean '${word}'?`,
    );
  });

  test('explain says it, too', async () => {
    const io = { ownDirectory: path.join(root, 'bin') };
    const { stdout } = await drbdadm(
      'alpha',
      ['-c', configuration(''), 'explain', 'r0', 'cpu-mask', '--defaults'],
      environment,
      io,
    );
    expect(stdout.replaceAll(/\s+/g, ' ')).toContain(
      'No effect in udrbd: the system chooses the processors.',
    );
  });
});

describe('a wrong file as the configuration', () => {
  const MiB = 1024 * 1024;
  test.each([
    ['zeros', Buffer.alloc(16 * MiB)],
    ['JSON', Buffer.from(`[${'{"a": 1, "b": [1, 2]}, '.repeat(200_000)}]`)],
    ['a log', Buffer.from('2026-12-22 drbd r0: a resource has changed; again\n'.repeat(100_000))],
    ['one long word', Buffer.alloc(4 * MiB, 'A')],
    ['other bytes', Buffer.from(Array.from({ length: MiB }, (_, at) => (at * 7919 + 200) % 251))],
  ])('%s: only the first word is read', async (_, bytes) => {
    expect(scan(bytes.toString('latin1')).tokens.length).toBeLessThan(4);
    const { exit, stdout } = await drbdadm('alpha', ['check', written(bytes)], environment);
    expect([exit, stdout]).toEqual([1, expect.stringMatching(/drbd\.conf:1: .*\n[1-3] errors?, /s)]);
  });

  test('zeros behind a configuration are one mistake', () => {
    expect(scan(`global { }${'\0'.repeat(MiB)}`).tokens).toHaveLength(4);
  });

  test('a long configuration with a mistyped first word is read to its end', () => {
    expect(scan(`resorce r0 {\n}\n${'resource r1 {\n}\n'.repeat(1000)}`).tokens).toHaveLength(4004);
  });
});

test.each([20, 40, 80])('top folds a command for %i columns, as a shell would take it', (columns) => {
  const line = `    $ drbdadm disconnect r0 && drbdadm secondary r0 && drbdadm connect --discard-my-data ${'r'.repeat(50)}:beta`;
  const lines = folded(line, columns);
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(columns);
  expect(lines.join('\n').replaceAll('\\\n', '')).toBe(line);
});

test.each([`my data ${'x'.repeat(30)}`, "it's \\ $(id) and it's long".repeat(2)])(
  'top folds a command so that the name %s stays the same, at every width',
  (name) => {
    const widths = Array.from({ length: 30 }, (_, index) => index + 10);
    const commands = widths.map((columns) => {
      const lines = folded(commandLine('up', name), columns);
      expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(columns);
      return lines.join('\n');
    });
    const script = `drbdadm() { printf '%s\\n' "$2"; }\n${commands.join('\n')}`;
    expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toBe(`${name}\n`.repeat(widths.length));
  },
);

test('an installation says when other tools come before its own in PATH', () => {
  const [own, other] = [path.join(root, 'bin'), path.join(directory, 'sbin')];
  fs.mkdirSync(other);
  fs.writeFileSync(path.join(other, 'drbdadm'), '', { mode: 0o755 });
  expect(shadowWarning(own, `${other}:${own}`)).toContain(
    `PATH has ${other}/drbdadm in place of udrbd's. Put ${own} first`,
  );
  expect(shadowWarning(own, `${own}:${other}`)).toBeUndefined();
  expect(shadowWarning(own, other)).toBeUndefined();
});

test("the GitLab template's package is the one that npm pack makes", () => {
  const { name, version } = JSON.parse(fs.readFileSync(path.join(root, 'package.json'), 'utf8'));
  expect(fs.readFileSync(path.join(root, 'templates/lab.yml'), 'utf8')).toContain(
    `UDRBD_PACKAGE: ${name}-${version}.tgz\n`,
  );
});

test.each([
  ['the kernel module', {}, true, /runs the kernel module.*udrbd report/],
  ['a daemon that has ended', {}, false, /^$/],
  ['a chosen run directory', { UDRBD_RUN_DIR: '/x' }, true, /^$/],
])('why without a daemon: %s', (_, env, isLoaded, wanted) => {
  expect(otherDriver(env, () => isLoaded) ?? '').toMatch(wanted);
});
