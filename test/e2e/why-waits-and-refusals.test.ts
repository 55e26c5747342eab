/** `drbdadm why` where hosts and disks are refused, where one resync waits for another, and where a host is alone in doubt. */
import fs from 'node:fs';
import path from 'node:path';
import { type LabHost } from '../../src/lab/lab-host';
import { until } from '../until';
import { Cluster } from './cluster';
import { untilWhySays } from './why-here';

const MiB = 1024 * 1024;
const slow = 'c-max-rate 250k; c-min-rate 250k; resync-rate 250k;';
const quick = ['--c-max-rate=1G', '--c-min-rate=1G', '--resync-rate=1G'] as const;
/** The third host has a disk of `three` alone. */
const options = {
  refused: 'net { protocol C; }',
  first: `options { quorum all; on-no-quorum io-error; } disk { ${slow} } net { verify-alg crc32c; }`,
  second: `disk { ${slow} resync-after "first/0"; }`,
  three: `disk { ${slow} }`,
  fenced: 'net { fencing resource-only; }',
} as const;
type Resource = keyof typeof options;
const resources = ['refused', 'first', 'second', 'three', 'fenced'] as const;
const minorOf = (resource: Resource): number => resources.indexOf(resource);
const diskOf = (host: LabHost, resource: Resource): string => path.join(host.directory, `${resource}.disk`);

function configuration(hosts: readonly LabHost[]): string {
  const text = resources.map((name) => {
    const members = hosts.slice(0, name === 'three' ? 3 : 2);
    const on = members.map(
      (host, id) =>
        `on ${host.name} { node-id ${id}; address ${host.address}:${host.port + minorOf(name)}; disk "${diskOf(host, name)}"; }`,
    );
    const mesh = `connection-mesh { hosts ${members.map((host) => host.name).join(' ')}; }`;
    return `resource ${name} { device /dev/drbd${minorOf(name)}; meta-disk internal; ${options[name]} ${on.join('\n')} ${mesh} }`;
  });
  return `global { usage-count no; }\n${text.join('\n')}\n`;
}

let cluster: Cluster;
const drbdadm = (index: number, ...words: readonly string[]): Promise<string> =>
  cluster.run(index, 'drbdadm', ...words);

beforeAll(async () => {
  cluster = await Cluster.create(3, configuration);
  await Promise.all(
    cluster.lab.hosts.map(async (host, index) => {
      for (const name of resources.slice(index === 2 ? 3 : 0, index === 2 ? 4 : undefined)) {
        fs.writeFileSync(diskOf(host, name), '');
        fs.truncateSync(diskOf(host, name), 8 * MiB);
      }
      await drbdadm(index, 'create-md', '--force', '--max-peers=2', 'all');
      await drbdadm(index, 'up', 'all');
    }),
  );
  await drbdadm(1, 'wait-connect', 'three');
  for (const name of resources) {
    await drbdadm(0, 'wait-connect', name);
    await drbdadm(0, 'new-current-uuid', '--clear-bitmap', `${name}/0`);
  }
});
afterAll(() => cluster.destroy());

/** What it says without line breaks, so that the width of the text does not matter. */
const why = async (index: number, resource: Resource): Promise<string> =>
  (await drbdadm(index, 'why', resource)).replaceAll(/\s+/g, ' ');
const untilWhy = (index: number, resource: Resource, wanted: RegExp): Promise<void> =>
  untilWhySays(cluster, index, resource, wanted);
const WELL = /all is as it should be/;

/** Both connect with other settings; what is configured is back after `check`. */
async function meetWith(settings: readonly (readonly string[])[], check: () => Promise<void>): Promise<void> {
  await drbdadm(0, 'disconnect', 'refused');
  for (const [index, flags] of settings.entries())
    await cluster.run(index, 'drbdsetup', 'net-options', 'refused', String(1 - index), ...flags);
  await drbdadm(0, 'connect', 'refused');
  await check();
  for (const index of [0, 1]) await drbdadm(index, 'adjust', 'refused');
  await untilWhy(0, 'refused', WELL);
}

test('another secret, or a secret on one host only', async () => {
  const secret = (text: string): readonly string[] => ['--cram-hmac-alg=sha256', `--shared-secret=${text}`];
  await meetWith([secret('one'), secret('two')], async () => {
    const text =
      /refused, since .*the shared-secret is not the same on both hosts.*on both hosts: First make shared-secret the same.*\$ drbdadm adjust/;
    for (const index of [0, 1]) await untilWhy(index, 'refused', text);
  });
  await meetWith([secret('one'), ['--cram-hmac-alg=']], async () => {
    // Who is quicker finds out.
    const texts = async (): Promise<string> => (await why(0, 'refused')) + (await why(1, 'refused'));
    await until('one says it', async () => /: only one of the hosts has cram-hmac-alg/.test(await texts()));
  });
});

test('a Primary whose peer has newer data', async () => {
  for (const index of [0, 1]) await drbdadm(index, 'disconnect', 'refused');
  await drbdadm(1, 'primary', '--force', 'refused');
  await cluster.write(1, 0, Buffer.alloc(4096, 1), minorOf('refused'));
  await drbdadm(1, 'secondary', 'refused');
  await drbdadm(0, 'primary', '--force', 'refused');
  for (const index of [0, 1]) await drbdadm(index, 'connect', 'refused');
  await untilWhy(
    0,
    'refused',
    /beta refused, since .*this host is Primary and would have to become sync target.*\$ drbdadm secondary refused && drbdadm connect refused:beta/,
  );
  await untilWhy(1, 'refused', /refused by alpha, since .*on alpha: \$ drbdadm why refused/);
  for (const command of ['secondary', 'connect']) await drbdadm(0, command, 'refused');
  await drbdadm(1, 'connect', 'refused');
  await untilWhy(0, 'refused', WELL);
});

test('a device that a peer reads, and old data beside no disk', async () => {
  const client = await cluster.open(1, minorOf('refused'));
  await client.read(0, 4096);
  expect((await cluster.ask(0, 'drbdadm', 'primary', 'refused')).exitCode).not.toBe(0);
  expect(await why(0, 'refused')).toMatch(
    /could not become Primary: .*beta.*on beta: \$ drbdadm why refused.*on alpha: \$ drbdadm primary refused/,
  );
  await client.close();
  await drbdadm(0, 'primary', 'refused');
  await drbdadm(1, 'disconnect', 'refused');
  for (const command of ['secondary', 'detach']) await drbdadm(0, command, 'refused');
  await drbdadm(1, 'connect', 'refused');
  await untilWhy(0, 'refused', /no disk, since .*beta has old data/);
  await drbdadm(0, 'attach', 'refused');
  await untilWhy(0, 'refused', WELL);
});

test('a node-id that is not the same on both hosts, or not on the disk; peers that nobody has connected', async () => {
  const other = path.join(cluster.lab.directory, 'other.conf');
  const text = fs.readFileSync(cluster.lab.configFile, 'utf8');
  const upWith = (former: string, present: string): ReturnType<Cluster['ask']> => {
    fs.writeFileSync(other, text.replace(`node-id ${former}`, `node-id ${present}`));
    return cluster.ask(0, 'drbdadm', '-c', other, 'up', 'refused');
  };
  await drbdadm(0, 'down', 'refused');
  expect(await upWith('1', '2')).toMatchObject({ exitCode: 0 });
  await untilWhy(
    0,
    'refused',
    /beta answers, but the connection is refused: the node-id of the peer differs/,
  );
  await untilWhy(1, 'refused', /alpha answers, but the connection is refused: the peer has another node-id/);
  await drbdadm(0, 'down', 'refused');
  expect((await upWith('0', '7')).exitCode).not.toBe(0);
  expect(await why(0, 'refused')).toMatch(
    /disk not attached.*could not be attached: ambiguous node id: meta-data: 0, config: 7.*\$ drbdadm attach refused once the cause is fixed/,
  );
  await drbdadm(0, 'down', 'refused');
  for (const step of ['new-resource', 'new-minor', 'new-peer', 'new-path', 'attach'])
    await drbdadm(0, step, 'refused');
  expect(await why(0, 'refused')).toMatch(
    /does not try to reach beta \(StandAlone\): 'connect' was not run.*\$ drbdadm connect refused:beta/,
  );
  await drbdadm(0, 'adjust', 'refused');
  await untilWhy(0, 'refused', WELL);
});

test('a verify; a resync after another one; a host that fetches from one peer after the other', async () => {
  await drbdadm(0, 'verify', 'first');
  await untilWhy(1, 'first', /verify with alpha Online verify is comparing the disks, [\d.]+ % done/);
  for (const action of ['disconnect', 'connect']) await drbdadm(0, action, 'first');
  await untilWhy(1, 'first', WELL);
  await drbdadm(1, 'invalidate', 'first');
  await drbdadm(1, 'invalidate', 'second');
  await untilWhy(
    1,
    'second',
    /resync paused from alpha.*is paused: the resync of minor 1 comes first \(resync-after\);/,
  );
  await untilWhy(0, 'second', /resync paused to beta.*is paused: the resync of minor 1 comes first/);
  await drbdadm(2, 'invalidate', 'three');
  await untilWhy(
    2,
    'three',
    /resync from (alpha|beta).*resync paused from (?!\1).*is paused: this host resyncs from \1 first;/,
  );
  await untilWhy(0, 'three', /resync/);
  for (const name of ['first', 'second', 'three'] as const) {
    for (const index of name === 'three' ? [0, 1, 2] : [0, 1])
      await drbdadm(index, 'peer-device-options', ...quick, name);
    await untilWhy(0, name, WELL);
  }
});

test('a promotion that fencing forbids; after a power cut, whole data of which nobody knows whether they are the newest', async () => {
  await drbdadm(0, 'disconnect', 'fenced');
  expect((await cluster.ask(0, 'drbdadm', 'primary', 'fenced')).exitCode).toBe(11);
  expect(await why(0, 'fenced')).toMatch(
    /fence-peer handler has not confirmed the fencing of beta.*on beta: \$ drbdadm adjust fenced.*\$ drbdadm why --cluster fenced/,
  );
  await drbdadm(0, 'connect', 'fenced');
  await drbdadm(0, 'wait-connect', 'fenced');
  await drbdadm(0, 'primary', 'first');
  await cluster.kill(1);
  await untilWhy(0, 'first', /no quorum, since .*: beta missing.*Reads and writes end in errors/);
  await cluster.kill(0);
  // What does commands for launchers ends with the daemon.
  const resident = path.join(cluster.host(1).runDirectory, 'resident');
  await until('the resident process has ended', () => !fs.existsSync(resident));
  await drbdadm(1, 'up', 'fenced', 'first');
  expect(await why(1, 'first')).toMatch(/no quorum.*This host cannot become Primary/);
  expect((await cluster.ask(1, 'drbdadm', 'primary', 'fenced')).exitCode).toBe(17);
  expect(await why(1, 'fenced')).toMatch(
    /data is Consistent, may be outdated, since .*on alpha: \$ drbdadm adjust fenced.*on beta: \$ drbdadm why --cluster fenced.*A promotion needs UpToDate data/,
  );
  await drbdadm(0, 'up', 'fenced', 'first');
  await untilWhy(1, 'first', WELL);
  await untilWhy(1, 'fenced', WELL);
});
