/** Clients that ask and do not read what they get. */
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { InputQueue } from '../../../src/daemon/network/input-queue';
import { SingleDevice } from '../../../src/daemon/nbd/device-directory';
import { NbdServer } from '../../../src/daemon/nbd/nbd-server';
import { MemoryBudget } from '../../../src/engine/memory-budget';
import { pause, until } from '../../until';
import { throwing } from '../port-waiters';
import { MemoryDevice } from './memory-device';
import { clientFlags, option, request, Session } from './nbd-session';

const MiB = 1024 * 1024;
const SIZE = 8 * MiB;
let folder: string;
let server: NbdServer;
let device: MemoryDevice;
const sockets: net.Socket[] = [];

beforeEach(async () => {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-lazy-'));
  const queue = new InputQueue(throwing);
  device = new MemoryDevice(queue, SIZE);
  for (let at = 0; at < SIZE; at += 4) device.bytes.writeUInt32BE(at, at);
  const budget = new MemoryBudget(2 * MiB);
  server = new NbdServer(queue, queue, new SingleDevice(device), throwing, budget);
  server.listenUnix(path.join(folder, 'nbd'));
  await until('the socket', () => fs.existsSync(path.join(folder, 'nbd')));
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await until('no opener is left', () => device.openers === 0);
  server.close();
  fs.rmSync(folder, { recursive: true });
});

class Client {
  private rest: Buffer = Buffer.alloc(0);
  private constructor(private readonly socket: net.Socket) {}
  static async open(): Promise<Client> {
    const socket = net.connect(path.join(folder, 'nbd'));
    sockets.push(socket);
    const client = new Client(socket);
    socket.write(Buffer.concat([clientFlags, option(1)]));
    await client.take(18 + 10);
    return client;
  }
  async take(length: number): Promise<Buffer> {
    const chunks = [this.rest];
    let got = this.rest.length;
    while (got < length) {
      const chunk = this.socket.read() as Buffer | null;
      if (chunk === null) await once(this.socket, 'readable');
      else got += chunks.push(chunk) && chunk.length;
    }
    const all = Buffer.concat(chunks);
    this.rest = all.subarray(length);
    return all.subarray(0, length);
  }
  ask(count: number, length: number): void {
    for (let cookie = 0; cookie < count; cookie++)
      this.socket.write(request({ command: 0, cookie, offset: 0, length }));
  }
  /** Replies that are as they should be. */
  async right(count: number, length: number): Promise<number> {
    let right = 0;
    for (let i = 0; i < count; i++) {
      const header = await this.take(16);
      const data = await this.take(length);
      if (header.readUInt32BE(4) === 0 && data.equals(device.bytes.subarray(0, length))) right++;
    }
    return right;
  }
}

test.each([
  ['large', 6, 8 * MiB],
  ['middling', 48, MiB],
  ['small', 500, 32 * 1024],
])(
  '%s reads: memory is bounded, others go on, and all is there for who reads in the end',
  async (_what, count, length) => {
    const lazy = await Promise.all(Array.from({ length: 10 }, () => Client.open()));
    for (const client of lazy) client.ask(count, length);
    await until('they have got something', () => device.bytesRead >= 2 * MiB);
    let before = -1;
    while (before !== device.bytesRead) {
      before = device.bytesRead;
      await pause(50);
    }
    // The budget, one answer that was let in by it, a share and the socket's own memory for each.
    expect(device.bytesRead).toBeLessThan(2 * MiB + 10 * 1.5 * MiB);

    const busy = await Client.open();
    busy.ask(3, SIZE);
    expect(await busy.right(3, SIZE)).toBe(3);
    busy.ask(200, 4096);
    expect(await busy.right(200, 4096)).toBe(200);
    expect(await lazy[9]?.right(count, length)).toBe(count);
  },
);

test('one that asks for lists and reads none is not heard any more', async () => {
  const session = new Session(SIZE);
  session.give(clientFlags);
  session.stream.queuedBytes = 2 * MiB;
  session.give(option(3));
  expect(session.stream.paused).toBe(true);
  session.stream.queuedBytes = 0;
  session.queue.input(() => session.stream.receiver?.onDrained());
  await session.settle();
  expect(session.stream.paused).toBe(false);
});
