/** What a pair of proxies does to DRBD's two streams. */
import { randomBytes } from 'node:crypto';
import net from 'node:net';
import { MAGIC, messageFrame } from '../../src/proxy/link/frames';
import { until } from '../until';
import { connect, End, INSIDE, OUTSIDE, prose, Site } from './proxies';

const MiB = 2 ** 20;
let a: Site, b: Site, third: Site;
beforeAll(async () => {
  [a, b, third] = (await Site.several(3)) as [Site, Site, Site];
  await Promise.all([a.start(), b.start()]);
});
afterAll(() => Promise.all([a, b, third].map((site) => site.stop())));

async function carry(from: End, to: End, bytes: Buffer): Promise<void> {
  from.socket.write(bytes);
  expect((await to.read(bytes.length)).equals(bytes)).toBe(true);
}

test('each socket is accepted by one DRBD and opened by the other, and carries both directions', async () => {
  const [left, right] = await connect(a, b);
  for (const stream of ['data', 'control'] as const) {
    expect(left[stream].isAccepted).toBe(!right[stream].isAccepted);
    await Promise.all([
      carry(left[stream], right[stream], randomBytes(3 * MiB + 1)),
      carry(right[stream], left[stream], randomBytes(3 * MiB + 7)),
    ]);
  }
});

test('every plugin shrinks text and zeros, adds next to nothing to random data, and can be set on the fly', async () => {
  const [left, right] = await connect(a, b);
  const share = async (bytes: Buffer): Promise<number> => {
    const before = await a.metric('sent_bytes_total');
    await carry(left.data, right.data, bytes);
    return ((await a.metric('sent_bytes_total')) - before) / bytes.length;
  };
  for (const plugin of ['lz4', 'zlib level 1', 'zstd', 'lzma level 0 dict-size 64M']) {
    await a.ctl(`set plugin r0 0 ${plugin}`);
    expect(await share(prose(MiB + 5))).toBeLessThan(0.8);
    expect(await share(Buffer.alloc(MiB))).toBeLessThan(0.01);
    expect(await share(randomBytes(MiB))).toBeLessThan(1.01);
  }
  await a.ctl('set plugin r0 0 end');
  expect(await share(prose(MiB))).toBeGreaterThan(1);
  expect(await share(Buffer.alloc(MiB))).toBeLessThan(0.01);
  expect(a.log).not.toMatch(/in place of/);
});

test('a full buffer pushes back, pings overtake it, and bwlimit holds', async () => {
  const began = performance.now();
  const [left, right] = await connect(a, b, '--memlimit=8M --bwlimit=100k');
  const burst = randomBytes(48 * MiB);
  left.data.socket.write(burst);
  await until('the buffer is full', async () => (await a.metric('buffer_bytes')) > 7 * MiB);
  await carry(left.control, right.control, Buffer.from('ping'));
  await carry(right.control, left.control, Buffer.from('answer'));
  expect(await a.metric('buffer_bytes')).toBeLessThan(8.5 * MiB);
  expect(await a.metric('behind_bytes')).toBeGreaterThan(7 * MiB);
  expect(await a.metric('behind_seconds')).toBeGreaterThan(0);
  expect(left.data.socket.writableLength).toBeGreaterThan(0);
  const sent = await a.metric('sent_bytes_total');
  expect(sent).toBeLessThan(102.4 * (performance.now() - began) + 8192);
  await a.ctl('set bwlimit r0 0');
  expect((await right.data.read(burst.length)).equals(burst)).toBe(true);
  await until('nothing is behind', async () => (await a.metric('behind_bytes')) === 0);
  expect(Math.max(a.peakMemory, b.peakMemory)).toBeLessThan((8 + 115) * MiB);
});

// After the test of peak memory, whose bound is for a smaller memlimit.
test('while data waits for the link, zstd refers to the block before', async () => {
  const [left, right] = await connect(a, b, '--memlimit=64M --bwlimit=1k');
  await a.ctl('set plugin r0 0 zstd');
  // Alone, no block of this shrinks.
  const burst = Buffer.alloc(24 * MiB, randomBytes(MiB));
  left.data.socket.write(burst);
  await until('nearly all is compressed', async () => (await a.metric('original_bytes_total')) > 22 * MiB);
  await a.ctl('set bwlimit r0 0');
  expect((await right.data.read(burst.length)).equals(burst)).toBe(true);
  expect(await a.metric('compression_ratio')).toBeGreaterThan(2);
});

test('the last few bytes behind a long queue arrive, whether DRBD stays or leaves', async () => {
  for (const leaves of [false, true]) {
    const [left, right] = await connect(a, b, '--memlimit=64M --bwlimit=1k');
    const burst = randomBytes(20 * MiB);
    await new Promise((written) => left.data.socket.write(burst, written));
    await until('the queue is long', async () => (await a.metric('behind_bytes')) > 16 * MiB);
    await new Promise((written) => left.data.socket.write('last', written));
    if (leaves) left.data.socket.end();
    await a.ctl('set bwlimit r0 0');
    expect((await right.data.read(burst.length)).equals(burst)).toBe(true);
    expect(String(await right.data.read(4))).toBe('last');
  }
});

test('a DRBD that does not read holds up its data stream alone', async () => {
  const [left, right] = await connect(a, b, '--memlimit=4M');
  const burst = randomBytes(40 * MiB);
  right.data.socket.pause();
  left.data.socket.write(burst);
  await until('the far buffer fills', async () => (await b.metric('buffer_bytes')) > MiB);
  await carry(left.control, right.control, Buffer.from('ping'));
  expect(await b.metric('buffer_bytes')).toBeLessThanOrEqual(4 * MiB);
  right.data.socket.resume();
  expect((await right.data.read(burst.length)).equals(burst)).toBe(true);
});

test('what is buffered when DRBD dies is still delivered, and the next DRBD starts afresh', async () => {
  const [left, right] = await connect(a, b, '--bwlimit=1k');
  const last = randomBytes(2 * MiB);
  left.data.socket.write(last);
  await until(
    'all is buffered',
    async () => (await a.metric('behind_bytes')) + right.data.length >= last.length,
  );
  a.stopDrbd();
  await until('the proxy has noticed', async () => /ProxyConnected/.test(await a.ctl('show')));
  await a.ctl('set bwlimit r0 0');
  expect((await right.data.read(last.length)).equals(last)).toBe(true);
  await Promise.all([right.data.closed(), right.control.closed()]);
  a.startDrbd();
  const [again, far] = [await a.connected(), await b.connected()];
  await carry(again.data, far.data, Buffer.from('new'));
  expect(await a.metric('links_lost_total')).toBe(0);
});

const knock = (port: number, from: Site, ...parts: readonly (Buffer | string)[]): End => {
  const end = new End(net.connect({ host: a.host, port, localAddress: from.host }));
  for (const part of parts) end.socket.write(part);
  return end;
};

test('strangers and garbage are turned away with a line in the log, and the connection goes on', async () => {
  const [left, right] = await connect(a, b);
  const cases: readonly (readonly [number, Site, Buffer | string, RegExp])[] = [
    [OUTSIDE, b, 'GET / HTTP/1.1\r\n\r\n', /outside: .*cannot pair with LINBIT's/],
    [OUTSIDE, b, Buffer.from('83740267fff20000', 'hex'), /outside: .*it is DRBD itself/],
    [OUTSIDE, b, Buffer.concat([MAGIC, Buffer.from('08ffffff', 'hex')]), /cannot have 16777215 bytes/],
    [OUTSIDE, b, Buffer.concat([MAGIC, Buffer.from('63000000', 'hex')]), /unknown type 99/],
    [OUTSIDE, b, Buffer.concat([MAGIC, messageFrame('hello', 2, 0, 0, 0)]), /speaks version 2/],
    [OUTSIDE, third, MAGIC, /outside: .*the far proxy's address is/],
    [INSIDE, a, 'GET / HTTP/1.1\r\n\r\n', /inside: .*does not begin as DRBD's/],
    [INSIDE, third, Buffer.from('83740267fff20000', 'hex'), /inside: .*DRBD's address is/],
  ];
  for (const [port, from, bytes, line] of cases) {
    await knock(port, from, bytes).closed();
    await a.logs(line);
  }
  for (const garbage of ['\0\x01\n', 'x'.repeat(5000)]) {
    const control = new End(net.connect(`${a.directory}/proxy.sock`));
    control.socket.write(garbage);
    await control.closed();
  }
  await a.logs(/control socket: .*not text[^]*more than 4096 bytes/);
  await carry(left.data, right.data, prose(MiB));
  expect(await a.metric('links_lost_total')).toBe(0);
});

test.each([
  ['a wrong checksum', '00' + '00000001' + '00000001' + '00000000' + '41', /wrong checksum/],
  [
    'a size beyond the limit',
    '03' + '00000001' + '7fffffff' + '00000000' + '41',
    /claims to hold 2147483647/,
  ],
  ['a reference to nothing', '83' + '00000001' + '00001000' + '00000000' + '41', /refers to an earlier one/],
  [
    'damaged contents',
    '03' + '00000001' + '00001000' + '00000000' + '41',
    /cannot be decompressed with zstd/,
  ],
])('a block with %s ends the link, and DRBD gets none of it', async (_, hex, line) => {
  a.startDrbd();
  await a.add(third);
  // With the least identity the real proxy leads.
  const link = knock(OUTSIDE, third, MAGIC, messageFrame('hello', 1, 0, 0, 0xff), messageFrame('ready', MiB));
  const { data } = await a.connected();
  link.socket.write(Buffer.from(`0800000e${hex}`, 'hex'));
  await Promise.all([link.closed(), data.closed(), a.logs(line)]);
  expect(data.length).toBe(0);
});
