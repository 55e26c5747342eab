/** `check` names what `proxy-up` would refuse, and the proxy sections of DRBD 8.4 are read. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { drbdadm } from './run-drbdadm';

const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'drbdadm-proxies-'));
afterAll(() => fs.rmSync(folder, { recursive: true }));

const resource = (settings: string, minor = 0): string => `resource r${minor} {
  protocol A; device minor ${minor}; disk /dev/a${minor}; meta-disk internal;
  proxy { ${settings} }
  on alpha { address 127.0.0.1:790${minor}; proxy on alpha { inside 127.0.0.1:780${minor}; outside 192.0.2.1:770${minor}; } }
  on beta { address 127.0.0.1:790${minor}; proxy on beta { inside 127.0.0.1:780${minor}; outside 192.0.2.2:770${minor}; } }
}\n`;

function run(text: string, ...words: readonly string[]): ReturnType<typeof drbdadm> {
  const file = path.join(folder, 'drbd.conf');
  fs.writeFileSync(file, `global { usage-count no; disable-ip-verification; }\n${text}`);
  return drbdadm('alpha', ['-c', file, ...words]);
}
async function refusals(text: string): Promise<readonly string[]> {
  const found = JSON.parse((await run(text, 'check', '--format', 'json')).stdout) as Record<string, string>[];
  return found.filter(({ id }) => id === 'refused-option').map(({ line, message }) => `${line} ${message}`);
}

test.each([
  ['memlimit 100;', 'memlimit 100 is too small'],
  ['bwlimit 10;', 'bwlimit 10 is too small'],
  ['compression 12;', 'compression 12 is too large'],
  ['plugin { gzip; }', "no plugin 'gzip'"],
  ['plugin { zlib level 12; }', 'from 1 to 9'],
  ['plugin { lz5; zstd; }', "no plugin 'lz5'"],
])('%s is named once, with its line', async (settings, why) => {
  expect(await refusals(resource(settings))).toEqual([
    expect.stringMatching(`^4 'proxy-up' refuses.*${why}`),
  ]);
});

test("so is a slip in the other host's proxy", async () => {
  const text = resource('').replace('proxy on beta {', '$& options { memlimit 5; }');
  expect(await refusals(text)).toEqual([expect.stringMatching(/^6 .*memlimit 5 is too small/)]);
});

test('so are mixed address families, and a port that two connections share', async () => {
  const mixed = resource('').replace('192.0.2.2', 'ipv6 [2001:db8::2]');
  expect(await refusals(mixed)).toEqual(Array(2).fill(expect.stringContaining('one is IPv4, one IPv6')));
  const shared = resource('') + resource('', 1).replace('192.0.2.1:7701', '192.0.2.1:7700');
  expect(await refusals(shared)).toEqual([expect.stringContaining('192.0.2.1:7700 on alpha is used twice')]);
});

test('what the proxy takes passes', async () => {
  const settings = 'memlimit 100M; compression on; plugin { lzma level 0 contexts 4; noop; }';
  expect(await refusals(resource(settings) + resource(settings, 1))).toEqual([]);
});

test.each([
  ['on', 6],
  ['off', 0],
  ['"yes"', 6],
])('compression %s is level %i', async (value, level) => {
  const { exit, stdout, stderr } = await run(resource(`compression ${value};`), '-d', 'proxy-up', 'r0');
  expect(exit).toBe(0);
  expect(stdout).toContain(`--compression=${level}`);
  expect(stderr).toContain(`write 'compression ${level};'`);
});
