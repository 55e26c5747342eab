/** What two daemons with `tls yes` send each other, byte by byte. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { InputQueue } from '../../src/daemon/network/input-queue';
import { encryptStream } from '../../src/daemon/network/peer-encryption';
import { type ByteStream, type Endpoint, Errno, type StreamReceiver } from '../../src/engine/ports';
import { throwing } from '../daemon/port-waiters';
import { until } from '../until';
import { hasOpenssl, makeCertificates } from './certificates';

const nowhere: Endpoint = { family: 'ipv4', host: '127.0.0.1', port: 0 };
const queue = new InputQueue(throwing);

/** One end of a wire that remembers what was sent. */
class Wire implements ByteStream {
  readonly local = nowhere;
  readonly remote = nowhere;
  readonly localIsGreater = false;
  readonly queuedBytes = 0;
  readonly sent: Buffer[] = [];
  other: Wire | undefined;
  onWrite: (() => unknown) | undefined;
  receiver: StreamReceiver | undefined;

  setReceiver(receiver: StreamReceiver): void {
    this.receiver = receiver;
  }
  write(bytes: Uint8Array): void {
    const copy = Buffer.from(bytes);
    this.sent.push(copy);
    this.onWrite?.();
    queue.later(() => this.other?.receiver?.onBytes(copy));
  }
  writeShared(bytes: Uint8Array): void {
    this.write(bytes);
  }
  pauseReading(): void {}
  resumeReading(): void {}
  end(): void {}
  destroy(): void {}
}

(hasOpenssl ? test : test.skip)(
  'nothing of what is said can be read on the way, and the server sends no session ticket',
  async () => {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-wire-'));
    const names = ['DNS:alpha', 'DNS:beta'];
    makeCertificates(path.join(folder, 'keys'), [
      { name: 'host', names, usage: ['serverAuth', 'clientAuth'] },
    ]);
    const file = (name: string): string => path.join(folder, 'keys', name);
    const keys = {
      authorities: file('ca-cert.pem'),
      certificate: file('host-cert.pem'),
      privateKey: file('host-key.pem'),
      timeout: 10_000,
      mayChangeKeys: () => false,
    };
    const [client, server] = [new Wire(), new Wire()];
    [client.other, server.other] = [server, client];
    const encrypted: Partial<Record<'client' | 'server', ByteStream>> = {};
    const failures: string[] = [];
    for (const [role, wire, peerName] of [
      ['server', server, 'alpha'],
      ['client', client, 'beta'],
    ] as const)
      encryptStream(
        queue,
        wire,
        [],
        { ...keys, isServer: role === 'server', peerName },
        {
          onEncrypted: (stream) => (encrypted[role] = stream),
          onNotEncrypted: (reason) => failures.push(reason),
        },
      );
    const sentBeforeFinished = await new Promise<number>((resolve) => {
      // The client's second flight ends its handshake; the server has not read it yet.
      client.onWrite = () => server.sent.length > 0 && resolve(server.sent.length);
    });
    await until('both agree', () => encrypted.client !== undefined && encrypted.server !== undefined);
    const text = 'a block that nobody else shall read '.repeat(1000);
    let heard = '';
    encrypted.server?.setReceiver({
      onBytes: (bytes) => (heard += Buffer.from(bytes).toString()),
      onClosed: () => undefined,
      onDrained: () => undefined,
    });
    encrypted.client?.write(Buffer.from(text));
    await until('it has arrived', () => heard === text);
    // A kernel peer ends the connection at a session ticket, which a server would send after the client's last word.
    expect(server.sent).toHaveLength(sentBeforeFinished);
    const seen = Buffer.concat([...client.sent, ...server.sent]).toString('latin1');
    expect(seen.length).toBeGreaterThan(text.length);
    expect(seen).not.toContain('nobody else');
    // Not even whose certificates they are: TLS 1.3 encrypts them, too.
    expect(seen).not.toContain('alpha');
    expect(failures).toEqual([]);
    for (const stream of Object.values(encrypted)) stream.destroy();
    fs.rmSync(folder, { recursive: true, force: true });
  },
);

(hasOpenssl ? describe : describe.skip)('a peer that goes away', () => {
  let folder = '';
  beforeAll(() => {
    folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-wire-'));
    makeCertificates(path.join(folder, 'keys'), [
      { name: 'host', names: ['DNS:alpha'], usage: ['serverAuth', 'clientAuth'] },
    ]);
  });
  afterAll(() => fs.rmSync(folder, { recursive: true, force: true }));

  function shakeHands(wire: Wire, isServer: boolean): Promise<ByteStream | string> {
    const file = (name: string): string => path.join(folder, 'keys', `${name}.pem`);
    const keys = {
      authorities: file('ca-cert'),
      certificate: file('host-cert'),
      privateKey: file('host-key'),
    };
    return new Promise((resolve) =>
      encryptStream(
        queue,
        wire,
        [],
        { ...keys, isServer, peerName: 'alpha', timeout: 20_000, mayChangeKeys: () => false },
        {
          onEncrypted: resolve,
          onNotEncrypted: (reason) => resolve(reason === 'the peer closed the connection' ? 'retry' : reason),
        },
      ),
    );
  }
  function wires(): readonly [Wire, Wire] {
    const [client, server] = [new Wire(), new Wire()];
    [client.other, server.other] = [server, client];
    return [client, server];
  }

  test.each([0, Errno.ECONNRESET] as const)(
    'during the handshake is tried again at once, errno %i',
    async (error) => {
      const [client, server] = wires();
      server.other = undefined;
      server.onWrite = () =>
        [client, server].map((wire) => queue.later(() => wire.receiver?.onClosed(error)));
      expect(await Promise.all([shakeHands(client, false), shakeHands(server, true)])).toEqual([
        'retry',
        'retry',
      ]);
    },
  );

  test('after the handshake is noticed', async () => {
    const [client, server] = wires();
    const [own, peer] = await Promise.all([shakeHands(client, false), shakeHands(server, true)]);
    if (typeof own === 'string' || typeof peer === 'string') throw new Error('the handshake has failed');
    const onClosed = jest.fn();
    own.setReceiver({ onBytes: () => undefined, onClosed, onDrained: () => undefined });
    client.receiver?.onClosed(0);
    await until('the close is reported', () => onClosed.mock.calls.length > 0);
    for (const stream of [own, peer]) stream.destroy();
  });
});
