/** `drbdadm why` in each state that it explains: played on real hosts, and mended by the commands that it names. */
import fs from 'node:fs';
import path from 'node:path';
import { type LabHost } from '../../src/lab/lab-host';
import { complaintOfPromtool, exportedBy, hasPromtool } from './alerts';
import { Cluster } from './cluster';
import { untilWhySays } from './why-here';

const MiB = 1024 * 1024;
const resources = ['r0', 'r1', 'r2', 'r3'] as const;
type Resource = (typeof resources)[number];
const diskOf = (host: LabHost, resource: Resource): string => path.join(host.directory, `${resource}.disk`);

const options: Readonly<Record<Resource, string>> = {
  r0: 'disk { c-max-rate 250k; c-min-rate 250k; resync-rate 250k; }',
  r1: 'options { quorum all; on-no-quorum suspend-io; } net { verify-alg crc32c; }',
  r2: 'options { on-no-data-accessible suspend-io; } net { fencing resource-and-stonith; } handlers { fence-peer "exit 1"; }',
  r3: 'net { protocol C; }',
};

function configuration(hosts: readonly LabHost[]): string {
  const text = resources.map((name, minor) => {
    const on = hosts.map(
      (host, id) =>
        `on ${host.name} { node-id ${id}; address ${host.address}:${host.port + minor}; disk "${diskOf(host, name)}"; }`,
    );
    return `resource ${name} { device /dev/drbd${minor}; meta-disk internal; ${options[name]} ${on.join('\n')} }`;
  });
  return `global { usage-count no; }\n${text.join('\n')}\n`;
}

let cluster: Cluster;
const faults = (): string => path.join(cluster.lab.directory, 'faults');

beforeAll(async () => {
  cluster = await Cluster.create(2, configuration);
  for (const host of cluster.lab.hosts)
    for (const name of resources) {
      fs.writeFileSync(diskOf(host, name), '');
      // The first resync of r0 lasts until somebody has looked at it.
      fs.truncateSync(diskOf(host, name), name === 'r0' ? 32 * MiB : 8 * MiB);
    }
  for (const index of [0, 1]) {
    await cluster.run(index, 'drbdadm', 'create-md', '--force', '--max-peers=1', 'all');
    // Only the second host has disks that can be made to fail.
    const variable = index === 1 ? [`UDRBD_MODULE_PARAMETERS=${faults()}`] : [];
    await cluster.run(index, 'env', 'UDRBD_METRICS=socket', ...variable, 'drbdadm', 'up', 'r0', 'r1', 'r2');
  }
  for (const name of ['r0', 'r1', 'r2']) await cluster.run(0, 'drbdadm', 'wait-connect', name);
});
afterAll(() => cluster.destroy());

const drbdadm = (index: number, ...words: readonly string[]): Promise<string> =>
  cluster.run(index, 'drbdadm', ...words);

/** What it says without line breaks, so that the width of the text does not matter. */
async function why(index: number, resource: Resource): Promise<string> {
  return (await drbdadm(index, 'why', resource)).replaceAll(/\s+/g, ' ');
}
const untilWhy = (index: number, resource: Resource, wanted: RegExp): Promise<void> =>
  untilWhySays(cluster, index, resource, wanted);
/** What the hosts exported in some of these states, for the test of the alerts. */
const kept: Parameters<typeof complaintOfPromtool>[1][number][] = [];
async function keep(index: number, resource: Resource, ...alerts: readonly string[]): Promise<void> {
  kept.push({ metrics: await exportedBy(cluster.host(index)), resource, alerts });
}

const WELL = /all is as it should be/;

async function write(index: number, resource: Resource, fill: number, length = 64 * 1024): Promise<void> {
  const minor = resources.indexOf(resource);
  await cluster.write(index, 0, Buffer.alloc(length, fill), minor);
}

test('a new disk, a resource that is not up, one that nobody knows', async () => {
  expect(await why(0, 'r1')).toMatch(
    /new: no initial sync yet.*\$ drbdadm primary --force r1 overwrites the disks of all other hosts/,
  );
  expect(await why(0, 'r3')).toMatch(/\* not up.*\$ drbdadm up r3/);
  const unknown = await cluster.ask(0, 'drbdadm', 'why', 'r9');
  expect(unknown).toMatchObject({
    exitCode: 1,
    stderr: "'r9' is neither configured nor running on this host.\n",
  });
  for (const name of ['r1', 'r2']) await drbdadm(0, 'new-current-uuid', '--clear-bitmap', `${name}/0`);
  expect(await why(0, 'r1')).toMatch(WELL);
  expect(await drbdadm(0, 'why')).toMatch(/^r0 on alpha:.*\n2 of 4 resources are as they should be\.\n$/s);
});

test('a resync: under way, paused here, paused by the peer, cut off', async () => {
  await drbdadm(0, 'primary', '--force', 'r0');
  await untilWhy(1, 'r0', /resync from alpha.*running from alpha to beta: [\d.]+ % done, .* left/);
  await drbdadm(1, 'pause-sync', 'r0');
  expect(await why(1, 'r0')).toMatch(
    /resync paused from alpha.*'pause-sync' was run on this host.*\$ drbdadm resume-sync r0/,
  );
  await untilWhy(0, 'r0', /resync paused to beta.*was run on beta.*on beta: \$ drbdadm resume-sync r0/);
  await keep(0, 'r0', 'DrbdOutOfSync', 'DrbdResyncStalled');
  await drbdadm(1, 'disconnect', 'r0');
  expect(await why(1, 'r0')).toMatch(/data is Inconsistent.*\$ drbdadm connect r0:alpha/);
  await drbdadm(1, 'resume-sync', 'r0');
  for (const index of [0, 1])
    await drbdadm(
      index,
      'peer-device-options',
      '--c-max-rate=1G',
      '--c-min-rate=1G',
      '--resync-rate=1G',
      'r0',
    );
  await drbdadm(1, 'connect', 'r0:alpha');
  for (const index of [0, 1]) await untilWhy(index, 'r0', WELL);
  await drbdadm(0, 'secondary', 'r0');
});

test('disconnected on purpose; what the peer sees; an outdated disk; a refused promotion', async () => {
  await drbdadm(0, 'primary', 'r0');
  const { exitCode } = await cluster.ask(1, 'drbdadm', 'primary', 'r0');
  expect(exitCode).toBe(11);
  expect(await why(1, 'r0')).toMatch(
    /could not become Primary: .*alpha is Primary.*on alpha: \$ drbdadm secondary r0/,
  );
  await drbdadm(0, 'disconnect', 'r0');
  await write(0, 'r0', 1);
  expect(await why(0, 'r0')).toMatch(
    /disconnected from beta, since .*'disconnect' was run on this host.*64 KiB here may differ from beta/,
  );
  await keep(0, 'r0', 'DrbdOutOfSync', 'DrbdPeerGone');
  const there = await why(1, 'r0');
  expect(there).toMatch(/data is outdated.*\$ drbdadm why --cluster r0/);
  expect(there).not.toMatch(/--force/);
  expect(there).toMatch(/waits for alpha.*alpha does not answer at 127\./);
  await drbdadm(0, 'connect', 'r0:beta');
  await untilWhy(0, 'r0', WELL);
  await drbdadm(0, 'secondary', 'r0');
});

test('split brain: who has what, and whose changes are lost', async () => {
  for (const index of [0, 1]) await drbdadm(index, 'disconnect', 'r0');
  for (const index of [0, 1]) {
    await drbdadm(index, 'primary', '--force', 'r0');
    await write(index, 'r0', 2 + index, (index + 1) * 64 * 1024);
    await drbdadm(index, 'secondary', 'r0');
  }
  for (const index of [0, 1]) await drbdadm(index, 'connect', 'r0');
  await untilWhy(0, 'r0', /split brain with beta, since/);
  await untilWhy(1, 'r0', /split brain with alpha, since/);
  expect(await why(0, 'r0')).toMatch(
    /64 KiB were changed here and not on beta\. .*Run 'drbdadm why r0' on beta/,
  );
  await keep(0, 'r0', 'DrbdOutOfSync', 'DrbdPeerGone', 'DrbdSplitBrain');
  const there = await why(1, 'r0');
  expect(there).toMatch(/128 KiB were changed here/);
  const lost =
    /on beta, if its changes are to be LOST: \$ (.*? --discard-my-data r0:alpha) once nothing/.exec(
      there,
    )?.[1];
  expect(there).toMatch(
    /on beta: udrbd backup --as-is r0 r0-beta.backup on beta, if its changes are to be LOST/,
  );
  await cluster.run(1, 'sh', '-c', lost ?? 'false');
  await drbdadm(0, 'connect', 'r0');
  for (const index of [0, 1]) await untilWhy(index, 'r0', WELL);
});

test('settings that are not the same on both hosts', async () => {
  await drbdadm(0, 'disconnect', 'r0');
  await cluster.run(0, 'drbdsetup', 'net-options', 'r0', '1', '--protocol=A');
  await drbdadm(0, 'connect', 'r0');
  await untilWhy(0, 'r0', /beta refused, since .*the option protocol is not the same on both hosts/);
  for (const index of [0, 1]) await drbdadm(index, 'adjust', 'r0');
  await untilWhy(0, 'r0', WELL);
});

test('data that have nothing in common', async () => {
  await drbdadm(0, 'up', 'r3');
  await drbdadm(0, 'primary', '--force', 'r3');
  await drbdadm(0, 'down', 'r3');
  await drbdadm(1, 'up', 'r3');
  await drbdadm(1, 'primary', '--force', 'r3');
  await drbdadm(1, 'secondary', 'r3');
  await drbdadm(0, 'up', 'r3');
  await untilWhy(
    0,
    'r3',
    /unrelated data on beta, since .*to be LOST: \$ drbdadm down r3 && drbdadm create-md --force r3/,
  );
  await drbdadm(1, 'down', 'r3');
  await drbdadm(1, 'create-md', '--force', 'r3');
  await drbdadm(1, 'up', 'r3');
  await drbdadm(0, 'adjust', 'r3');
  await untilWhy(1, 'r3', WELL);
});

test('a device that a user has suspended', async () => {
  await drbdadm(0, 'suspend-io', 'r1');
  expect(await why(0, 'r1')).toMatch(/I\/O suspended: by a user, since .*\$ drbdadm resume-io r1/);
  await drbdadm(0, 'resume-io', 'r1');
  expect(await why(0, 'r1')).toMatch(WELL);
});

test('differences that verify has found', async () => {
  const disk = fs.openSync(diskOf(cluster.host(1), 'r1'), 'r+');
  fs.writeSync(disk, Buffer.alloc(4096, 7), 0, 4096, MiB);
  fs.closeSync(disk);
  await drbdadm(0, 'verify', 'r1');
  await untilWhy(0, 'r1', /differs from beta.*4 KiB are out of sync with beta/);
  expect(await why(0, 'r1')).toContain('$ drbdadm invalidate --reset-bitmap=no r1:alpha/0');
  await drbdadm(1, 'invalidate', '--reset-bitmap=no', 'r1:alpha/0');
  await untilWhy(0, 'r1', WELL);
});

test('a disk that was detached, one that failed, and how the peer sees it', async () => {
  await drbdadm(1, 'detach', 'r1');
  expect(await why(1, 'r1')).toMatch(/no disk, since .*'detach' was run on this host.*\$ drbdadm attach r1/);
  expect(await why(0, 'r1')).toMatch(/beta has no disk.*on beta: \$ drbdadm why r1/);
  await drbdadm(1, 'attach', 'r1');
  await untilWhy(1, 'r1', WELL);
  fs.writeFileSync(path.join(faults(), 'enable_faults'), '16');
  fs.writeFileSync(path.join(faults(), 'fault_devs'), '2');
  fs.writeFileSync(path.join(faults(), 'fault_rate'), '100');
  await write(0, 'r1', 3);
  await untilWhy(
    1,
    'r1',
    /disk failed, since .*I\/O error.*\$ drbdadm attach r1 if the disk is good.*drbdadm create-md r1 && drbdadm attach r1 once the disk is replaced/,
  );
  fs.writeFileSync(path.join(faults(), 'fault_rate'), '0');
  await keep(1, 'r1', 'DrbdDiskFailed');
  await keep(1, 'r2');
});

async function restart(index: number): Promise<void> {
  await drbdadm(index, 'up', 'r1', 'r2');
}

test('a host is lost: too few are left, or its fencing failed', async () => {
  for (const name of ['r1', 'r2']) await drbdadm(0, 'primary', name);
  await cluster.kill(1);
  await untilWhy(0, 'r1', /I\/O suspended: no quorum, since .*: beta missing.*on beta: \$ drbdadm adjust r1/);
  await untilWhy(0, 'r2', /I\/O suspended: fencing, since .*fence-peer.*\$ drbdadm why --cluster r2/);
  await keep(0, 'r1', 'DrbdOutOfSync', 'DrbdPeerGone', 'DrbdQuorumLost');
  await restart(1);
  for (const name of ['r1', 'r2'] as const) await untilWhy(0, name, WELL);
});

test('no good disk is within reach', async () => {
  await drbdadm(0, 'detach', 'r2');
  await cluster.kill(1);
  await untilWhy(0, 'r2', /I\/O suspended: no data, since .*\$ drbdadm attach r2/);
  await restart(1);
  await drbdadm(0, 'attach', 'r2');
  await untilWhy(0, 'r2', WELL);
});

(hasPromtool ? test : test.skip)(
  'each alert fires for what the hosts exported meanwhile, and only then',
  () => {
    expect(complaintOfPromtool(cluster.lab.directory, kept)).toBe('');
    expect(new Set(kept.flatMap(({ alerts }) => alerts)).size).toBe(6);
  },
);
