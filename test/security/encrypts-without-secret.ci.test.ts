/** Two daemons that begin without a shared-secret, and a network between them that listens and damages. */
import { labConfiguration } from '../../src/lab/lab-configuration';
import { Cluster } from '../e2e/cluster';
import { untilMatches } from '../e2e/lab-driver';
import { Relay } from '../e2e/relay';
import { until } from '../until';

let cluster: Cluster;
let relay: Relay;
beforeAll(async () => {
  const net = 'net { connect-int 1; ping-timeout 50; socket-check-timeout 1; }';
  cluster = await Cluster.ready(2, (hosts) => `common { ${net} }\n${labConfiguration(hosts)}`);
  relay = await Relay.between(cluster);
  await untilConnected('no');
  await cluster.run(0, 'drbdadm', 'primary', 'r0');
});
afterAll(() => {
  relay.close();
  return cluster.destroy();
});

async function untilConnected(tls: 'yes' | 'no'): Promise<void> {
  const wanted = new RegExp(`connection:Connected\\s+role:\\w+\\s+tls:${tls}[^]*peer-disk:UpToDate`);
  for (const host of [0, 1])
    await untilMatches(wanted, () => cluster.run(host, 'drbdsetup', 'status', '--verbose', 'r0'));
}
const connects = (): number => cluster.log(0).split('-> Connected').length - 1;
const giveSecret = (host: number, secret: string) =>
  cluster.run(
    host,
    'drbdsetup',
    'net-options',
    'r0',
    String(1 - host),
    '--cram-hmac-alg=sha256',
    `--shared-secret=${secret}`,
  );
const reload = (host: number, ...settings: string[]) =>
  cluster.run(host, 'env', ...settings, 'drbdd', '--reload', '--apply-settings');

async function isReadable(): Promise<boolean> {
  const pieces: Buffer[] = [];
  relay.onPiece = (piece) => pieces.push(piece);
  await cluster.write(0, 0, Buffer.alloc(4096, "nobody else's business "));
  expect(Buffer.concat(pieces).length).toBeGreaterThan(4096);
  return Buffer.concat(pieces).includes('nobody else');
}

/** Flips one bit of the first TLS message of the next connection. */
async function damageHandshake(): Promise<void> {
  const before = connects();
  let isDamaged = false;
  relay.onPiece = (piece) => {
    const at = piece.indexOf(Buffer.of(0x16, 3, 1)) + 20;
    if (isDamaged || at < 20 || piece.length < 200) return;
    piece.writeUInt8(piece.readUInt8(at) ^ 1, at);
    isDamaged = true;
  };
  relay.cut();
  await until('a connection after the damaged one', () => isDamaged && connects() > before);
}

test('a listener reads nothing, unless both nodes have UDRBD_ENCRYPT=no', async () => {
  expect(await isReadable()).toBe(false);
  for (const host of [0, 1]) {
    await reload(host, 'UDRBD_ENCRYPT=no');
    await untilConnected('no');
    expect(await isReadable()).toBe(host === 1);
  }
  await reload(1);
  await untilConnected('no');
  expect(await isReadable()).toBe(false);
});

test('a damaged handshake is repeated', async () => {
  await damageHandshake();
  await untilConnected('no');
});

test('a secret counts as soon as both nodes have the same one, without a reconnect', async () => {
  const before = connects();
  await giveSecret(0, 'the-right-one');
  await giveSecret(1, 'a-wrong-one');
  expect((await cluster.ask(0, 'drbdd', '--reload')).stderr).toContain('another shared-secret');
  await untilConnected('no');
  await giveSecret(1, 'the-right-one');
  await untilConnected('yes');
  expect(connects()).toBe(before);
});

test('a damaged handshake is not taken for a wrong secret for good', async () => {
  await damageHandshake();
  await untilConnected('yes');
  expect(cluster.logs(Infinity)).toContain('Authentication of peer failed');
});
