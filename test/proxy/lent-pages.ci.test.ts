/** The daemon's stream writes into the buffer of a real proxy. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { PageFile } from '../../src/channel/page-file';
import { pageSocketPath } from '../../src/channel/page-line';
import { InputQueue } from '../../src/daemon/network/input-queue';
import { TcpStream } from '../../src/daemon/network/tcp-stream';
import { proxyPidPath } from '../../src/proxy/control/places';
import { duplicate } from '../../src/system/descriptors';
import { connectForMessages, sendMessage } from '../../src/system/message-socket';
import { until } from '../until';
import { connect, type End, prose, Site } from './proxies';

const [KiB, MiB] = [2 ** 10, 2 ** 20];
const LENT = /may write straight into the buffer/;
let a: Site, b: Site;
const writers: Writer[] = [];
beforeAll(async () => {
  [a, b] = (await Site.several(2)) as [Site, Site];
  await Promise.all([a.start(), b.start()]);
});
afterEach(() => writers.splice(0).forEach(({ stream }) => stream.destroy()));
afterAll(() => Promise.all([a, b].map((site) => site.stop())));

/** Whether this process maps the page file of that proxy. */
function isMapped({ directory }: Site): boolean {
  const filesOf = (pid: string): readonly string[] =>
    fs.readFileSync(`/proc/${pid}/maps`, 'latin1').match(/\d+(?= +\/memfd:udrbd)/g) ?? [];
  const proxy = fs.readFileSync(proxyPidPath(directory), 'latin1').trim();
  return filesOf(proxy).some((inode) => filesOf('self').includes(inode));
}

/** The daemon's stream on the socket of a stand-in. */
class Writer {
  readonly stream: TcpStream;
  readonly receiver = { onBytes: jest.fn(), onClosed: jest.fn(), onDrained: jest.fn() };
  readonly log = { write: jest.fn() };
  private readonly queue = new InputQueue((error) => {
    throw error;
  });

  constructor(
    readonly end: End,
    site: Site,
    protocol: 'A' | 'C' = 'A',
  ) {
    const { fd } = (end.socket as unknown as { _handle: { fd: number } })._handle;
    const nowhere = { host: site.host, port: 0 } as TcpStream['local'];
    const proxy = { pageSocket: pageSocketPath(site.directory), log: this.log };
    this.stream = new TcpStream(this.queue, duplicate(fd), nowhere, nowhere, undefined, proxy);
    this.stream.tune({ sndbufSize: 0, rcvbufSize: 0, tcpCork: true, protocol });
    this.stream.setReceiver(this.receiver);
    writers.push(this);
  }
  /** Writes the pieces in one round. */
  write(...pieces: readonly Buffer[]): void {
    this.queue.input(() => pieces.forEach((piece) => this.stream.writeShared(piece)));
  }
  /** Bytes that were given to the socket. */
  get sentByTcp(): number {
    return (this.stream as unknown as { toSocket: { bytesWritten: number } }).toSocket.bytesWritten;
  }
}

/** The side that has accepted the data stream has sent nothing on it yet, as a new TcpStream assumes. */
async function sides(options = '') {
  const [left, right] = await connect(a, b, options);
  return left.data.isAccepted
    ? { site: a, own: left, far: right, farSite: b }
    : { site: b, own: right, far: left, farSite: a };
}

/** A writer that has changed to pages; `far` has read all that it sent before. */
async function inPages(options = '') {
  const { site, own, far, farSite } = await sides(options);
  const writer = new Writer(own.data, site);
  await until('a write leaves without TCP', async () => {
    const [before, bytes] = [writer.sentByTcp, randomBytes(20 * KiB)];
    writer.write(bytes);
    expect((await far.data.read(bytes.length)).equals(bytes)).toBe(true);
    return writer.sentByTcp === before;
  });
  return { site, own, far: far.data, farSite, writer };
}

test.each(['1M', '5M', '64M'])(
  'with memlimit %s, writes of all sizes arrive in their order',
  async (limit) => {
    const { site, own, far } = await sides(`--memlimit=${limit}`);
    const [writer, bytes] = [new Writer(own.data, site), randomBytes(48 * MiB)];
    const sizes = [300 * KiB, 24, 4 * KiB, MiB, 17 * KiB + 1, 3 * MiB + 5, 1, 40 * KiB];
    for (let at = 0, index = 0; at < bytes.length; index++) {
      const pieces = [index, index >> 3].map((one) =>
        bytes.subarray(at, (at += sizes[one % sizes.length] ?? 0)),
      );
      writer.write(...pieces);
      do await new Promise(setImmediate);
      while (writer.stream.queuedBytes > 0);
    }
    expect((await far.data.read(bytes.length)).equals(bytes)).toBe(true);
    expect(writer.sentByTcp).toBeGreaterThan(0);
    expect(writer.sentByTcp).toBeLessThan(bytes.length);
  },
);

test('the last bytes of a burst arrive, and so does a small write long after it', async () => {
  const { far, writer } = await inPages('--memlimit=64M');
  for (const bytes of [Buffer.alloc(20 * MiB + 3), prose(13 * MiB), Buffer.from('barrier')]) {
    writer.write(bytes);
    expect((await far.read(bytes.length)).equals(bytes)).toBe(true);
  }
});

test('a full buffer lets the writer wait, and tells it when there is room', async () => {
  const { site, far, writer } = await inPages('--memlimit=4M');
  await site.ctl('set bwlimit r0 1k');
  const bytes = randomBytes(12 * MiB);
  for (let at = 0; at < bytes.length; at += MiB) writer.write(bytes.subarray(at, at + MiB));
  await until('the buffer is full', async () => (await site.metric('buffer_bytes')) >= 4 * MiB);
  expect(await site.metric('buffer_bytes')).toBeLessThanOrEqual(5 * MiB);
  expect(writer.stream.queuedBytes).toBeGreaterThanOrEqual(7 * MiB);
  writer.receiver.onDrained.mockClear();
  await site.ctl('set bwlimit r0 0');
  expect((await far.read(bytes.length)).equals(bytes)).toBe(true);
  expect([writer.stream.queuedBytes, writer.receiver.onDrained.mock.calls.length]).toEqual([0, 1]);
});

test('the end of a stream follows all that was written, also what had to wait', async () => {
  const { far, writer } = await inPages('--memlimit=2M');
  const bytes = randomBytes(9 * MiB + 11);
  writer.write(bytes);
  writer.stream.end();
  await far.closed();
  expect(far.length).toBe(bytes.length);
  expect((await far.read(bytes.length)).equals(bytes)).toBe(true);
});

test('what a daemon has put into pages before it dies is still sent', async () => {
  const { site, far, writer } = await inPages('--memlimit=64M');
  await site.ctl('set bwlimit r0 1k');
  const bytes = randomBytes(14 * MiB + 11);
  writer.write(bytes);
  await until('the pages have it all', () => writer.stream.queuedBytes === 0);
  writer.stream.destroy();
  site.stopDrbd();
  await site.ctl('set bwlimit r0 0');
  expect((await far.read(bytes.length)).equals(bytes)).toBe(true);
});

test('a lost link ends a stream that waits for pages, and the daemon unmaps the buffer', async () => {
  const { site, farSite, writer } = await inPages('--memlimit=2M');
  await site.ctl('set bwlimit r0 1k');
  writer.write(randomBytes(8 * MiB));
  expect(isMapped(site)).toBe(true);
  await farSite.ctl('del connection r0');
  await until('the stream is closed', () => writer.receiver.onClosed.mock.calls.length > 0);
  await until('nothing is mapped', () => !isMapped(site));
});

test('a buffer that cannot be mapped any further ends the stream, and the log says why', async () => {
  const { site, writer } = await inPages('--memlimit=64M');
  await site.ctl('set bwlimit r0 1k');
  const mapping = jest.spyOn(PageFile.prototype, 'page').mockImplementation(() => {
    throw new Error('out of memory');
  });
  try {
    writer.write(randomBytes(48 * MiB));
    await until('the stream is closed', () => writer.receiver.onClosed.mock.calls.length > 0);
  } finally {
    mapping.mockRestore();
  }
  expect(writer.log.write.mock.calls).toEqual([
    ['error', expect.stringMatching(/buffer of drbd-proxy: out of memory\. The connection ends/)],
  ]);
});

test.each([
  ['a control stream', 'control', 'A'],
  ['protocol C', 'data', 'C'],
] as const)('%s stays with TCP', async (_, name, protocol) => {
  const { site, own, far } = await sides();
  const writer = new Writer(own[name], site, protocol);
  for (let count = 0; count < 5; count++) {
    const bytes = randomBytes(100 * KiB);
    writer.write(bytes);
    expect((await far[name].read(bytes.length)).equals(bytes)).toBe(true);
  }
  expect(writer.sentByTcp).toBe(500 * KiB);
  expect(site.log).not.toMatch(LENT);
});

test("a connection that is not this host's proxy's stays with TCP", async () => {
  const { own, far, farSite } = await sides();
  const writer = new Writer(own.data, farSite);
  for (let count = 0; count < 5; count++) {
    const bytes = randomBytes(100 * KiB);
    writer.write(bytes);
    expect((await far.data.read(bytes.length)).equals(bytes)).toBe(true);
  }
  expect(writer.sentByTcp).toBe(500 * KiB);
  expect(a.log + b.log).not.toMatch(LENT);
});

test("the socket for pages is its owner's alone, and garbage on it costs nothing", async () => {
  const { site, far, writer } = await inPages();
  const file = pageSocketPath(site.directory);
  expect(fs.statSync(file).mode & 0o777).toBe(0o600);
  const fd = connectForMessages(file);
  sendMessage(fd, { text: randomBytes(300).toString('latin1') }, 'wait');
  await until('it is closed', () => sendMessage(fd, { text: '1' }, 'now') < 0);
  fs.closeSync(fd);
  writer.write(Buffer.from('still there'));
  expect(String(await far.read(11))).toBe('still there');
});
