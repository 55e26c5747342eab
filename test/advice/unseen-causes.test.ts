/** Causes that no state of DRBD shows: disks that hang or run full, readers, failed fencing, and refusals that are over. */
import { planCluster } from '../../src/diagnosis/cluster/cluster-plan';
import { diagnoseHost } from '../../src/diagnosis/diagnose';
import { lowSpace, spaceFinder } from '../../src/diagnosis/disk-space';
import { type HostState } from '../../src/diagnosis/host-state';
import { withoutStandbys } from '../../src/drbdadm/why/ask-cluster';
import { clusterText } from '../../src/drbdadm/why/cluster-text';
import { type TroubledCluster } from './bad-states';
import { clusterOf, said, SETTLE } from './healthy-cluster';
import { RESOURCE } from './simulated-node';

const net = { 'ping-int': 2, 'connect-int': 2 };
const readable = { resource: { 'auto-promote': true } };

function told(cluster: TroubledCluster, gone: readonly string[] = []): string {
  const hosts = cluster.nodes.filter(({ machine }) => machine.alive).map(({ state }) => state);
  const plan = planCluster(RESOURCE, hosts, [], { gone, keep: undefined });
  return clusterText({ name: RESOURCE, hosts, silent: [] }, plan, '', Infinity).replace(
    /\nHow it came.*/s,
    '',
  );
}
function follow(cluster: TroubledCluster, gone: readonly string[] = []): void {
  for (const [, host = '', command = ''] of told(cluster, gone).matchAll(
    /\d\. on (\w+):\n(?:.*\n)*? {4}\$ (.*)/g,
  ))
    cluster.type(cluster.node(host), command);
  cluster.world.run(SETTLE);
}
function demoted(cluster: TroubledCluster): TroubledCluster {
  cluster.node('alpha').stopPrograms();
  expect(cluster.type(cluster.node('alpha'), 'drbdadm secondary r0')).toBe(0);
  return cluster;
}
const idsOn = (cluster: TroubledCluster, host: string): readonly string[] =>
  diagnoseHost(cluster.node(host).state).map(({ id }) => id);

describe.each([
  [2, 'alpha'],
  [2, 'beta'],
  [3, 'gamma'],
])('%i hosts, the disk of %s', (hosts, host) => {
  test.each([
    ['hangs', 'disk-hangs', /1\. on \w+:\n {4}\$ drbdadm detach --force r0/],
    ['full', 'disk-full', /First free space/],
  ] as const)('%s: it is named until the plans have ended that', (kind, id, step) => {
    const cluster = clusterOf(hosts);
    cluster.node(host).diskTrouble.kind = kind;
    cluster.write();
    cluster.world.run(SETTLE);
    expect(idsOn(cluster, host)).toContain(id);
    expect(idsOn(cluster, 'alpha')).not.toEqual([]);
    expect(told(cluster)).toMatch(step);
    if (kind === 'hangs') follow(cluster);
    cluster.mendDisks(cluster.node(host));
    follow(cluster);
    expect(told(cluster)).toMatch(/all is as it should be/);
  });
});

test('a peer that was dropped for its disk is not blamed on the network', () => {
  const cluster = clusterOf(2, { net: { ...net, 'ko-count': 1 } });
  cluster.node('beta').diskTrouble.kind = 'hangs';
  cluster.write();
  cluster.world.run(SETTLE);
  expect(said(cluster.node('alpha').state)).toMatch(/did not complete a request in time/);
  expect(told(cluster)).not.toMatch(/repair the network/);
});

test.each([
  ['a client', 3, { disks: 2 }, 'gamma'],
  ['a host with a disk', 2, {}, 'alpha'],
  ['a host with two volumes', 3, { volumes: [0, 1] }, 'gamma'],
])('a reader on %s that blocks a promotion is named until it ends', (_, hosts, more, host) => {
  const cluster = demoted(clusterOf(hosts, { ...readable, ...more }));
  cluster.node(host).startReader();
  expect(idsOn(cluster, host)).toEqual([]);
  expect(cluster.type(cluster.node('beta'), 'drbdadm primary r0')).not.toBe(0);
  expect(told(cluster)).toContain(`First stop reader (pid 2) on ${host}`);
  cluster.node(host).stopPrograms();
  expect(idsOn(cluster, host)).toEqual([]);
});

test.each([
  [2, 'alpha', 'beta'],
  [2, 'beta', 'alpha'],
  [3, 'alpha', 'gamma'],
])('%i hosts: a reader on %s that keeps %s out is named', (hosts, reader, primary) => {
  const cluster = demoted(clusterOf(hosts, readable));
  const node = cluster.node(reader);
  cluster.type(node, 'drbdadm disconnect r0');
  node.startReader();
  expect(cluster.type(cluster.node(primary), 'drbdadm primary r0')).toBe(0);
  cluster.type(node, 'drbdadm connect r0');
  cluster.world.run(SETTLE);
  expect(told(cluster)).toContain(`First stop reader (pid 2) on ${reader}`);
  expect(said(node.state)).toContain('reader (pid 2)');
  node.stopPrograms();
  follow(cluster);
  expect(cluster.isHealthy(cluster.nodes)).toBe(true);
});

test.each([
  [2, 'resource-and-stonith'],
  [2, 'resource-only'],
  [3, 'resource-and-stonith'],
] as const)('%i hosts, %s: after failed fencing the plan lets a survivor be promoted', (hosts, fencing) => {
  const cluster = clusterOf(hosts, { net: { ...net, fencing } });
  cluster.node('alpha').machine.stop('power-lost');
  cluster.world.run(SETTLE);
  expect(cluster.type(cluster.node('beta'), 'drbdadm primary r0')).not.toBe(0);
  follow(cluster, ['alpha']);
  expect(cluster.type(cluster.node('beta'), 'drbdadm primary r0')).toBe(0);
});

test.each([
  ['an Outdated disk', {}, 'disconnect r0', 'connect r0'],
  ['lost quorum', { resource: { quorum: 'majority' } }, 'disconnect --force r0', 'connect r0'],
  ['another Primary', {}, 'status r0', 'disconnect r0 && drbdadm connect r0'],
] as const)('a promotion that was refused for %s is forgotten when that is over', (_, more, cause, end) => {
  const cluster = clusterOf(3, more);
  const beta = cluster.node('beta');
  cluster.type(beta, `drbdadm ${cause}`);
  expect(cluster.type(beta, 'drbdadm primary r0')).not.toBe(0);
  expect(idsOn(cluster, 'beta')).toContain('promotion-refused');
  cluster.type(beta, `drbdadm ${end}`);
  cluster.world.run(SETTLE);
  expect(idsOn(cluster, 'beta')).toEqual([]);
});

test('a client that is refused for the UUIDs of its peers is told so, until they have been resynced', () => {
  const cluster = clusterOf(4, { disks: 3, resource: { quorum: 'majority', 'auto-promote': false } });
  const [beta, gamma, client] = [cluster.node('beta'), cluster.node('gamma'), cluster.node('delta')];
  const act = (step: () => unknown): void => {
    step();
    cluster.world.run(SETTLE);
  };
  const links = (ones: string[], others: string[], what: 'blackhole' | 'heal'): void =>
    act(() =>
      ones.map((one) => others.map((other) => cluster.link(cluster.node(one), cluster.node(other), what))),
    );
  demoted(cluster);
  links(['alpha', 'delta'], ['beta', 'gamma'], 'blackhole');
  expect(cluster.type(beta, 'drbdadm primary r0')).toBe(0);
  act(() => cluster.write());
  beta.stopPrograms();
  expect(cluster.type(beta, 'drbdadm secondary r0')).toBe(0);
  links(['beta'], ['gamma'], 'blackhole');
  for (const node of [beta, gamma]) cluster.type(node, 'drbdadm outdate r0');
  links(['delta'], ['beta', 'gamma'], 'heal');
  expect(cluster.type(client, 'drbdadm primary r0')).not.toBe(0);
  expect(said(client.state)).toMatch(/depends on the disks of its peers.*drbdadm why --cluster r0/s);
  links(['alpha', 'beta'], ['gamma'], 'heal');
  links(['alpha'], ['beta'], 'heal');
  expect(said(client.state)).not.toContain('depends on the disks of its peers');
});

test.each([
  ['is on standby', false, 'standby'],
  ['should be up', true, 'not-up'],
])('a stacked resource that is down %s', (_, isPrimary, id) => {
  const on = (host: string, isLowerPrimary: boolean): HostState => ({
    name: 'high',
    host,
    events: [],
    configured: {
      nodeId: 0,
      hosts: [],
      peers: [],
      volumes: [],
      lower: { name: 'low', isPrimary: isLowerPrimary },
    },
  });
  expect(diagnoseHost(on('beta', isPrimary)).map((finding) => finding.id)).toEqual([id]);
  const hosts = withoutStandbys([on('alpha', false), on('beta', isPrimary)]);
  expect(planCluster('high', hosts, [], { gone: [], keep: undefined }).steps).toMatchObject([
    isPrimary
      ? { where: 'beta', command: 'drbdadm up high' }
      : { where: 'alpha', command: 'drbdadm primary low && drbdadm up high' },
  ]);
});

test.each([
  [2, 'beta'],
  [3, 'gamma'],
  [4, 'delta'],
])('%i hosts: after a forced fail-over to %s its data is kept, and the plan comes first', (hosts, host) => {
  const cluster = clusterOf(hosts);
  const last = cluster.node(host);
  cluster.type(last, 'drbdadm disconnect --force r0');
  cluster.world.run(SETTLE);
  for (let writes = 0; writes < 5; writes++) cluster.write();
  cluster.type(last, 'drbdadm primary --force r0');
  cluster.write();
  follow(cluster);
  expect(told(cluster)).toMatch(
    new RegExp(
      `keeps the data of ${host}, because that side was promoted last.*Plan:.*What the hosts see`,
      's',
    ),
  );
});

test('a finding that hosts share is told once', () => {
  const cluster = clusterOf(3);
  cluster.type(cluster.node('gamma'), 'drbdadm down r0');
  cluster.world.run(SETTLE);
  expect(told(cluster).match(/.*waits for gamma/g)).toEqual(['* alpha, beta: waits for gamma']);
});

test('quorum that is lost for want of UpToDate disks does not blame the connections', () => {
  const cluster = demoted(
    clusterOf(3, { resource: { quorum: 'majority', 'quorum-minimum-redundancy': 'all' } }),
  );
  cluster.type(cluster.node('gamma'), 'drbdadm detach r0');
  expect(said(cluster.node('alpha').state)).toMatch(
    /Enough hosts are connected, but too few have an UpToDate disk.*gamma is Diskless/,
  );
});

test.each([
  ['a sparse file on a file system that is nearly full', [50], 5, true],
  ['two files that fit only one by one', [4, 4], 5, true],
  ['a file whose holes fit', [4], 5, false],
  ['a file without holes', [0, 50], 5, false],
  ['a large sparse file with much room left', [500], 50, false],
])('low space: %s', (_, holes, free, isLow) => {
  const files = holes.map((unallocated, index) => ({
    path: `/${index}`,
    fileSystem: 1,
    unallocated,
    free,
    total: 100,
  }));
  expect(lowSpace({ space: spaceFinder(files)(0, '/0') }).length > 0).toBe(isLow);
});
