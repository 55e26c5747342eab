/** Who the clients of a device are, how long they may take, and how many are let in. */
import { type ChildProcess, spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { InputQueue } from '../../../src/daemon/network/input-queue';
import { roomAfter } from '../../../src/daemon/process/descriptor-limit';
import { SingleDevice } from '../../../src/daemon/nbd/device-directory';
import { NbdServer } from '../../../src/daemon/nbd/nbd-server';
import { type OpenerIdentity, type OpenWaiter } from '../../../src/engine/application-io';
import { type Scheduler } from '../../../src/engine/ports';
import { until } from '../../until';
import { throwing } from '../port-waiters';
import { MemoryDevice } from './memory-device';
import { clientFlags, goOption } from './nbd-session';

test('the last descriptors are not for clients, where there are enough to share', () => {
  expect(roomAfter(100, 'user', 1024)).toEqual({ limit: 1024, scarce: false, reserved: false });
  expect(roomAfter(959, 'user', 1024)).toMatchObject({ scarce: true, reserved: false });
  expect(roomAfter(960, 'user', 1024)).toMatchObject({ scarce: true, reserved: true });
  expect(roomAfter(38, 'user', 40)).toMatchObject({ scarce: false, reserved: false });
  expect(roomAfter(39, 'user', 40)).toMatchObject({ scarce: true, reserved: false });
});

test('a client is known by its own process, and waits for the device as long as that takes', async () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-client-'));
  const socket = path.join(folder, 'drbd7.sock');
  const queue = new InputQueue(throwing);
  const device = new MemoryDevice(queue, 1 << 20);
  const opening: { identity: OpenerIdentity; waiter: OpenWaiter }[] = [];
  const open = device.open.bind(device);
  device.open = (identity: OpenerIdentity, _write, _nonBlocking, waiter: OpenWaiter) =>
    void opening.push({ identity, waiter });
  const timers: (() => void)[] = [];
  const scheduler: Scheduler = {
    now: () => queue.now(),
    wallClock: () => queue.wallClock(),
    soon: (task) => queue.soon(task),
    after: (_ms: number, { onTimer }: { onTimer(): void }) => {
      timers.push(onTimer);
      return { cancel: () => undefined };
    },
  };
  const server = new NbdServer(queue, scheduler, new SingleDevice(device), (message) => {
    throw new Error(message);
  });
  let client: ChildProcess | undefined;
  try {
    server.listenUnix(socket);
    await until('the socket', () => fs.existsSync(socket));
    const bytes = Buffer.concat([clientFlags, goOption()]).toString('hex');
    const code = `const s = require('net').connect(process.argv[1]); s.write(Buffer.from('${bytes}', 'hex')); s.on('data', () => 0).on('close', () => process.exit(3))`;
    client = spawn(process.execPath, ['-e', code, socket], { stdio: 'ignore' });
    await until('the client has chosen', () => opening.length === 1);
    const [{ identity, waiter } = { identity: undefined, waiter: undefined }] = opening;
    expect(identity).toEqual({ command: expect.stringMatching(/^(node|MainThread)/), pid: client.pid });
    for (const ring of timers.splice(0)) queue.input(ring);
    expect(timers).toHaveLength(1);
    if (waiter !== undefined) open(identity, false, false, waiter);
    await until('the device is open', () => server.users === 1);
    expect(client.exitCode).toBeNull();
  } finally {
    client?.kill();
    server.close();
    fs.rmSync(folder, { recursive: true });
  }
});
