/** `tls yes` between two daemons: encrypted where both show a certificate that names them, not connected where not. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { makeReady } from '../../src/lab/ready-cluster';
import { Cluster } from '../e2e/cluster';
import { until } from '../until';
import { hasOpenssl, makeCertificates, type Wanted } from './certificates';
import { reportMissing } from '../programs';

if (!hasOpenssl) reportMissing('openssl');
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

withOpenssl.each([
  ['a certificate of another authority', () => flags('theirs', 'both'), /TLS handshake failed/],
  ['a certificate for another host', () => flags('ours', 'other'), /does not match certificate's altnames/],
  ['no TLS', () => ['--tls=no'], /TLS handshake failed|sock was/],
])('a peer with %s does not get in', async (_, options, said) => {
  await reconnectWith(...options());
  await until('it is refused', () => said.test(cluster.logs(15)));
  expect(await isConnected()).toBe(false);
  const explained = [0, 1].map((index) => cluster.run(index, 'drbdadm', 'why', 'r0'));
  expect((await Promise.all(explained)).join('').replaceAll(/\s+/g, ' ')).toMatch(
    /the hosts do not agree on encryption|ended the connection before both had agreed/,
  );
  await reconnectWith('--tls=yes', ...flags('ours', 'both'));
  await until('the right one is let in', isConnected);
  await cluster.untilDisks(0, 'UpToDate/UpToDate');
});

withOpenssl('keys that cannot be used are refused before anything is connected', async () => {
  await cluster.run(1, 'drbdadm', 'disconnect', 'r0');
  const set = async (option: string): Promise<string> =>
    (await cluster.ask(1, 'drbdsetup', 'net-options', 'r0', '0', option)).stderr;
  expect(await set('--tls-privkey=/nowhere')).toContain('cannot read /nowhere: No such file or directory');
  expect(await set('--tls-keyring=drbd')).toContain('tls-keyring is not the full name of a PEM file: "drbd"');
});
