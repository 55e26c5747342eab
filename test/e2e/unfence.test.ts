/** Who lifts a fence when a resync ends: its source, as with the kernel module. */
import fs from 'node:fs';
import path from 'node:path';
import { until } from '../until';
import { Cluster } from './cluster';

let cluster: Cluster;
let calls = '';
beforeAll(async () => {
  cluster = await Cluster.ready(2);
  calls = path.join(cluster.lab.directory, 'calls');
  const note = (name: string): string => `${name} "echo ${name} $__DRBD_NODE__ >> ${calls}";`;
  const handlers = `handlers { fence-peer "exit 4"; ${note('unfence-peer')} ${note('after-resync-target')} }`;
  cluster.editConfig('protocol C;', 'protocol C; fencing resource-only;');
  cluster.editConfig('net {', `${handlers} net {`);
  for (const host of [0, 1]) await cluster.run(host, 'drbdadm', 'adjust', 'r0');
});
afterAll(() => cluster.destroy());
beforeEach(() => fs.writeFileSync(calls, ''));

test.each([
  ['beta', 1, 'unfence-peer alpha'],
  ['alpha', 0, 'unfence-peer beta'],
])('%s is synced', async (target, host, lifted) => {
  await cluster.run(host, 'drbdadm', 'invalidate', 'r0');
  const wanted = [`after-resync-target ${target}`, lifted].sort();
  const heard = (): readonly string[] => fs.readFileSync(calls, 'utf8').trim().split('\n').sort();
  await until(lifted, () => heard().length >= wanted.length);
  await cluster.untilDisks(host, 'UpToDate/UpToDate');
  expect(heard()).toEqual(wanted);
});

test('without fencing nobody does', async () => {
  cluster.editConfig('fencing resource-only;', 'fencing dont-care;');
  for (const host of [0, 1]) await cluster.run(host, 'drbdadm', 'adjust', 'r0');
  await cluster.run(1, 'drbdadm', 'invalidate', 'r0');
  await until('the end', () => fs.readFileSync(calls, 'utf8').includes('after-resync-target'));
  await cluster.untilDisks(1, 'UpToDate/UpToDate');
  expect(fs.readFileSync(calls, 'utf8')).toBe('after-resync-target beta\n');
});
