/** Node's handle of a socket is not documented: where it cannot be had, sockets are read and written as streams. */
import net from 'node:net';
import { descriptorOf, readInto } from '../../src/daemon/network/socket-handle';

const { get } = Reflect;
beforeAll(() => {
  const hiding = (target: object, key: PropertyKey): unknown =>
    key === '_handle' ? undefined : get(target, key);
  Object.assign(Reflect, { get: hiding });
});
afterAll(() => void Object.assign(Reflect, { get }));

/** What a socket reads of `sent` into pieces of 1000 bytes, until there is room for no more than `room` bytes. */
function readOf(sent: Buffer, room: number): Promise<Buffer> {
  return new Promise((resolve) => {
    const server = net.createServer({ pauseOnConnect: true }, (socket) => {
      const memory = Buffer.alloc(room);
      let at = 0;
      expect(descriptorOf(socket)).toBe(-1);
      const reading = readInto(socket, {
        space: () => memory.subarray(at, Math.min(at + 1000, room)),
        onRead: (length) => (at += length),
      });
      reading.on('end', () => {
        server.close();
        reading.destroy();
        resolve(memory.subarray(0, at));
      });
      reading.resume();
    });
    server.listen(0, '127.0.0.1', () => {
      const address = server.address();
      if (address === null || typeof address === 'string') throw new Error('no port');
      net.connect(address.port, '127.0.0.1').end(sent);
    });
  });
}
const sent = Buffer.from(Array.from({ length: 300_000 }, (_, index) => (index * 7) % 251));

test('all arrives in order', async () => {
  expect((await readOf(sent, sent.length)).equals(sent)).toBe(true);
});
test('a reader that takes no more, as a closed one does, holds up nothing', async () => {
  expect((await readOf(sent, 2500)).equals(sent.subarray(0, 2500))).toBe(true);
});
