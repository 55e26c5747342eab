/** TLS with a pre-shared key, on bytes in memory. */
import { randomBytes } from 'node:crypto';
import net from 'node:net';
import tls from 'node:tls';
import { keyFromSecret } from '../../src/host-files/secret-key';
import { MOST_SEALED, TlsError, TlsSession } from '../../src/system/tls-session';
import { agreeOnEncryption, encryptionField, OfferMarker } from '../../src/wire/encryption-offer';

const key = keyFromSecret('secret', 'a test');

function pair(serverKey = key, recordsPerKey?: number) {
  const wire = { toServer: [] as Buffer[], toClient: [] as Buffer[] };
  const client = new TlsSession(
    { key },
    false,
    (bytes) => wire.toServer.push(Buffer.from(bytes)),
    recordsPerKey,
  );
  const server = new TlsSession({ key: serverKey }, true, (bytes) => wire.toClient.push(Buffer.from(bytes)));
  const carry = (): void => server.receive(Buffer.concat(wire.toServer.splice(0)));
  const shake = (): boolean => {
    client.shake();
    carry();
    server.shake();
    client.receive(Buffer.concat(wire.toClient.splice(0)));
    client.shake();
    carry();
    return server.shake();
  };
  return { wire, client, server, carry, shake };
}

test('data arrive in any pieces, unreadable on the way, through changes of the key', () => {
  const { wire, client, server, shake } = pair(key, 20);
  expect(shake()).toBe(true);
  const text = Buffer.alloc(MOST_SEALED, 'nobody else ');
  for (let i = 0; i < 5; i++) client.seal(text, text.length);
  const sent = Buffer.concat(wire.toServer);
  expect(sent.includes('nobody')).toBe(false);
  // A record has 22 bytes more than its data, and a change of the key takes 27.
  expect(sent.length).toBe(5 * MOST_SEALED + 80 * 22 + 2 * 27);
  const heard = Buffer.alloc(5 * MOST_SEALED + 1);
  let filled = 0;
  for (let at = 0; at < sent.length; at += 7001) {
    server.receive(sent.subarray(at, at + 7001));
    filled += server.open(heard.subarray(filled));
  }
  expect(heard.subarray(0, filled).equals(Buffer.concat(Array(5).fill(text)))).toBe(true);
});

test('a damaged byte is found, and nothing of its record is given out', () => {
  const { wire, client, server, carry, shake } = pair();
  shake();
  client.seal(randomBytes(4096), 4096);
  for (const record of wire.toServer) record.writeUInt8(record.readUInt8(2000) ^ 4, 2000);
  carry();
  const heard = Buffer.alloc(8192);
  expect(() => server.open(heard)).toThrow(TlsError);
  expect(heard.equals(Buffer.alloc(8192))).toBe(true);
});

test.each([
  ['secret', keyFromSecret('other', 'a test')],
  ['purpose', keyFromSecret('secret', 'another test')],
])('the key of another %s is refused, and both sides know why', (_, other) => {
  const { wire, client, shake } = pair(other);
  const wrongKey = expect.objectContaining({ isWrongKey: true });
  expect(shake).toThrow(wrongKey);
  client.receive(Buffer.concat(wire.toClient));
  expect(() => client.shake()).toThrow(wrongKey);
});

test("Node's own TLS understands it: version 1.3, with a fresh key exchange", async () => {
  const server = net.createServer((socket) => {
    const session = new TlsSession({ key }, true, (bytes) => socket.write(Buffer.from(bytes)));
    socket.once('data', (bytes: Buffer) => {
      session.receive(bytes);
      session.shake();
      socket.resume();
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const plain = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1');
  const client = tls.connect({
    socket: plain,
    ciphers: 'TLS_AES_128_GCM_SHA256',
    pskCallback: () => ({ psk: key, identity: 'udrbd' }),
    checkServerIdentity: () => undefined,
  });
  await new Promise((resolve, reject) => client.on('secureConnect', resolve).on('error', reject));
  expect(client.getProtocol()).toBe('TLSv1.3');
  expect(client.getEphemeralKeyInfo()).toMatchObject({ name: expect.stringMatching(/X25519/) });
  client.end();
  await new Promise((resolve) => server.close(resolve));
});

test('both nodes come to the same agreement, and none that has seen encryption accepts clear text', () => {
  const wishes = ['unable', 'able', 'wanted', 'required'] as const;
  for (const own of wishes)
    for (const peer of wishes)
      expect(agreeOnEncryption(own, encryptionField(peer), false)).toBe(
        agreeOnEncryption(peer, encryptionField(own), false),
      );
  expect(agreeOnEncryption('wanted', 0n, true)).toBe('refused');
  expect(agreeOnEncryption('wanted', encryptionField('able'), true)).toBe('shared-secret');
  // The word of a proxy that is not on this host.
  expect(agreeOnEncryption('required', encryptionField('wanted') | 0x80n, true)).toBe('shared-secret');
});

test.each([1, 7, 71, 200])(
  'a proxy marks an offer that comes in pieces of %i bytes, and nothing else',
  (size) => {
    const marked = (stream: Buffer): Buffer => {
      const marker = new OfferMarker();
      const starts = Array.from({ length: Math.ceil(stream.length / size) }, (_, index) => index * size);
      return Buffer.concat(starts.map((at) => marker.pass(stream.subarray(at, at + size))));
    };
    const stream = Buffer.alloc(160, 1);
    expect(marked(stream)).toEqual(stream);
    stream.writeBigUInt64BE(encryptionField('wanted'), 64);
    expect(agreeOnEncryption('wanted', marked(stream).readBigUInt64BE(64), false)).toBe('proxies');
    expect(marked(stream).subarray(72)).toEqual(stream.subarray(72));
  },
);
