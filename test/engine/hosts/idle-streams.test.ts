/** Connections from the peer's address that are not the peer's (wire-protocol.md 4.2). */
import { ConnectionState } from '../../../src/contract/states';
import { type ByteStream, type StreamReceiver } from '../../../src/engine/ports';
import { type TestHost, twoHosts } from './two-hosts';

class Stranger implements StreamReceiver {
  closed = false;
  constructor(readonly stream: ByteStream) {
    stream.setReceiver(this);
  }
  onBytes(): void {}
  onDrained(): void {}
  onClosed(): void {
    this.closed = true;
  }
}
/** What another program on `from` opens to the port of `to`. */
function strangers(
  from: TestHost,
  to: TestHost,
  count: number,
  then: (stream: ByteStream) => void,
): Stranger[] {
  const opened: Stranger[] = [];
  const end = (host: TestHost, port: number) => ({ family: 'ipv4', host: host.address, port }) as const;
  from.machine.input(() => {
    for (let i = 0; i < count; i++)
      from.engine.ports.network.connect(end(from, 0), end(to, 7788), 1000, {
        onConnected: (stream) => {
          opened.push(new Stranger(stream));
          then(stream);
        },
        onConnectFailed: () => undefined,
      });
  });
  return opened;
}
const isConnected = (host: TestHost): boolean =>
  host.engine.resources.get('r0')?.connections[0]?.now.cstate === ConnectionState.Connected;

const kinds: readonly (readonly [what: string, then: (stream: ByteStream) => void])[] = [
  ['say nothing', () => undefined],
  ['say half of what they should', (stream) => stream.write(Uint8Array.of(0x83, 0x74, 2, 0x67))],
  ['speak another protocol', (stream) => stream.write(Buffer.from('GET / HTTP/1.1\r\n\r\n'))],
  ['close at once', (stream) => stream.end()],
];
test.each(kinds)('500 that %s do not keep the peer out', (_what, then) => {
  const { world, a, b } = twoHosts();
  a.up([b]);
  world.run(1000);
  const opened = strangers(b, a, 500, then);
  expect(world.runUntil(() => opened.length === 500, 1000)).toBe(true);
  b.up([a]);
  expect(world.runUntil(() => isConnected(a) && isConnected(b), 3000)).toBe(true);
});

test('one that says nothing is given up after a while, and without a word', () => {
  const { world, a, b } = twoHosts();
  a.up([b]);
  world.run(1000);
  const opened = strangers(b, a, 3, () => undefined);
  world.run(1000);
  expect(opened.map(({ closed }) => closed)).toEqual([false, false, false]);
  world.run(2000);
  expect(opened.map(({ closed }) => closed)).toEqual([true, true, true]);
  expect(a.kernelLog()).not.toContain('initial packet');
});
