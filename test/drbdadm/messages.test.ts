import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type Answer, drbdadm } from './run-drbdadm';

let directory = '';
let main = '';
beforeEach(() => {
  directory = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'drbdadm-messages-')));
  main = path.join(directory, 'drbd.conf');
});
afterEach(() => fs.rmSync(directory, { recursive: true, force: true }));

/** What people see: our words are below those of the real tool. */
function run(node: string, text: string, ...args: readonly string[]): Promise<Answer> {
  fs.writeFileSync(main, text);
  return drbdadm(node, ['-c', main, ...args], {}, { excerpts: true });
}

const host = (name: string, number: number, rest = ''): string =>
  `  on ${name} { address 10.1.0.${number}:7788; ${rest} }\n`;
const volume = (minor: number, disk = '/dev/vg/a'): string =>
  `device /dev/drbd${minor}; disk ${disk}; meta-disk internal;`;
const resource = (name: string, body: string): string => `resource ${name} {\n${body}}\n`;
const pair = host('alpha', 1) + host('beta', 2);

describe('a conflict names file, line and both resources', () => {
  const other = pair.replaceAll('7788', '7789');
  test.each([
    [
      'devices of host sections',
      resource('mail', host('alpha', 1, volume(1)) + host('beta', 2, volume(1))) +
        resource('web', host('alpha', 3, volume(1, '/dev/b')) + host('beta', 4, volume(2, '/dev/b'))),
      'drbd.conf:6: resource web has minor 1 on alpha,\n\twhich resource mail has already in @/drbd.conf:2.',
    ],
    [
      'devices of whole resources',
      resource('mail', `${volume(1)}\n${pair}`) + resource('web', `${volume(1, '/dev/b')}\n${other}`),
      'drbd.conf:7: resource web has minor 1 on alpha,\n\twhich resource mail has already in @/drbd.conf:2.',
    ],
    [
      'disks of whole resources',
      resource('mail', `${volume(1)}\n${pair}`) + resource('web', `${volume(2)}\n${other}`),
      'drbd.conf:7: resource web has disk /dev/vg/a on alpha,\n\twhich resource mail has already in @/drbd.conf:2.',
    ],
    [
      'a stacked resource and the one below it',
      resource('low', `${volume(0)}\n${pair}`) +
        resource(
          'far',
          `  stacked-on-top-of low { device /dev/drbd0; address 10.5.0.9:1; }\n${host('c', 3, volume(0))}`,
        ),
      'drbd.conf:7: resource far has minor 0 on alpha,\n\twhich resource low has already in @/drbd.conf:2.',
    ],
    [
      'meta-data disks',
      resource('mail', `device /dev/drbd1; disk /dev/a; meta-disk /dev/m[0];\n${pair}`) +
        resource('web', `device /dev/drbd2; disk /dev/b; meta-disk /dev/m[0];\n${other}`),
      'drbd.conf:7: resource web has meta-disk /dev/m[0] on alpha,\n\twhich resource mail has already in @/drbd.conf:2.',
    ],
  ])('%s', async (_what, text, message) => {
    const answer = await run('alpha', text, 'check');
    expect(answer.exit).toBe(1);
    expect(answer.stdout).toContain(message.replace('@', directory));
    expect(answer.stdout).not.toMatch(/:0:|\(null\)/);
    const lines = answer.stdout.split('\n').filter((line) => line.includes(': resource '));
    expect(new Set(lines).size).toBe(lines.length);
  });

  test('hosts with one address', async () => {
    const text = resource('r0', `${volume(0)}\n${host('alpha', 1)}${host('beta', 1)}`);
    const answer = await run('alpha', text, 'sh-nop');
    expect(answer.exit).toBe(20);
    expect(answer.stderr).toContain('drbd.conf:4: alpha and beta have the same address and no node ids');
  });
});

describe('what is missing is called that', () => {
  test.each([
    [
      'an address',
      resource('r0', `${volume(0)}\non alpha { }\non beta { }\n`),
      "on beta { ... }: 'address' is missing.",
    ],
    [
      'a host section',
      resource(
        'r0',
        `${volume(0)}\nconnection { host alpha address 10.0.0.1:1; host beta address 10.0.0.2:1; }\n`,
      ),
      "there is no section 'on alpha { ... }'",
    ],
    [
      'a brace',
      `common {\n  net {\n    protocol C;\n  disk { x; }\n}\n${resource('r0', pair)}`,
      "'net {' of line 2 is not closed",
    ],
    [
      'a quote',
      'common {\n  net {\n    shared-secret "x;\n  }\n}\n',
      'the quote opened in line 3 is not closed',
    ],
  ])('%s', async (_what, text, message) => {
    expect((await run('alpha', text, 'check')).stdout).toContain(message);
    const answer = await run('alpha', text, '-d', 'up', 'all');
    expect(answer).toMatchObject({ exit: 10, stdout: '' });
    expect(answer.stderr).toContain(message);
  });

  test('line numbers are right behind an unclosed quote', async () => {
    const text = `common {\n  handlers {\n    split-brain "x;\n  }\n}\n${resource('r0', '  bogus 3;\n')}`;
    expect((await run('alpha', text, 'check')).stdout).toContain('  7 |   bogus 3;');
  });
});

describe('a resource that is not there', () => {
  const text =
    resource('web', `${volume(0)}\n${pair}`) +
    resource('far', `${volume(1, '/b')}\n${host('c', 3)}${host('d', 4)}`);

  test.each([
    ['is for other hosts', 'alpha', 'far', 'this host is alpha, far is for c, d'],
    ['is misspelt', 'alpha', 'wbe', "did you mean 'web'?"],
    ['is in no file', 'alpha', 'r0', 'resources of this host (alpha) in @/drbd.conf: web'],
  ])('%s', async (_what, node, name, message) => {
    const answer = await run(node, text, '-d', 'up', name);
    expect(answer).toMatchObject({ exit: 1, stdout: '' });
    expect(answer.stderr).toContain(`'${name}' not defined in your config (for this host).\n`);
    expect(answer.stderr).toContain(message.replace('@', directory));
  });

  test('a host that no resource is for', async () => {
    const answer = await run('web1', text, '-d', 'up', 'all');
    expect(answer.stderr).toContain('no normal resources defined for this host (web1)');
    expect(answer.stderr).toContain('drbd.conf is for alpha, beta, c, d');
  });

  test.each([
    ['a wrong ending', 'drbd.d/*.res', '(there: r0.conf)'],
    ['a wrong folder', 'drbd.e/*.res', 'matches no file\n'],
    ['a wrong name', 'drbd.d/[a-c]*', '(there: r0.conf)'],
  ])('since an include matches nothing: %s', async (_what, pattern, message) => {
    fs.mkdirSync(path.join(directory, 'drbd.d'));
    fs.writeFileSync(path.join(directory, 'drbd.d/r0.conf'), text);
    const answer = await run('alpha', `include "${pattern}";\n`, 'create-md', 'web');
    expect(answer).toMatchObject({ exit: 1, stdout: '' });
    expect(answer.stderr).toContain(`include "${pattern}" in ${main}:1 matches no file`);
    expect(answer.stderr).toContain(message);
  });
});

describe('files past a limit are refused at once', () => {
  test('an endless one', async () => {
    const answer = await drbdadm('alpha', ['-c', '/dev/zero', 'sh-nop'], {}, { excerpts: true });
    expect(answer).toMatchObject({ exit: 20, stdout: '' });
    expect(answer.stderr).toContain('it has more than 64 MiB');
  });

  test.each([
    ['an endless one that is included', 'include "/dev/zero";\n', 'it has more than 64 MiB'],
    ['an endless template', `${resource('r0', 'template-file "/dev/zero";\n')}`, 'it has more than 64 MiB'],
    ['an enormous one', 'include "large";\n', 'it has more than 64 MiB'],
    ['a folder as template', `${resource('r0', 'template-file ".";\n')}`, 'it is a directory'],
  ])('%s', async (_what, text, message) => {
    fs.writeFileSync(path.join(directory, 'large'), '');
    fs.truncateSync(path.join(directory, 'large'), 2 ** 40);
    const answer = await run('alpha', text, 'check');
    expect(answer).toMatchObject({ exit: 1 });
    expect(answer.stdout).toContain(message);
  });

  test('a file that includes itself is read once', async () => {
    const text = `include "*.conf";\n${resource('r0', `${volume(0)}\n${pair}`)}`;
    expect(await run('alpha', text, 'sh-resources')).toMatchObject({ exit: 0, stdout: 'r0\n' });
  });

  test('includes that never end', async () => {
    for (let at = 0; at < 250; at++)
      fs.writeFileSync(path.join(directory, `${at}.res`), `include "${at + 1}.res";\n`);
    fs.writeFileSync(path.join(directory, '250.res'), '');
    const answer = await run('alpha', 'include "0.res";\n', 'sh-nop');
    expect(answer.exit).toBe(10);
    expect(answer.stderr).toContain('more than 200 files include one another');
  });
});

test.each([
  ['a secret in Latin-1', 'common { net { shared-secret "Schl\xfcssel"; } }\n', true],
  ['a comment in Latin-1', '# gr\xfc\xdfe\n', false],
  [
    'a secret in UTF-8',
    `common { net { shared-secret "${Buffer.from('ü').toString('latin1')}"; } }\n`,
    false,
  ],
])('a text whose encoding is unknown is pointed out: %s', async (_what, text, warns) => {
  fs.writeFileSync(main, text, 'latin1');
  const { exit, stderr } = await drbdadm('alpha', ['-c', main, 'sh-nop']);
  expect(exit).toBe(0);
  expect(stderr.includes('drbd.conf:1: Warning: this text is not UTF-8')).toBe(warns);
});

test('check shows warnings beside errors, and nothing twice', async () => {
  const text =
    resource('mail', `${volume(1)}\n${pair}`) +
    resource('web', `net { shared-secret short; }\n${volume(2)}\n${pair.replaceAll('7788', '7789')}`);
  const { exit, stdout } = await run('alpha', text, 'check');
  expect(exit).toBe(1);
  expect(stdout).toContain('[conflict]');
  expect(stdout).toContain('[weak-shared-secret]');
  expect(stdout.match(/has disk \/dev\/vg\/a/g)).toHaveLength(1);
});

test('check looks at whatever is left of a broken configuration', async () => {
  const whole = resource('web', `net { shared-secret short; fencing resource-only; }\n${volume(2)}\n${pair}`);
  for (let end = 0; end < whole.length; end += 3) {
    expect((await run('alpha', whole.slice(0, end), 'check')).exit).toBeLessThan(2);
    expect((await run('alpha', whole.slice(0, end) + whole.slice(end + 9), 'check')).exit).toBeLessThan(2);
  }
});

describe('a slip on the command line', () => {
  const text = `common { syncer { rate 10M; } }\n${resource('mail', `${volume(1)}\n${pair}`)}`;
  test.each([
    ['creat-md mail', "did you mean 'create-md'?"],
    ['-d up /dev/drbd1', "/dev/drbd1 belongs to 'mail'"],
    ['-d -- --overwrite-date-of-peer primary mail', "Did you mean '--overwrite-data-of-peer'?"],
    ['up', /^No resource names specified: write 'drbdadm up RESOURCE'/],
    ['--help', /^ down +stop a resource$/m],
    ['help status', /--short\n[^]*--watch\n/],
  ])('%s', async (line, wanted) => {
    const { stdout, stderr } = await run('alpha', text, ...line.split(' '));
    expect(stdout + stderr).toMatch(wanted);
  });
  test('an old form is pointed out by up, and not by each look at the state', async () => {
    expect((await run('alpha', text, '-d', 'up', 'mail')).stderr).toContain('syncer');
    expect((await run('alpha', text, '-d', 'role', 'mail')).stderr).toBe('');
  });
});
