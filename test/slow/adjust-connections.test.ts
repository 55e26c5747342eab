/** Changes for which `adjust` disconnects first, while a handler takes its time. */
import { Cluster } from '../e2e/cluster';

let cluster: Cluster;
beforeEach(async () => {
  cluster = await Cluster.ready(2);
});
afterEach(() => cluster.destroy());

const SLOW = 'handlers { disconnected "sleep 2.5"; }';

test.each([
  ['another port', /(address .*):(\d+)(;\s+volume 0 \{ disk .*\s+\}\s+connection-mesh)/, '$1:17799$3'],
  ['another option of the transport', 'protocol C;', 'protocol C; load-balance-paths yes;'],
])('%s: connected in the end', async (_what, from, to) => {
  cluster.editConfig('net {', `${SLOW} net {`);
  cluster.editConfig(from, to);
  for (const host of [0, 1]) await cluster.run(host, 'drbdadm', 'adjust', 'r0');
  for (const host of [0, 1]) await cluster.untilDisks(host, 'UpToDate/UpToDate');
});

test('connect behind a disconnect that is not over; the last request counts', async () => {
  cluster.editConfig('net {', `${SLOW} net {`);
  await cluster.run(0, 'drbdadm', 'disconnect', 'r0');
  await cluster.run(0, 'drbdadm', 'connect', 'r0');
  await cluster.untilDisks(0, 'UpToDate/UpToDate');
  await cluster.run(0, 'drbdadm', 'disconnect', 'r0');
  const connecting = cluster.ask(0, 'drbdadm', 'connect', 'r0');
  await cluster.run(0, 'drbdadm', 'disconnect', 'r0');
  expect((await connecting).exitCode).toBe(0);
});

test('adjust behind a disconnect that is not over connects again', async () => {
  cluster.editConfig('net {', 'handlers { disconnected "sleep 6"; } net {');
  await cluster.run(0, 'drbdadm', 'disconnect', 'r0');
  await cluster.run(0, 'drbdadm', 'adjust', 'r0');
  await cluster.untilDisks(0, 'UpToDate/UpToDate');
});

test('verify starts on either side when both know the algorithm', async () => {
  cluster.editConfig('protocol C;', 'protocol C; verify-alg crc32c;');
  for (const host of [0, 1]) await cluster.run(host, 'drbdadm', 'adjust', 'r0');
  await cluster.run(0, 'drbdadm', 'verify', 'r0');
});

test('another port for a peer that has died unnoticed: adjust waits for the ping that tells', async () => {
  cluster.editConfig(/ping-timeout \d+;|(?=protocol C;)/, 'ping-timeout 65;');
  for (const host of [0, 1]) await cluster.run(host, 'drbdadm', 'adjust', 'r0');
  process.kill(cluster.daemon(1), 'SIGSTOP');
  cluster.editConfig(/(address .*):(\d+)(;\s+volume 0 \{ disk .*\s+\}\s+connection-mesh)/, '$1:17798$3');
  const answer = await cluster.ask(0, 'drbdadm', 'adjust', 'r0');
  process.kill(cluster.daemon(1), 'SIGCONT');
  expect(answer).toMatchObject({ exitCode: 0, stderr: '' });
});
