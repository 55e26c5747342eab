/** `tls yes` between two daemons: encrypted where both show a certificate that names them, not connected where not. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { deviceSocket } from '../../src/lab/lab-host';
import { NbdClient } from '../../src/lab/nbd-client';
import { makeReady } from '../../src/lab/ready-cluster';
import { Cluster } from '../e2e/cluster';
import { until } from '../until';
import { hasOpenssl, makeCertificates, revocationList, type Wanted } from './certificates';

const withOpenssl = hasOpenssl ? test : test.skip;

let folder: string;
let cluster: Cluster;
beforeAll(async () => {
  if (!hasOpenssl) return;
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-tls-'));
  const node = (name: string, ...hosts: readonly string[]): Wanted => ({
    name,
    names: hosts.map((host) => `DNS:${host}`),
    usage: ['serverAuth', 'clientAuth'],
  });
  makeCertificates(path.join(folder, 'ours'), [node('both', 'alpha', 'beta'), node('other', 'gamma')]);
  makeCertificates(path.join(folder, 'theirs'), [node('both', 'alpha', 'beta')]);
  const net = `net { tls yes; ${files('ours', 'both')
    .map(([option, file]) => `${option} "${file}";`)
    .join(' ')} }`;
  cluster = await Cluster.create(2, (hosts) => `common { ${net} }\n${labConfiguration(hosts)}`);
  await makeReady(cluster.lab);
});
afterAll(async () => {
  if (!hasOpenssl) return;
  await cluster.destroy();
  fs.rmSync(folder, { recursive: true, force: true });
});

function files(authority: string, name: string): readonly (readonly [option: string, file: string])[] {
  const file = (end: string): string => path.join(folder, authority, end);
  return [
    ['tls-keyring', file('ca-cert.pem')],
    ['tls-certificate', file(`${name}-cert.pem`)],
    ['tls-privkey', file(`${name}-key.pem`)],
  ];
}
const flags = (authority: string, name: string): readonly string[] =>
  files(authority, name).map(([option, file]) => `--${option}=${file}`);

/** Beta shows other papers; then alpha tries to connect. */
async function reconnectWith(...options: readonly string[]): Promise<void> {
  await cluster.run(0, 'drbdadm', 'disconnect', 'r0');
  await cluster.run(1, 'drbdadm', 'disconnect', 'r0');
  await cluster.run(1, 'drbdsetup', 'net-options', 'r0', '0', ...options);
  await cluster.run(1, 'drbdsetup', 'connect', 'r0', '0');
  await cluster.run(0, 'drbdsetup', 'connect', 'r0', '1');
}
const isConnected = async (): Promise<boolean> =>
  (await cluster.run(0, 'drbdadm', 'cstate', 'r0')) === 'Connected\n';

withOpenssl('hosts replicate, and status says so', async () => {
  await cluster.untilDisks(1, 'UpToDate/UpToDate');
  expect(await cluster.run(0, 'drbdsetup', 'status', '--verbose', 'r0')).toContain('tls:yes');
  expect(await cluster.run(0, 'drbdsetup', 'show', 'r0')).toMatch(/tls-privkey\s+"\S+both-key\.pem"/);
  expect(await cluster.run(0, 'drbdadm', '-d', 'adjust', 'r0')).toBe('');
  const refused = await cluster.ask(0, 'drbdsetup', 'net-options', 'r0', '1', '--tls=no');
  expect(refused.exitCode).toBe(10);
  expect(refused.stderr).toContain('disconnect first');
});

describe('the data path', () => {
  const MiB = 1024 * 1024;
  const SIZE = 12 * MiB;
  const diskOf = (index: number): Buffer => fs.readFileSync(cluster.host(index).disk).subarray(0, SIZE);

  /** Fills the device with random bytes from alpha, by `clients` writers at once. */
  async function fill(piece: number, clients: number): Promise<Buffer> {
    const data = randomBytes(SIZE);
    const writer = async (first: number): Promise<void> => {
      const client = await NbdClient.open(deviceSocket(cluster.host(0), 0));
      for (let at = first * piece; at < SIZE; at += clients * piece)
        await client.write(at, data.subarray(at, at + piece));
      await client.flush();
      await client.close();
    };
    await Promise.all(Array.from({ length: clients }, (_, index) => writer(index)));
    return data;
  }
  beforeAll(() => hasOpenssl && cluster.run(0, 'drbdadm', 'primary', 'r0'));
  afterAll(() => hasOpenssl && cluster.run(0, 'drbdadm', 'secondary', 'r0'));

  withOpenssl.each([
    [1024, 1],
    [1024, 12],
    [128, 16],
    [12, 8],
  ])('writes of %d KiB, %d at a time, reach the peer', async (kib, clients) => {
    const data = await fill(kib * 1024, clients);
    expect(diskOf(1).equals(data)).toBe(true);
    expect(await isConnected()).toBe(true);
  });

  withOpenssl('a resync carries what the peer missed', async () => {
    await cluster.run(1, 'drbdadm', 'disconnect', 'r0');
    const data = await fill(MiB, 1);
    await cluster.run(1, 'drbdadm', 'peer-device-options', '--c-plan-ahead=0', '--resync-rate=1G', 'r0');
    await cluster.run(1, 'drbdadm', 'connect', 'r0');
    await cluster.untilDisks(1, 'UpToDate/UpToDate');
    expect(diskOf(1).equals(data)).toBe(true);
  });

  withOpenssl('a diskless Primary writes to its peer and reads from it', async () => {
    await cluster.run(0, 'drbdadm', 'detach', 'r0');
    const data = await fill(MiB, 4);
    const client = await NbdClient.open(deviceSocket(cluster.host(0), 0));
    for (let at = 0; at < SIZE; at += MiB)
      expect((await client.read(at, MiB)).equals(data.subarray(at, at + MiB))).toBe(true);
    await client.close();
    await cluster.run(0, 'drbdadm', 'attach', 'r0');
    await cluster.untilDisks(0, 'UpToDate/UpToDate');
    expect(diskOf(0).equals(data)).toBe(true);
  });
});

/** Beta's keyring, with a list that revokes the certificate which alpha shows. */
function revokingAlpha(): readonly string[] {
  const [ours, keyring] = [path.join(folder, 'ours'), path.join(folder, 'revoking.pem')];
  const authority = fs.readFileSync(path.join(ours, 'ca-cert.pem'), 'latin1');
  fs.writeFileSync(keyring, authority + revocationList(ours, 'both'));
  return [`--tls-keyring=${keyring}`];
}

withOpenssl.each([
  ['a revoked certificate', revokingAlpha, /certificate is refused: certificate revoked/],
  [
    'a certificate of another authority',
    () => flags('theirs', 'both'),
    /certificate is refused: (self-signed|unable to|certificate signature)/,
  ],
  [
    'a certificate for another host',
    () => flags('ours', 'other'),
    /certificate is refused: hostname mismatch/,
  ],
  ['no TLS', () => ['--tls=no'], /TLS handshake failed|sock was/],
])('a peer with %s does not get in', async (_, options, said) => {
  await reconnectWith(...options());
  await until('it is refused', () => said.test(cluster.logs(15)));
  expect(await isConnected()).toBe(false);
  const explained = [0, 1].map((index) => cluster.run(index, 'drbdadm', 'why', 'r0'));
  expect((await Promise.all(explained)).join('').replaceAll(/\s+/g, ' ')).toMatch(
    /the hosts do not agree on encryption|closed the connection during the handshake/,
  );
  await reconnectWith('--tls=yes', ...flags('ours', 'both'));
  await until('the right one is let in', isConnected);
  await cluster.untilDisks(0, 'UpToDate/UpToDate');
});

withOpenssl('a certificate that is put right on disk ends the refusal, without a command', async () => {
  const [cert, key] = ['cert', 'key'].map((kind) => path.join(folder, 'ours', `renewed-${kind}.pem`)) as [
    string,
    string,
  ];
  const install = (name: string): void => {
    fs.copyFileSync(path.join(folder, 'ours', `${name}-cert.pem`), cert);
    fs.copyFileSync(path.join(folder, 'ours', `${name}-key.pem`), key);
  };
  install('other');
  const logged = cluster.log(0).length;
  await reconnectWith(...flags('ours', 'renewed'));
  await until('it is refused', () => cluster.log(0).slice(logged).includes('hostname mismatch'));
  install('both');
  await until('it is let in', isConnected);
  await cluster.untilDisks(0, 'UpToDate/UpToDate');

  fs.rmSync(key);
  expect((await cluster.ask(1, 'drbdd', '--reload')).stderr).toContain('could not connect to alpha again');
  install('both');
});

withOpenssl('keys that cannot be used are refused before anything is connected', async () => {
  await cluster.run(1, 'drbdadm', 'disconnect', 'r0');
  const set = async (option: string): Promise<string> =>
    (await cluster.ask(1, 'drbdsetup', 'net-options', 'r0', '0', option)).stderr;
  expect(await set('--tls-privkey=/nowhere')).toContain('cannot read /nowhere: No such file or directory');
  expect(await set('--tls-keyring=drbd')).toContain(
    'tls-keyring is not the absolute path of a PEM file: "drbd"',
  );
});
