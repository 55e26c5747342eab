import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { InputQueue } from '../../src/daemon/network/input-queue';
import { TcpStream } from '../../src/daemon/network/tcp-stream';
import { until } from '../until';

test('bytes for a stream that an earlier input closes are dropped', async () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-stream-'));
  execFileSync('mkfifo', [path.join(folder, 'pipe')]);
  const descriptor = fs.openSync(path.join(folder, 'pipe'), 'r+');
  fs.rmSync(folder, { recursive: true });
  const [onFault, onBytes] = [jest.fn(), jest.fn()];
  const queue = new InputQueue(onFault);
  const nowhere = { host: '127.0.0.1', port: 0 } as TcpStream['local'];
  const stream = new TcpStream(queue, descriptor, nowhere, nowhere);
  stream.setReceiver({ onBytes, onClosed: jest.fn(), onDrained: jest.fn() });
  const deliver = queue.data.bind(queue);
  const arrivals = jest.spyOn(queue, 'data').mockImplementation((input) => {
    queue.later(() => stream.destroy());
    deliver(input, false);
  });
  fs.writeSync(descriptor, Buffer.alloc(80));
  await until('the bytes arrive', () => arrivals.mock.calls.length > 0);
  expect([onFault.mock.calls, onBytes.mock.calls]).toEqual([[], []]);
});
