/** What a Secondary needs although the command was given elsewhere, or by a fence-peer handler. */
import fs from 'node:fs';
import { Cluster } from './cluster';

const MiB = 1024 * 1024;
let cluster: Cluster;
beforeAll(async () => (cluster = await Cluster.ready(2)));
afterAll(() => cluster.destroy());

test('its meta-data are found when its disk grows again after a resize from the peer', async () => {
  for (const index of [0, 1]) fs.truncateSync(cluster.host(index).disk, 40 * MiB);
  await cluster.run(0, 'drbdadm', 'resize', '--assume-clean', 'r0');
  await cluster.run(1, 'drbdadm', 'down', 'r0');
  fs.truncateSync(cluster.host(1).disk, 48 * MiB);
  await cluster.run(1, 'drbdadm', 'up', 'r0');
  await cluster.untilDisks(1, 'UpToDate/UpToDate');
});

test('drbdadm outdate works while it is up', async () => {
  await cluster.run(1, 'drbdadm', 'disconnect', 'r0');
  await cluster.run(1, 'drbdadm', 'outdate', 'r0');
  expect((await cluster.ask(1, 'drbdadm', 'dstate', 'r0')).stdout).toMatch(/^Outdated/);
});
