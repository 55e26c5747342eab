/** Options act on what runs when `adjust` changes them: asked of the kernel's sockets and of the engine's counters. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { makeReady } from '../../src/lab/ready-cluster';
import { withPrograms } from '../programs';
import { Cluster } from './cluster';

const MiB = 1024 * 1024;
let cluster: Cluster;
beforeAll(async () => {
  const common =
    'common { disk { al-extents 67; } net { sndbuf-size 200k; rcvbuf-size 300k; tcp-cork no; } }';
  cluster = await Cluster.create(2, (hosts) => `${common}\n${labConfiguration(hosts)}`);
  for (const { disk } of cluster.lab.hosts) fs.truncateSync(disk, 320 * MiB);
  await makeReady(cluster.lab);
  await cluster.run(0, 'drbdadm', 'primary', 'r0');
});
afterAll(() => cluster.destroy());

async function adjust(from: string, to: string): Promise<void> {
  cluster.editConfig(from, to);
  await cluster.run(0, 'drbdadm', 'adjust', 'r0');
}

/** Receive and send buffer of each of alpha's TCP connections. */
function buffers(): string[] {
  const lines = execFileSync('ss', ['-tnmpOH', 'state', 'established'], { encoding: 'utf8' }).split('\n');
  return lines
    .filter((line) => line.includes(`pid=${cluster.daemon(0)},`))
    .map((line) => [/,rb(\d+)/, /,tb(\d+)/].map((size) => Number(size.exec(line)?.[1]) / 1024).join(' '));
}

withPrograms('ss')('sndbuf-size and rcvbuf-size are the sizes of both streams', async () => {
  expect(buffers()).toEqual(['300 200', '300 200']);
  await adjust('sndbuf-size 200k; rcvbuf-size 300k', 'sndbuf-size 128k; rcvbuf-size 400k');
  expect(buffers()).toEqual(['400 128', '400 128']);
});

test('with more al-extents, writes to 70 extents no longer write the activity log', async () => {
  const logWrites = async (): Promise<number> =>
    Number(/al-writes:(\d+)/.exec(await cluster.run(0, 'drbdsetup', 'status', '-v', '-s', 'r0'))?.[1]);
  async function logWritesOfRound(): Promise<number> {
    const before = await logWrites();
    const client = await cluster.open(0);
    for (let extent = 0; extent < 70; extent++) await client.write(extent * 4 * MiB, Buffer.alloc(4096, 1));
    await client.close();
    return (await logWrites()) - before;
  }
  expect(await logWritesOfRound()).toBe(70);
  await adjust('al-extents 67', 'al-extents 100');
  expect(await logWritesOfRound()).toBe(3);
  expect(await logWritesOfRound()).toBe(0);
});
