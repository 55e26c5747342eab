/** drbdadm and drbd-proxy-ctl on a real proxy. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { until } from '../until';
import { programs, Site } from './proxies';

let a: Site, b: Site;
beforeAll(async () => {
  [a, b] = (await Site.several(2)) as [Site, Site];
});
afterAll(async () => {
  run('drbd-proxy-ctl', 'shutdown');
  await until('the proxy has ended', () => fs.readFileSync(file('drbd-proxy.pid')).length === 0);
  await Promise.all([a.stop(), b.stop()]);
});

const file = (name: string): string => path.join(a.directory, name);
function run(program: string, ...words: readonly string[]): { status: number | null; text: string } {
  const env = {
    ...a.env,
    PATH: `${programs}:${process.env.PATH}`,
    __DRBD_NODE__: 'alice',
    UDRBD_CONFIG: file('drbd.conf'),
    UDRBD_PROXY_METRICS: 'socket',
    FAKE_DRBDSETUP_SHOW: file('shown'),
  };
  const { status, stdout, stderr } = spawnSync(path.join(programs, program), words, {
    env,
    encoding: 'utf8',
  });
  return { status, text: stdout + stderr.replace(/\s*found __DRBD_NODE__[^]*<<\s*/, '') };
}
function configure(proxy: string): void {
  const on = (name: string, { host }: Site): string =>
    `on ${name} { address ${host}:7915; proxy on ${name} { inside ${host}:7815; outside ${host}:7715; } }`;
  const volume = 'device minor 0; disk /dev/null; meta-disk internal;';
  fs.writeFileSync(
    file('drbd.conf'),
    `resource r0 { ${volume} proxy { ${proxy} } ${on('alice', a)} ${on('bob', b)} }`,
  );
}
/** DRBD runs, and connects to this port of its proxy. */
function showRunning(port: number): void {
  const ends = `_this_host ipv4 ${a.host}:7915; _remote_host ipv4 ${a.host}:${port};`;
  const connection = (id: number): string =>
    `connection { _peer_node_id ${id}; path { ${ends} } net { _name bob; } }`;
  const peer = Number(/new-peer r0 (\d)/.exec(run('drbdadm', '-d', 'new-peer', 'r0').text)?.[1]);
  fs.writeFileSync(file('shown'), `resource r0 { _this_host { node-id ${1 - peer}; } ${connection(peer)} }`);
}
const adjustments = (): readonly string[] =>
  run('drbdadm', '-d', 'adjust', 'r0')
    .text.replaceAll('\\', '')
    .match(/(?<=^drbd-proxy-ctl -c ).*/gm) ?? [];

test('proxy-up starts the proxy, adjust finds what differs, and proxy-down removes the connection', async () => {
  expect(run('drbd-proxy-ctl', 'show')).toEqual({
    status: 1,
    text: expect.stringMatching(/No drbd-proxy runs/),
  });
  configure('memlimit 100M; bwlimit 2M; plugin { zstd level 7; }');
  expect(run('drbdadm', 'proxy-up', 'r0')).toEqual({ status: 0, text: '' });
  expect(run('drbdadm', 'proxy-up', 'r0')).toEqual({ status: 0, text: '' });
  expect(fs.statSync(file('proxy.sock')).mode & 0o777).toBe(0o600);
  expect(run('drbd-proxy').status).toBe(75);
  expect(run('drbd-proxy-ctl', '-c', 'show', '-c', 'show memusage').text).toMatch(
    /^r0-bob-alice +Connecting .* zstd-7 +no\n[^]*^r0-bob-alice +0 +104857600 +0$/m,
  );
  const metrics = await new Promise<string>((resolve) => {
    http.get({ socketPath: file('proxy-metrics.sock'), path: '/metrics' }, (reply) => resolve(textOf(reply)));
  });
  expect(metrics).toContain('udrbd_proxy_buffer_limit_bytes{connection="r0-bob-alice"} 104857600\n');

  showRunning(7816);
  expect(adjustments().slice(0, 2).join('\n')).toMatch(/^del connection .*\nadd connection .*:7815 /);
  showRunning(7815);
  expect(adjustments()).toEqual([]);
  configure('memlimit 100M; plugin { lz4; }');
  expect(adjustments()).toEqual(['set plugin r0-bob-alice 0 lz4']);
  await a.ctl('set memlimit r0-bob-alice 1G');
  expect(adjustments()[0]).toBe('del connection r0-bob-alice');
  expect(run('drbdadm', 'proxy-down', 'r0')).toEqual({ status: 0, text: '' });
  expect(await a.ctl('show')).not.toContain('r0');
});

test('a mistake is named, and changes nothing', async () => {
  run('drbd-proxy-ctl', `add connection r0 ${a.host}:7815 ${b.host}:7715 ${a.host}:7715 ${a.host}:7915`);
  const before = await a.ctl('show proxy-settings r0');
  const add = (inside: string, name = 'r1'): string =>
    `add connection ${name} ${inside} ${b.host}:7716 ${a.host}:7716 ${a.host}:7916`;
  const mistakes: readonly (readonly [string, RegExp])[] = [
    ['show memory', /no command 'show memory'/],
    ['set memlimit r0', /Usage: set OPTION NAME VALUE/],
    ['set memlimit r0 100', /too small.*counts bytes/],
    ['set memlimit r0 1.5G', /not a number/],
    ['set memlimit r9 1G', /no connection 'r9'. Connections: r0/],
    ['set constructor r0 1', /no option 'constructor'/],
    ['set plugin r0 0 gzip', /Plugins are zlib, lz4, zstd, lzma/],
    ['set plugin r0 0 zstd level 23', /from 1 to 22/],
    ['set plugin r0 0 zstd 7', /Write 'zstd level 5'/],
    ['set plugin r0 3 zstd', /Plugin 3 cannot be set/],
    [add('alice:7816'), /not an IP address/],
    [add('[::1]:7816'), /one is IPv4, one IPv6/],
    [add(`${a.host}:7815`), /r0 uses .*:7815 already/],
    [add(`${a.host}:7716`), /outside address .* already in use/],
    [add(`${a.host}:7816`, 'r0'), /exists with other addresses/],
  ];
  for (const [command, message] of mistakes) await expect(a.ctl(command)).rejects.toThrow(message);
  expect(await a.ctl('show proxy-settings r0')).toBe(before);
  expect(await a.ctl('show')).not.toContain('r1');
});
