/** TLS on bytes in memory, and how two nodes agree on it. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import tls from 'node:tls';
import { keyFromSecret } from '../../src/host-files/secret-key';
import {
  certificatesOf,
  type Credentials,
  MOST_SEALED,
  TlsError,
  TlsSession,
} from '../../src/system/tls-session';
import {
  agreeOnEncryption,
  encryptionField,
  type EncryptionWish,
  OfferMarker,
} from '../../src/wire/encryption-offer';
import { withPrograms } from '../programs';
import { makeCertificates } from './certificates';

const key = keyFromSecret('secret', 'a test');

function pair(ofServer: Credentials = { key }, recordsPerKey?: number, ofClient: Credentials = { key }) {
  const wire = { toServer: [] as Buffer[], toClient: [] as Buffer[] };
  const client = new TlsSession(
    ofClient,
    false,
    (bytes) => wire.toServer.push(Buffer.from(bytes)),
    recordsPerKey,
  );
  const server = new TlsSession(ofServer, true, (bytes) => wire.toClient.push(Buffer.from(bytes)));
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
  const { wire, client, server, shake } = pair({ key }, 20);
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
  const { wire, client, shake } = pair({ key: other });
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

const offer = (withSecret: EncryptionWish, withoutSecret: EncryptionWish = 'wanted') => ({
  withSecret,
  withoutSecret,
});
const field = (...wishes: Parameters<typeof offer>) => encryptionField(offer(...wishes));

test('both nodes come to the same agreement, and none that has seen the secret accepts less', () => {
  const wishes = ['unable', 'able', 'wanted', 'required'] as const;
  const offers = wishes.flatMap((one) => wishes.slice(0, 3).map((other) => offer(one, other)));
  for (const own of offers)
    for (const peer of offers)
      expect(agreeOnEncryption(own, encryptionField(peer), false)).toBe(
        agreeOnEncryption(peer, encryptionField(own), false),
      );
  expect(agreeOnEncryption(offer('wanted'), 0n, true)).toBe('refused');
  expect(agreeOnEncryption(offer('wanted'), field('unable'), true)).toBe('refused');
  expect(agreeOnEncryption(offer('wanted'), field('able'), true)).toBe('shared-secret');
  // The word of a proxy that is not on this host, and of one that does not know the secret.
  expect(agreeOnEncryption(offer('required'), field('wanted') | 0x80n, true)).toBe('shared-secret');
  expect(agreeOnEncryption(offer('wanted'), field('wanted') | 0x40n, false)).toBe('shared-secret');
});

test.each([
  ['udrbd', field('unable'), 'unauthenticated'],
  ['udrbd with UDRBD_ENCRYPT=no', field('unable', 'able'), 'unauthenticated'],
  ['udrbd behind proxies that encrypt', field('unable') | 0x40n, 'proxies'],
  ['udrbd 0.3 with a secret', 0x75_6472_6274_6c73_02n, 'none'],
  ['a kernel module', 0n, 'none'],
])('a node without a secret and %s', (_, peer, agreement) => {
  expect(agreeOnEncryption(offer('unable'), peer, false)).toBe(agreement);
});

test('the two ends of a session have the same binding, and another session has another', () => {
  const [one, two] = [pair(), pair()];
  expect([one.shake(), two.shake()]).toEqual([true, true]);
  expect(one.client.binding()).toEqual(one.server.binding());
  expect(one.client.binding()).not.toEqual(two.client.binding());
});

withPrograms('openssl').each([
  ['udrbd', true, 2],
  ['a kernel module', false, 0],
])('with certificates and %s as the peer, keys are changed: %s', (_, mayChange, changes) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-keys-'));
  makeCertificates(path.join(folder, 'keys'), [
    { name: 'host', names: ['DNS:alpha'], usage: ['serverAuth', 'clientAuth'] },
  ]);
  const [ca, cert, privateKey] = ['ca-cert', 'host-cert', 'host-key'].map((name) =>
    fs.readFileSync(path.join(folder, 'keys', `${name}.pem`)),
  );
  fs.rmSync(folder, { recursive: true });
  const certificates = certificatesOf(() => tls.createSecureContext({ ca, cert, key: privateKey }));
  const credentials = { certificates, peerName: 'alpha', mayChangeKeys: () => mayChange };
  const { wire, client, server, carry, shake } = pair(credentials, 20, credentials);
  expect(shake()).toBe(true);
  for (let i = 0; i < 5; i++) client.seal(Buffer.alloc(MOST_SEALED), MOST_SEALED);
  expect(Buffer.concat(wire.toServer).length).toBe(5 * MOST_SEALED + 80 * 22 + changes * 27);
  carry();
  expect(server.open(Buffer.alloc(6 * MOST_SEALED))).toBe(5 * MOST_SEALED);
});

test.each([1, 7, 71, 200])(
  'a proxy marks an offer that comes in pieces of %i bytes, and nothing else',
  (size) => {
    const marked = (stream: Buffer): Buffer => {
      const marker = new OfferMarker('authenticated');
      const starts = Array.from({ length: Math.ceil(stream.length / size) }, (_, index) => index * size);
      return Buffer.concat(starts.map((at) => marker.pass(stream.subarray(at, at + size))));
    };
    const stream = Buffer.alloc(160, 1);
    expect(marked(stream)).toEqual(stream);
    stream.writeBigUInt64BE(field('wanted'), 64);
    expect(agreeOnEncryption(offer('wanted'), marked(stream).readBigUInt64BE(64), false)).toBe('proxies');
    expect(marked(stream).subarray(72)).toEqual(stream.subarray(72));
  },
);
