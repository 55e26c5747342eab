/** Two daemons with a shared-secret and nothing else: they encrypt, and do not go back to clear text by themselves. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { Cluster } from '../e2e/cluster';
import { untilMatches } from '../e2e/lab-driver';
import { untilWhySays } from '../e2e/why-here';

const MiB = 1024 * 1024;
const SECRET = 'what-only-the-two-know';
let cluster: Cluster;
beforeAll(async () => {
  const net = `net { shared-secret "${SECRET}"; connect-int 1; ping-timeout 50; socket-check-timeout 1; }`;
  cluster = await Cluster.ready(2, (hosts) => `common { ${net} }\n${labConfiguration(hosts)}`);
});
afterAll(() => cluster.destroy());

const status = (host: number): Promise<string> => cluster.run(host, 'drbdsetup', 'status', '--verbose', 'r0');
const untilConnected = async (tls: 'yes' | 'no'): Promise<void> => {
  for (const host of [0, 1])
    await untilMatches(new RegExp(`connection:Connected\\s+role:\\w+\\s+tls:${tls}`), () => status(host));
};
const why = async (host: number): Promise<string> =>
  (await cluster.ask(host, 'drbdadm', 'why', 'r0')).stdout.replaceAll(/\s+/g, ' ');
const record = path.join('lib', 'votes', 'encrypted', 'r0.1');
const hasRecord = (): boolean => fs.existsSync(path.join(cluster.host(0).runDirectory, record));

async function reconnectBetaWith(secret: string): Promise<void> {
  await cluster.run(1, 'drbdadm', 'disconnect', 'r0');
  await cluster.run(1, 'drbdsetup', 'net-options', 'r0', '0', `--shared-secret=${secret}`);
  await cluster.run(1, 'drbdsetup', 'connect', 'r0', '0');
}
async function reload(host: number, ...settings: string[]): Promise<void> {
  await cluster.untilDisks(host, 'UpToDate/UpToDate');
  await cluster.run(host, 'env', ...settings, 'drbdd', '--reload', '--apply-settings');
}

test('writes of every size arrive, also after a reload and a crash', async () => {
  await untilConnected('yes');
  await cluster.run(0, 'drbdadm', 'primary', 'r0');
  const faults = [() => undefined, () => reload(0), () => cluster.crash(1)];
  for (const [index, piece] of [MiB, 4096, 20 * 1024].entries()) {
    await faults[index]?.();
    const data = randomBytes(5 * MiB);
    const writer = (first: number): Promise<void> =>
      cluster.withDevice(0, async (device) => {
        for (let at = first * piece; at < data.length; at += 4 * piece)
          await device.write(at, data.subarray(at, at + piece));
        await device.flush();
      });
    await untilConnected('yes');
    await Promise.all([0, 1, 2, 3].map(writer));
    await cluster.untilDisks(0, 'UpToDate/UpToDate');
    expect(fs.readFileSync(cluster.host(1).disk).subarray(0, data.length).equals(data)).toBe(true);
  }
  await cluster.run(0, 'drbdadm', 'secondary', 'r0');
});

test('another secret is named as the cause on both nodes', async () => {
  await reconnectBetaWith('another-one');
  for (const host of [0, 1]) await untilWhySays(cluster, host, 'r0', /shared-secret is not the same/);
  await cluster.run(1, 'drbdadm', 'adjust', 'r0');
  await untilConnected('yes');
});

test.each([
  ['--shared-secret=another-one', 'another shared-secret'],
  ['--after-sb-0pri=discard-zero-changes', 'another after-sb-0pri'],
])('a reload of either node is refused while only one has %s', async (option, reason) => {
  await cluster.run(1, 'drbdsetup', 'net-options', 'r0', '0', option);
  for (const host of [1, 0]) expect((await cluster.ask(host, 'drbdd', '--reload')).stderr).toContain(reason);
  await cluster.run(0, 'drbdsetup', 'net-options', 'r0', '1', option);
  await reload(1);
  await untilConnected('yes');
  for (const host of [0, 1]) await cluster.run(host, 'drbdadm', 'adjust', 'r0');
});

test('clear text is refused, also by a new daemon, until it is allowed', async () => {
  await cluster.crash(0);
  await untilConnected('yes');
  await reconnectBetaWith('');
  await untilWhySays(cluster, 0, 'r0', /udrbd allow-clear-text r0 1/);
  expect(await status(0)).not.toContain('connection:Connected');
  expect(await cluster.run(0, 'udrbd', 'allow-clear-text', 'r0', '1')).toContain('One peer may');
  await untilConnected('no');
  await reconnectBetaWith(SECRET);
  await untilConnected('yes');
  await untilMatches(/true/, async () => String(hasRecord()));
});

test('forget-peer clears the record', async () => {
  await cluster.run(0, 'drbdsetup', 'del-peer', 'r0', '1');
  expect(hasRecord()).toBe(true);
  await cluster.run(0, 'drbdsetup', 'forget-peer', 'r0', '1');
  expect(hasRecord()).toBe(false);
  for (const host of [0, 1]) await cluster.run(host, 'drbdadm', 'adjust', 'r0');
  await untilConnected('yes');
});

test('UDRBD_ENCRYPT=no takes effect when both nodes have it', async () => {
  await reload(0, 'UDRBD_ENCRYPT=no');
  await untilConnected('yes');
  await reload(1, 'UDRBD_ENCRYPT=no');
  await untilConnected('no');
  await reload(1);
  await untilConnected('yes');
});

test('`tls yes` without certificates encrypts with the secret, and is refused without one', async () => {
  const options = (host: number, ...words: string[]) =>
    cluster.ask(host, 'drbdsetup', 'net-options', 'r0', String(1 - host), ...words);
  for (const host of [0, 1]) await reload(host, 'UDRBD_ENCRYPT=no');
  await untilConnected('no');
  for (const host of [0, 1]) await cluster.run(host, 'drbdadm', 'disconnect', 'r0');
  expect((await options(0, '--tls=yes', '--shared-secret=')).stderr).toContain('tls needs a shared-secret');
  for (const host of [0, 1]) {
    expect((await options(host, '--tls=yes')).exitCode).toBe(0);
    await cluster.run(host, 'drbdsetup', 'connect', 'r0', String(1 - host));
  }
  await untilConnected('yes');
  await reload(0);
  await untilConnected('yes');
  expect(await why(1)).toMatch(/shared.secret: replication with alpha/i);
  await reconnectBetaWith('another-one');
  for (const host of [0, 1]) await untilWhySays(cluster, host, 'r0', /shared-secret is not the same/);
});
