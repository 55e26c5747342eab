/** Proxies on machines that differ, and between other releases of DRBD. */
import { randomBytes, randomInt } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { freeAddresses, isFree } from '../../src/lab/free-addresses';
import { connect, DRBD, type End, INSIDE, OUTSIDE, prose, Site } from '../proxy/proxies';
import { until } from '../until';
import { loadRecording, recordingNames } from '../wire/recordings';

const MiB = 2 ** 20;
const sites: Site[] = [];
afterEach(() => Promise.all(sites.splice(0).map((site) => site.stop())));

async function pair(): Promise<readonly [Site, Site]> {
  const both = (await freeAddresses(2, DRBD)).map((host) => new Site(host));
  sites.push(...both);
  return both as [Site, Site];
}
async function carry(from: End, to: End, bytes: Buffer): Promise<void> {
  from.socket.write(bytes);
  expect((await to.read(bytes.length)).equals(bytes)).toBe(true);
}

/** The loopback device has only one such address. */
async function ipv6Site(): Promise<Site> {
  for (;;) {
    const shift = randomInt(10_000, 20_000);
    const free = await Promise.all([DRBD, INSIDE, OUTSIDE].map((port) => isFree('::1', port + shift)));
    if (free.every(Boolean) && sites.every((other) => (other.shift - shift) % 100 !== 0)) {
      sites.push(new Site('::1', shift));
      return sites.at(-1) as Site;
    }
  }
}
const hasIpv6 = Object.values(os.networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);

(hasIpv6 ? test : test.skip)('all addresses may be IPv6', async () => {
  const [a, b] = [await ipv6Site(), await ipv6Site()];
  await Promise.all([a.start(), b.start()]);
  const [left, right] = await connect(a, b);
  await carry(left.data, right.data, prose(2 * MiB));
  await carry(right.control, left.control, Buffer.from('ping'));
});

test('if one machine lacks the library of a codec, both use zlib and say where to install it', async () => {
  const [a, b] = await pair();
  // The dynamic linker stops at a file of that name, and cannot load it.
  fs.writeFileSync(path.join(b.directory, 'liblz4.so.1'), '');
  await Promise.all([a.start(), b.start({ LD_LIBRARY_PATH: b.directory })]);
  const [left, right] = await connect(a, b);
  for (const site of [a, b]) await site.ctl('set plugin r0 0 lz4');
  await carry(left.data, right.data, prose(2 * MiB));
  await carry(right.data, left.data, prose(2 * MiB));
  await a.logs(/zlib is used in place of lz4: install liblz4.so.1 on the far proxy's machine/);
  await b.logs(/install liblz4.so.1 on this machine/);
  expect(await b.ctl('show avail-plugins')).toContain('Not available: install liblz4.so.1');
  for (const site of [a, b]) expect(await site.metric('compression_ratio')).toBeGreaterThan(1.5);
});

test('the recorded streams of DRBD 8.4 begin as the proxy expects, and pass unchanged', async () => {
  const streams = recordingNames()
    .filter((name) => name.startsWith('84/'))
    .flatMap((name) => loadRecording(name).streams);
  const [a, b] = await pair();
  await Promise.all([a.start(), b.start()]);
  const [left, right] = await connect(a, b);
  await a.ctl('set plugin r0 0 zstd');
  const opened = streams.filter(({ bytes }) => bytes[4] === 0xff && (bytes[5] === 0xf1 || bytes[5] === 0xf2));
  const firstPackets = new Set(opened.map(({ bytes }) => Buffer.from(bytes.subarray(0, 8)).toString('hex')));
  expect(firstPackets).toEqual(new Set(['83740267fff10000', '83740267fff20000']));
  expect(opened.length).toBeGreaterThan(100);
  for (const name of ['data', 'control'] as const)
    await carry(
      left[name],
      right[name],
      Buffer.concat(streams.flatMap(({ stream, bytes }) => (stream === name ? [bytes] : []))),
    );
});

test.each(['zstd', 'zstd level 19', 'lzma', 'zlib'])(
  'with %s, a full buffer takes at most memlimit plus 115 MiB',
  async (plugin) => {
    const [a, b] = await pair();
    await Promise.all([a.start(), b.start()]);
    const [left, right] = await connect(a, b, '--memlimit=16M --bwlimit=1k');
    await a.ctl(`set plugin r0 0 ${plugin}`);
    // Two thirds of each block are random, so that the buffer fills with compressed data.
    const burst = randomBytes(36 * MiB);
    for (let at = 0; at < burst.length; at += 3072) burst.fill(0, at, at + 1024);
    left.data.socket.write(burst.subarray(0, 6 * MiB));
    await until('the pause is used', async () => (await a.metric('original_bytes_total')) > 4 * MiB);
    left.data.socket.write(burst.subarray(6 * MiB));
    await until('the buffer is full', async () => (await a.metric('compressed_bytes_total')) > 14 * MiB);
    await a.ctl('set plugin r0 0 end');
    await a.ctl('set bwlimit r0 0');
    expect((await right.data.read(burst.length)).equals(burst)).toBe(true);
    expect(Math.max(a.peakMemory, b.peakMemory)).toBeLessThan((16 + 115) * MiB);
  },
);
