/** What `why` says on one host, which cannot know who has the newest data. */
import { execFileSync } from 'node:child_process';
import { diagnoseHost } from '../../src/diagnosis/diagnose';
import { type HostState } from '../../src/diagnosis/host-state';
import { type TroubledCluster } from './bad-states';
import { clusterOf, commandsOf, said, SETTLE } from './healthy-cluster';
import { RESOURCE, type SimulatedNode } from './simulated-node';
import { planCluster } from '../../src/diagnosis/cluster/cluster-plan';
import { diskPath } from '../../src/simulation/cluster/requests';

const FORCES = /primary --force|create-md|--quorum|resume-io|discard-my-data/;

function setLinks(cluster: TroubledCluster, node: SimulatedNode, what: 'blackhole' | 'heal'): void {
  for (const other of cluster.nodes) if (other !== node) cluster.link(node, other, what);
  cluster.world.run(SETTLE);
}
function failDisks(cluster: TroubledCluster, node: SimulatedNode): void {
  for (const volume of node.diskVolumes) node.machine.faults(diskPath(volume)).writeError = 1;
  for (let writes = 0; writes < 6; writes++) cluster.write();
  cluster.world.run(SETTLE);
}

test.each([
  ['two hosts', 2, {}],
  ['three hosts', 3, {}],
  ['two disks and a client', 3, { disks: 2 }],
])('%s whose disks fail in turn: nothing endangers the last copy', (_, hosts, more) => {
  const cluster = clusterOf(hosts, more);
  const [alpha, beta] = [cluster.node('alpha'), cluster.node('beta')];
  for (const node of cluster.nodes.toReversed()) failDisks(cluster, node);
  expect(said(alpha.state)).toMatch(/disk failed.*may hold the only copy/s);
  expect(commandsOf(alpha)[0]).toBe('drbdadm attach r0');
  cluster.mendDisks(beta);
  cluster.type(beta, 'drbdadm attach r0');
  cluster.world.run(SETTLE);
  expect(cluster.nodes.flatMap(commandsOf).filter((command) => FORCES.test(command))).toEqual([]);
});

test.each([
  ['three disks', 3, 3],
  ['two disks and a tiebreaker', 3, 2],
  ['four disks', 4, 4],
])(
  '%s after a take-over: the former Primary is told that its writes fail, and how to leave',
  (_, hosts, disks) => {
    const cluster = clusterOf(hosts, { disks, resource: { 'auto-promote': false, quorum: 'majority' } });
    const alpha = cluster.node('alpha');
    setLinks(cluster, alpha, 'blackhole');
    expect(said(alpha.state)).toMatch(/If another host has taken over meanwhile, which is unknown here/);
    expect(cluster.type(cluster.node('beta'), 'drbdadm primary r0')).toBe(0);
    cluster.write();
    setLinks(cluster, alpha, 'heal');
    expect(said(alpha.state)).toMatch(
      /Another host has taken over.*although writer \(pid 1\) has the device open/s,
    );
    expect(commandsOf(alpha)[0]).toBe('drbdadm secondary --force r0');
    expect(commandsOf(alpha).filter((command) => FORCES.test(command))).toEqual([]);
    cluster.type(alpha, 'drbdadm secondary --force r0');
    expect(said(alpha.state)).not.toMatch(/would have to become sync target/);
  },
);

test.each([
  ['its link is cut', (cluster: TroubledCluster) => setLinks(cluster, cluster.node('alpha'), 'blackhole')],
  ['it is killed', (cluster: TroubledCluster) => cluster.node('alpha').machine.stop('process-killed')],
  [
    'it is disconnected',
    (cluster: TroubledCluster) => cluster.type(cluster.node('beta'), 'drbdadm disconnect r0'),
  ],
])('a Secondary warns that the Primary may have newer data when %s', (_, lose) => {
  const cluster = clusterOf(2);
  lose(cluster);
  cluster.world.run(SETTLE);
  expect(said(cluster.node('beta').state)).toMatch(
    /alpha was Primary when the connection ended, and may have newer data/,
  );
});

test.each([2, 3, 4])(
  'a split brain of one host against the rest of %i ends by the printed steps',
  (hosts) => {
    const cluster = clusterOf(hosts);
    const loser = cluster.node('beta');
    for (const line of ['disconnect r0', 'primary --force r0']) cluster.type(loser, `drbdadm ${line}`);
    cluster.write();
    for (const node of cluster.nodes) {
      node.stopPrograms();
      cluster.type(node, 'drbdadm secondary r0');
    }
    cluster.type(loser, 'drbdadm connect r0');
    cluster.world.run(SETTLE);
    const steps = diagnoseHost(loser.state).find(({ id }) => id === 'split-brain')?.steps ?? [];
    expect(steps.map(({ loses }) => loses !== undefined).join()).toMatch(/^(false,)+true$/);
    for (const { where = 'beta', command } of steps) {
      const nodes = cluster.nodes.filter(({ name }) => where.includes(name));
      for (const node of nodes) expect(cluster.type(node, command)).toBe(0);
    }
    cluster.world.run(SETTLE);
    // A host that hears the refusal before the peer's UUIDs learns of no split brain, and connects in a second round.
    for (const node of cluster.nodes)
      for (const command of commandsOf(node).filter((one) => one === 'drbdadm adjust r0'))
        cluster.type(node, command);
    cluster.world.run(SETTLE);
    expect(cluster.isHealthy(cluster.nodes)).toBe(true);
    for (const node of cluster.nodes) expect(diagnoseHost(node.state)).toEqual([]);
  },
);

test.each(['x$(id)', "it's; true", 'a`b` "c" \\ *', 'größe'])(
  'the name %s stays one argument in a shell',
  (name) => {
    const cluster = clusterOf(2);
    const beta = cluster.node('beta');
    for (const line of ['disconnect r0', 'detach r0']) cluster.type(beta, `drbdadm ${line}`);
    const { resource, ...rest } = beta.state;
    const text = [undefined, resource && { ...resource, name }].map((one) =>
      said({ ...rest, name, resource: one }),
    );
    const lines = text.join('\n').match(/(?<=^ *\$ ).*/gm) ?? [];
    const script = `drbdadm() { printf '%s|' "$@"; }; ${lines.join('\n')}`;
    expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toBe(
      `up|${name}|attach|${name}|connect|${name}:alpha|`,
    );
  },
);

test.each([
  ['one peer', 2, 'del-peer r0:beta', /the connection to beta missing/],
  ['all peers', 3, 'del-peer r0', /the connection to beta and the connection to gamma missing/],
])('%s configured and not running', (_, hosts, line, wanted) => {
  const cluster = clusterOf(hosts);
  const alpha = cluster.node('alpha');
  cluster.type(alpha, `drbdadm ${line}`);
  expect(said(alpha.state)).toMatch(wanted);
  for (const command of commandsOf(alpha)) cluster.type(alpha, command);
  cluster.world.run(SETTLE);
  expect(diagnoseHost(alpha.state)).toEqual([]);
});

test("a refused 'down' names the program that has the device open, until it has closed it", () => {
  const cluster = clusterOf(2);
  const alpha = cluster.node('alpha');
  expect(cluster.type(alpha, 'drbdadm down r0')).not.toBe(0);
  expect(said(alpha.state)).toMatch(/'down' was refused.*held open by writer \(pid 1\)/s);
  alpha.stopPrograms();
  expect(diagnoseHost(alpha.state)).toEqual([]);
});

test.each([
  ['a client', 3, 'majority', true],
  ['one of two clients', 2, 'majority', true],
  ['a host with a disk', 4, 'majority', true],
  ['a host with a disk, without quorum,', 4, 'off', false],
] as const)('%s removed from the configuration', (_, disks, quorum, votes) => {
  const cluster = clusterOf(4, { disks, resource: { 'auto-promote': false, quorum } });
  const alpha = cluster.node('alpha');
  cluster.type(cluster.node('delta'), 'drbdadm down r0');
  cluster.type(alpha, 'drbdadm del-peer r0:delta');
  const state = (): HostState => {
    const { configured, ...rest } = alpha.state;
    return {
      ...rest,
      configured: configured && {
        ...configured,
        hosts: configured.hosts.slice(0, 3),
        peers: configured.peers.slice(0, 2),
      },
    };
  };
  expect(said(state()).includes('$ drbdsetup forget-peer r0 3')).toBe(votes);
  expect(said(state())).not.toContain('forces quorum');
  expect(alpha.request({ command: 'forget-peer', resource: RESOURCE, peerNodeId: 3 })).toBe(0);
  expect(diagnoseHost(state()).map(({ id }) => id)).toEqual(votes ? ['voters-not-agreed'] : []);
  for (const other of [cluster.node('beta'), cluster.node('gamma')]) {
    cluster.type(other, 'drbdadm del-peer r0:delta');
    other.request({ command: 'forget-peer', resource: RESOURCE, peerNodeId: 3 });
  }
  expect(diagnoseHost(state())).toEqual([]);
});

test('a resource that the engine has stopped is restarted, never resumed', () => {
  const cluster = clusterOf(2);
  const [alpha, beta] = [cluster.node('alpha'), cluster.node('beta')];
  for (const line of ['disconnect r0', 'suspend-io r0']) cluster.type(alpha, `drbdadm ${line}`);
  const { facts, ...rest } = alpha.state;
  const state = { ...rest, facts: facts && { ...facts, violation: 'a counter is below zero' } };
  const wanted = ['udrbd report', 'drbdadm secondary --force r0', 'drbdadm down r0 && drbdadm up r0'];
  expect(diagnoseHost(state).flatMap(({ steps }) => steps.map(({ command }) => command))).toEqual(wanted);
  const plan = planCluster(RESOURCE, [state, beta.state], [], { gone: [], keep: undefined });
  expect(plan.steps.map(({ command }) => command)).toEqual(wanted);
});

test('without quorum, forgetting a removed host is shown as the force that it is', () => {
  const cluster = clusterOf(4, { disks: 4, resource: { 'auto-promote': false, quorum: 'majority' } });
  const alpha = cluster.node('alpha');
  for (const peer of ['beta', 'gamma', 'delta']) cluster.type(alpha, `drbdadm disconnect --force r0:${peer}`);
  cluster.type(alpha, 'drbdadm del-peer r0:delta');
  const { configured, ...rest } = alpha.state;
  const shrunk = configured && {
    ...configured,
    hosts: configured.hosts.slice(0, 3),
    peers: configured.peers.slice(0, 2),
  };
  const forgetting = diagnoseHost({ ...rest, configured: shrunk })
    .flatMap(({ steps }) => steps)
    .filter(({ command }) => command.includes('forget-peer r0 3'));
  expect(forgetting).toEqual([expect.objectContaining({ loses: expect.stringContaining('split brain') })]);
});
