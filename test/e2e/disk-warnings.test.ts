/** What real daemons say of a disk that hangs, runs out of space or cannot grow, and the alerts that fire for it. */
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { changeDisks } from '../../src/lab/disk-failures';
import { type LabHost } from '../../src/lab/lab-host';
import { lookAgain } from '../../src/lab/tell-daemon';
import { withPrograms } from '../programs';
import { until } from '../until';
import { complaintOfPromtool, exportedBy } from './alerts';
import { Cluster } from './cluster';

const MiB = 1024 * 1024;
const withPromtool = withPrograms('promtool');

let cluster: Cluster;
const file = (name: string): string => path.join(cluster.host(0).directory, name);
const drbdadm = (...words: readonly string[]): Promise<string> =>
  cluster.run(0, 'env', 'UDRBD_METRICS=socket', 'drbdadm', ...words);

async function oneHost(disks: (host: LabHost) => string): Promise<void> {
  const on = (host: LabHost): string =>
    `on ${host.name} { node-id 0; address ${host.address}:${host.port}; ${disks(host)} }`;
  cluster = await Cluster.create(1, (hosts) => `resource r0 { device minor 0; ${hosts.map(on).join()} }`);
}
async function makePrimary(): Promise<void> {
  await drbdadm('create-md', '--force', '--max-peers=1', 'r0');
  await drbdadm('up', 'r0');
  await drbdadm('primary', '--force', 'r0');
}
function resize(name: string, bytes: number): void {
  fs.appendFileSync(file(name), '');
  fs.truncateSync(file(name), bytes);
}
async function metricsWith(problem: string): Promise<string> {
  let metrics = '';
  const wanted = new RegExp(`^udrbd_resource_problem.*problem="${problem}".* 1$`, 'm');
  await until(problem, async () => wanted.test((metrics = await exportedBy(cluster.host(0)))));
  return metrics;
}
afterEach(() => cluster.destroy());

withPromtool('a write that hangs fires DrbdIoHangs', async () => {
  await oneHost(({ disk }) => `disk "${disk}"; meta-disk internal;`);
  await makePrimary();
  const cases = [{ metrics: await exportedBy(cluster.host(0)), resource: 'r0', alerts: [] as string[] }];
  changeDisks(cluster.host(0), 'slow', undefined, 300_000);
  await lookAgain([cluster.host(0)]);
  const client = await cluster.open(0);
  const written = client.write(0, Buffer.alloc(4096, 1)).catch(() => undefined);
  cases.push({ metrics: await metricsWith('disk-hangs'), resource: 'r0', alerts: ['DrbdIoHangs'] });
  await cluster.kill(0);
  await written;
  expect(complaintOfPromtool(cluster.lab.directory, cases)).toBe('');
});

(process.getuid?.() === 0 ? withPromtool : test.skip)(
  'a file system that fills up fires DrbdSpaceRunsOut, and DrbdSpaceLow near its end',
  async () => {
    await oneHost(({ directory }) => `disk "${directory}/small/disk"; meta-disk internal;`);
    fs.mkdirSync(file('small'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8M', 'small', file('small')]);
    try {
      resize('small/disk', 32 * MiB);
      await makePrimary();
      const roomy = await exportedBy(cluster.host(0));
      fs.writeFileSync(file('small/other'), Buffer.alloc(7.5 * MiB));
      const cases = [
        { metrics: roomy, alerts: [] },
        { metrics: roomy, alerts: [], freeBytesPerMinute: -1024 },
        { metrics: roomy, alerts: ['DrbdSpaceRunsOut'], freeBytesPerMinute: -32768 },
        { metrics: await metricsWith('low-space'), alerts: ['DrbdSpaceLow'] },
      ].map((one) => ({ ...one, resource: 'r0' }));
      expect(complaintOfPromtool(cluster.lab.directory, cases)).toBe('');
    } finally {
      spawnSync('umount', ['-l', file('small')]);
    }
  },
);

test('a resize that stops at a small meta-disk says so, until that has grown too', async () => {
  await oneHost(({ directory }) => `disk "${directory}/data"; meta-disk "${directory}/meta";`);
  resize('data', 16 * MiB);
  resize('meta', 72 * 1024);
  await makePrimary();
  resize('data', 4096 * MiB);
  const said = async (...words: readonly string[]): Promise<string> => {
    const { exitCode, stdout, stderr } = await cluster.ask(0, 'drbdadm', 'resize', ...words, 'r0');
    return `${exitCode}: ${stdout}${stderr}`;
  };
  const limit = `The meta-disk ${file('meta')} limits the size to`;
  expect(await said()).toMatch(new RegExp(`^0: [^]*${limit}`));
  expect(await said('--size=2G')).toMatch(new RegExp(`^[1-9]\\d*: [^]*${limit}`));
  expect(await drbdadm('why', 'r0')).toContain('meta-disk');
  resize('meta', MiB);
  expect(await said()).not.toContain('meta-disk');
  expect(await cluster.run(0, 'drbdsetup', 'status', '-vs')).toContain(`size:${4096 * 1024} `);
  expect(await drbdadm('why', 'r0')).toContain('all is as it should be');
});
