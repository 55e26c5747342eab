/** Resources that are brought up inside a network namespace, by daemons outside of it. Needs root and iproute2. */
import { execFileSync, spawnSync } from 'node:child_process';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { until } from '../until';
import { Cluster } from './cluster';
import { copiesMounts } from '../mount-turns';
import { areInstalled } from '../programs';

copiesMounts();

const NAME = `udrbd-test-${process.pid}`;
const INSIDE = ['nsenter', `--net=/run/netns/${NAME}`];
const ip = (...words: readonly string[]): unknown => execFileSync('ip', words);
const isPossible =
  areInstalled('ip') && spawnSync('unshare', ['--net', '--mount', 'ip', 'link']).status === 0;
if (!isPossible) process.stderr.write('SKIPPED: no test of network namespaces: not root, or no ip\n');

async function connectAndDelete(cluster: Cluster): Promise<void> {
  ip('netns', 'add', NAME);
  ip('-n', NAME, 'link', 'set', 'lo', 'up');
  for (const index of [0, 1]) {
    ip('-n', NAME, 'address', 'add', `198.51.100.${index + 1}/32`, 'dev', 'lo');
    // Without any interface: a path that ends up with the daemon reaches nobody.
    await cluster.run(index, 'unshare', '--net', 'drbdd', '-d');
    await cluster.run(index, 'drbdadm', 'create-md', '--force', 'r0');
    await cluster.run(index, ...INSIDE, 'drbdadm', 'up', 'r0');
  }
  await cluster.untilDisks(0, 'Inconsistent/Inconsistent');
  await cluster.run(0, 'drbdadm', 'primary', '--force', 'r0');
  await cluster.untilDisks(0, 'UpToDate/UpToDate');
  await cluster.run(0, 'drbdd', '--reload');
  await cluster.untilDisks(0, 'UpToDate/UpToDate');
  await cluster.crash(1);
  await cluster.untilDisks(1, 'UpToDate/UpToDate');

  const outside = await cluster.ask(
    0,
    'drbdsetup',
    'new-path',
    'r0',
    '1',
    '198.51.100.8:7000',
    '198.51.100.9:7000',
  );
  expect(outside.stderr).toContain('different network namespace');

  ip('netns', 'delete', NAME);
  const state = (): Promise<string> => cluster.run(0, 'drbdsetup', 'events2', '--now');
  await until('no path is left', async () => !(await state()).includes('exists path'));
  expect(await state()).toContain('connection:StandAlone');
}

(isPossible ? test : test.skip)('paths live in the namespace of who made them, and end with it', async () => {
  let last = 0;
  const cluster = await Cluster.create(2, (hosts) =>
    labConfiguration(hosts).replace(/127(\.\d+){3}/g, () => `198.51.100.${++last}`),
  );
  try {
    await connectAndDelete(cluster);
  } finally {
    spawnSync('ip', ['netns', 'delete', NAME]);
    await cluster.destroy();
  }
});
