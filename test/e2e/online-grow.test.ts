/** Backing disks become larger while everything runs (engine.md 9.9). */
import fs from 'node:fs';
import { Cluster } from './cluster';

const MiB = 1024 * 1024;
let cluster: Cluster;
beforeAll(async () => (cluster = await Cluster.ready(2)));
afterAll(() => cluster.destroy());

const exportedSize = (index: number): Promise<number> => cluster.withDevice(index, async ({ size }) => size);
async function write(offset: number, fill: number): Promise<void> {
  await cluster.write(0, offset, Buffer.alloc(MiB, fill));
}
async function expectFill(index: number, offset: number, fill: number): Promise<void> {
  const found = await cluster.read(index, offset, MiB);
  expect(found.equals(Buffer.alloc(MiB, fill))).toBe(true);
}

test('resize makes the device as large as the disks are now; the data stay', async () => {
  await cluster.run(0, 'drbdadm', 'primary', 'r0');
  const before = await exportedSize(0);
  await write(0, 1);
  await write(14 * MiB, 2);
  for (const index of [0, 1]) fs.truncateSync(cluster.host(index).disk, 40 * MiB);
  await cluster.run(0, 'drbdadm', 'resize', 'r0');
  const after = await exportedSize(0);
  expect(after - before).toBeGreaterThan(23 * MiB);
  await cluster.untilDisks(0, 'UpToDate/UpToDate');
  await expectFill(0, 0, 1);
  await expectFill(0, 14 * MiB, 2);
  await write(30 * MiB, 3);
  expect(cluster.logs()).toContain('Resync of new storage after online grow');
});

test('after a restart of both daemons the tools find the meta-data at the new end', async () => {
  const size = await exportedSize(0);
  for (const index of [0, 1]) await cluster.run(index, 'drbdadm', 'down', 'r0');
  for (const index of [0, 1]) {
    await cluster.run(index, 'drbdadm', 'apply-al', 'r0');
    const dump = await cluster.run(index, 'drbdadm', 'dump-md', 'r0');
    expect(dump).toContain(`la-size-sect ${size / 512};`);
    expect(dump).not.toContain('seems to have been resized');
  }
  for (const index of [0, 1]) await cluster.run(index, 'drbdadm', 'up', 'r0');
  await cluster.untilDisks(0, 'UpToDate/UpToDate');
  await cluster.run(1, 'drbdadm', 'primary', 'r0');
  expect(await exportedSize(1)).toBe(size);
  await expectFill(1, 14 * MiB, 2);
  await expectFill(1, 30 * MiB, 3);
});

test('up moves the meta-data of a disk that grew while its resource was down, and says so', async () => {
  await cluster.run(0, 'drbdadm', 'down', 'r0');
  fs.truncateSync(cluster.host(0).disk, 48 * MiB);
  expect(await cluster.run(0, 'drbdadm', 'up', 'r0')).toContain('Internal drbd meta data successfully moved');
  await cluster.untilDisks(0, 'UpToDate/UpToDate');
  await expectFill(1, 14 * MiB, 2);
});
