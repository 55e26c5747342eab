/** A relay or a load balancer accepts every connection, and closes it if the peer does not listen (wire-protocol.md 4.2). */
import { type ByteStream } from '../../../src/engine/ports';
import { initial } from './script-stream';
import { type TestHost, twoHosts } from './two-hosts';

const ignore = (): void => undefined;
const endOf = (host: TestHost, port: number) => ({ family: 'ipv4', host: host.address, port }) as const;

test('a stream from the peer is accepted although every connect succeeds', () => {
  const { world, a, b } = twoHosts();
  const { network } = a.engine.ports;
  let received = 0;
  let data: ByteStream | undefined;
  let control: 'wanted' | 'opened' = 'wanted';
  // The peer keeps our data stream, opens the control stream while we try that too, and then has all it needs.
  const onIncoming = (stream: ByteStream): void => {
    if (data === undefined) {
      data = stream;
      const onBytes = (bytes: Uint8Array): void => void (received += bytes.length);
      return stream.setReceiver({ onBytes, onClosed: ignore, onDrained: ignore });
    }
    stream.destroy();
    if (control === 'opened') return;
    control = 'opened';
    network.connect(endOf(a, 0), endOf(b, 7788), 1000, {
      onConnected: (opened) => opened.write(initial('control')),
      onConnectFailed: ignore,
    });
  };
  a.machine.input(() => network.listen(endOf(a, 7788), { onIncoming, onListenFailed: ignore }));
  b.up([a]);
  const sentFeatures = (): boolean => received > initial('data').length;
  expect(world.runUntil(sentFeatures, 60_000)).toBe(true);
});
