import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { DaemonLog } from '../../src/daemon/logs/daemon-log';
import { InputQueue } from '../../src/daemon/network/input-queue';
import { NodeDigests } from '../../src/daemon/digests/node-digests';
import { errnoOf } from '../../src/daemon/os-error';
import { SecureRandom } from '../../src/daemon/digests/secure-random';
import { HandlerPrograms, type OwnHelper } from '../../src/daemon/handlers/handler-programs';
import { UsermodeHelpers } from '../../src/daemon/handlers/usermode-helpers';
import { throwing } from './port-waiters';

let folder: string;
beforeEach(() => (folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-ports-'))));
afterEach(() => fs.rmSync(folder, { recursive: true }));
const hex = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString('hex');

describe('digests', () => {
  const digests = new NodeDigests();
  const text = Buffer.from('123456789');
  test('are the known ones', () => {
    expect(hex(digests.hash('md5')?.digest(text))).toBe('25f9e794323b453885f5181f1b624d0b');
    expect(hex(digests.hash('sha1')?.digest(text))).toBe('f7c3bc1d808e04732adf679965ccc34ca7ae3441');
    expect(digests.hash('sha256')?.size).toBe(32);
    expect(digests.hash('sha512')?.size).toBe(64);
  });
  test('crc32c is little endian and inverted', () => {
    expect(hex(digests.hash('crc32c')?.digest(text))).toBe('839206e3');
  });
  test('crct10dif and crc32 are those of the kernel, for any length', () => {
    expect(hex(digests.hash('crct10dif')?.digest(text))).toBe('dbd0');
    expect(hex(digests.hash('crct10dif')?.digest(text.subarray(0, 5)))).toBe('dc54');
    expect(hex(digests.hash('crc32')?.digest(text))).toBe('882dfd2d');
  });
  test.each([
    ['', 'ef46db3751d8e999'],
    ['a', 'd24ec4f1a98c6e5b'],
    ['abc', '44bc2cf5ad770999'],
    ['Nobody inspects the spammish repetition', 'fbcea83c8a378bf1'],
    [Uint8Array.from({ length: 4096 }, (_, index) => index), '0f6e64be186af6a4'],
    [Uint8Array.from({ length: 4111 }, (_, index) => index), 'fd3ff290a80d69b5'],
  ])('xxhash64 has the known values, the lowest byte first: %.40s', (bytes, value) => {
    const digest = digests.hash('xxhash64')?.digest(Buffer.from(bytes)) ?? [];
    expect(hex(Uint8Array.from(digest).reverse())).toBe(value);
  });
  test.each([
    ['crct10dif-pclmul', 'crct10dif'],
    ['crct10dif-generic', 'crct10dif'],
    ['crc32c-intel', 'crc32c'],
    ['sha256-generic', 'sha256'],
    ['sha512-avx2', 'sha512'],
    ['sha1-ni', 'sha1'],
  ])('%s is a driver of %s', (name, plain) => {
    expect(hex(digests.hash(name)?.digest(text))).toBe(hex(digests.hash(plain)?.digest(text)));
  });
  test('HMAC as in RFC 2202', () => {
    const hmac = digests.hmac('sha1', Buffer.from('Jefe'));
    expect(hex(hmac?.digest(Buffer.from('what do ya want for nothing?')))).toBe(
      'effcdf6ae5eb2fa2d27416d5f184df9c259a7c79',
    );
  });
  test('unknown algorithms are undefined', () => {
    expect(digests.hash('nonsense')).toBeUndefined();
    expect(digests.hash('nonsense-generic')).toBeUndefined();
    expect(digests.hmac('crc32c', text)).toBeUndefined();
  });
});

describe('randomness', () => {
  test('stays in range', () => {
    const random = new SecureRandom();
    for (let i = 0; i < 100; i++) expect(random.below(3)).toBeLessThan(3);
    expect(random.below(1)).toBe(0);
    expect(random.u64()).toBeLessThan(1n << 64n);
    const bytes = new Uint8Array(64);
    random.fill(bytes);
    expect(bytes.some((byte) => byte !== 0)).toBe(true);
  });
});

describe('helper programs', () => {
  const queue = new InputQueue(throwing);
  const run = (
    program: string | OwnHelper,
    environment: Record<string, string> = {},
  ): Promise<[number, number]> =>
    new Promise((resolve) =>
      new UsermodeHelpers(queue, typeof program === 'string' ? program : program.launcher, (...words) =>
        new HandlerPrograms(typeof program === 'string' ? undefined : program).run(...words),
      ).run('fence-peer', 'r0', environment, {
        onHelperDone: (exitCode, rawStatus) => resolve([exitCode, rawStatus]),
      }),
    );
  function script(body: string): string {
    const file = path.join(folder, 'helper');
    fs.writeFileSync(file, `#!/bin/sh\n${body}\n`, { mode: 0o755 });
    return file;
  }
  test('get command and resource, exactly the given environment, and report their exit code', async () => {
    const out = path.join(folder, 'out');
    const program = script(`{ echo "$@"; /usr/bin/env; } > ${out}; exit 7`);
    expect(await run(program, { DRBD_MINOR: '3', PATH: folder })).toEqual([7, 7 * 256]);
    const lines = fs.readFileSync(out, 'utf8').trim().split('\n');
    expect(lines[0]).toBe('fence-peer r0');
    const own = lines.slice(1).filter((line) => !/^(PWD|SHLVL|_|OLDPWD)=/.test(line));
    expect(own.sort()).toEqual(['DRBD_MINOR=3', `PATH=${folder}:${path.dirname(process.execPath)}`]);
  });
  test('find the Node of this daemon, wherever that is', async () => {
    const out = path.join(folder, 'out');
    const program = script(`command -v node > ${out}`);
    expect(await run(program, { PATH: folder })).toEqual([0, 0]);
    expect(fs.realpathSync(fs.readFileSync(out, 'utf8').trim())).toBe(process.execPath);
  });
  test('do not get the older Node of the distribution, but its other programs', async () => {
    const [out, first, second] = ['out', 'sbin', 'bin'].map((name) => path.join(folder, name)) as [
      string,
      string,
      string,
    ];
    for (const each of [first, second]) fs.mkdirSync(each);
    fs.writeFileSync(path.join(second, 'node'), '', { mode: 0o755 });
    expect(await run(script(`echo "$PATH" > ${out}`), { PATH: `${first}:${second}` })).toEqual([0, 0]);
    expect(fs.readFileSync(out, 'utf8')).toBe(`${first}:${path.dirname(process.execPath)}:${second}\n`);
  });
  test('called by our own drbdadm find our tools before any others', async () => {
    const out = path.join(folder, 'out');
    const launcher = path.join(folder, 'drbdadm');
    fs.writeFileSync(launcher, `require('fs').writeFileSync('${out}', process.env.PATH)`);
    fs.writeFileSync(path.join(folder, 'drbd-resource-r0.conf'), 'handlers { fence-peer "x"; }');
    const own = { launcher, runDirectory: folder, environment: {} };
    expect(await run(own, { PATH: '/a/sbin:/a/bin' })).toEqual([0, 0]);
    expect(fs.readFileSync(out, 'latin1')).toBe(`${folder}:/a/sbin:/a/bin:${path.dirname(process.execPath)}`);
  });
  test('one that cannot be started has failed', async () => {
    expect(await run(path.join(folder, 'missing'))).toEqual([127, 127 << 8]);
    expect(await run('disabled')).toEqual([0, 0]);
  });
  test('one that was killed has failed, with the signal as its raw status', async () => {
    expect(await run(script('kill -9 $$'))).toEqual([137, 9]);
  });
});

describe('the log', () => {
  test('goes to its file, keeps debug lines in the ring only', async () => {
    const file = path.join(folder, 'log');
    const log = new DaemonLog({ file, toStandardError: false, verbose: false, clock: () => 0 });
    log.write('info', 'drbd r0: one');
    log.write('debug', 'drbd r0: two');
    await log.written(60_000);
    expect(fs.readFileSync(file, 'utf8')).toBe('1970-01-01T00:00:00.000Z info: drbd r0: one\n');
    expect(log.recent()).toHaveLength(2);
  });
  test('does not drown in lines, but errors and lines of another level pass', async () => {
    const file = path.join(folder, 'log');
    const monotonic = jest.spyOn(performance, 'now').mockReturnValue(0);
    let wallClock = 3_600_000;
    const log = new DaemonLog({ file, toStandardError: false, verbose: false, clock: () => wallClock });
    for (let i = 0; i < 10_000; i++) log.write('info', 'again');
    log.write('error', 'the disk is gone');
    log.write('notice', 'r0 is back');
    // Ten seconds pass, in which the clock is set back by an hour.
    monotonic.mockReturnValue(10_000);
    wallClock = 10_000;
    log.write('info', 'later');
    monotonic.mockRestore();
    await log.written(60_000);
    const lines = fs.readFileSync(file, 'utf8').trim().split('\n');
    expect(lines.length).toBeLessThan(2100);
    expect(lines.slice(-4).join('\n')).toMatch(
      /8000 lines suppressed\n.* the disk is gone\n.* r0 is back\n.* later$/,
    );
  });
  test('a directory that is not there is no reason to fail', () => {
    const log = new DaemonLog({ file: '/nonexistent/log', toStandardError: false, verbose: false });
    expect(() => log.write('error', 'x')).not.toThrow();
  });
});

test('system errors become errno values', () => {
  try {
    fs.openSync(path.join(folder, 'none'), 'r');
  } catch (error) {
    expect(errnoOf(error)).toBe(2);
  }
  expect(errnoOf({ code: 'ENOSPC' })).toBe(28);
  expect(errnoOf('strange')).toBe(5);
});
