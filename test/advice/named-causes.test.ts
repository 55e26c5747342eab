/** What the engine refuses is named by `why`, by the plan and by the overviews, until its cause has ended. */
import { type ClusterPlan, planCluster } from '../../src/diagnosis/cluster/cluster-plan';
import { type PlanStep } from '../../src/diagnosis/cluster/cluster-view';
import { diagnoseHost } from '../../src/diagnosis/diagnose';
import { rowsOf, stateText } from '../../src/drbdadm/top/overview';
import { type TroubledCluster } from './bad-states';
import { clusterOf, commandsOf, said, SETTLE } from './healthy-cluster';
import { BLOCK, RESOURCE, type SimulatedNode } from './simulated-node';

const MORE = 16 * BLOCK;

const adviceFor = ({ nodes }: TroubledCluster): ClusterPlan =>
  planCluster(
    RESOURCE,
    nodes.map(({ state }) => state),
    [],
    { gone: [], keep: undefined },
  );
const planOf = (cluster: TroubledCluster): readonly PlanStep[] => adviceFor(cluster).steps;
/** The column STATE of `top` and `status --short`. */
const overview = ({ state }: SimulatedNode): string => rowsOf([state]).map(stateText).join();

function must(cluster: TroubledCluster, node: SimulatedNode, line: string): void {
  expect([line, cluster.type(node, line)]).toEqual([line, 0]);
  cluster.world.run(5000);
}
function endsWell(cluster: TroubledCluster): void {
  for (let round = 0; round < 3; round++) {
    const steps = planOf(cluster);
    if (steps.length === 0) break;
    for (const { where, command } of steps) cluster.type(cluster.node(where), command);
    cluster.world.run(SETTLE);
  }
  expect(cluster.isHealthy(cluster.nodes)).toBe(true);
  expect(cluster.nodes.flatMap(({ state }) => diagnoseHost(state))).toEqual([]);
  for (const node of cluster.nodes.filter(({ hasDisk }) => hasDisk))
    expect(cluster.flushed.filter((write) => !cluster.holds(node, write))).toEqual([]);
}
function replaceDisk(cluster: TroubledCluster, node: SimulatedNode, volume: number, size: number): void {
  must(cluster, node, 'drbdadm down r0');
  node.diskOf(volume).replace(size);
  must(cluster, node, 'drbdadm up r0');
}

test.each([
  ['two hosts', 2, {}, 0],
  ['three hosts', 3, {}, 0],
  ['two disks and a client', 3, { disks: 2 }, 0],
  ['the second of two volumes', 2, { volumes: [0, 1] }, 1],
])('%s: a new disk that is too small is named, until it is large enough', (_, hosts, more, volume) => {
  const cluster = clusterOf(hosts, more);
  const beta = cluster.node('beta');
  const { size } = beta.diskOf(volume).medium;
  replaceDisk(cluster, beta, volume, size - MORE);
  expect(cluster.nodes.map(overview).join()).toContain('disk of beta too small');
  expect(planOf(cluster)[0]?.first).toMatch(/^make the disk of beta larger by at least 64 KiB/);
  replaceDisk(cluster, beta, volume, size);
  endsWell(cluster);
});

test.each([
  ["a peer's disk is not larger", 2, {}, false, /A peer's disk is not larger/],
  ['the same beside a client', 3, { disks: 2 }, false, /A peer's disk is not larger/],
  ['the only peer is disconnected', 2, {}, true, /A host with a disk was not connected/],
  ['one of three peers is disconnected', 4, {}, true, /A host with a disk was not connected/],
])(
  'a resize without effect is explained, until the device has grown: %s',
  (_, hosts, more, isAway, wanted) => {
    const cluster = clusterOf(hosts, more);
    const [alpha, beta] = [cluster.node('alpha'), cluster.node('beta')];
    const resize = (): number =>
      alpha.request({ command: 'resize', minor: 0, assumePeerHasSpace: false, assumeClean: false });
    if (isAway) must(cluster, beta, 'drbdadm disconnect r0');
    for (const node of cluster.nodes) if (node.hasDisk && node !== beta) node.diskOf(0).medium.grow(MORE);
    expect(resize()).toBe(0);
    expect(said(alpha.state)).toMatch(wanted);
    expect(commandsOf(alpha)).toContain('drbdadm resize r0');
    beta.diskOf(0).medium.grow(MORE);
    must(cluster, beta, 'drbdadm adjust r0');
    expect(resize()).toBe(0);
    cluster.world.run(5000);
    endsWell(cluster);
  },
);

test.each([
  ['two hosts', 2, 'alpha', 'beta'],
  ['three hosts', 3, 'alpha', 'gamma'],
  ['a higher node-id on a lower one', 3, 'gamma', 'beta'],
])("%s: a copy of another host's disk is named, and never gets new meta-data", (_, hosts, from, to) => {
  const cluster = clusterOf(hosts);
  const [source, copy] = [cluster.node(from), cluster.node(to)];
  source.stopPrograms();
  for (const node of [source, copy]) must(cluster, node, 'drbdadm down r0');
  const { medium } = source.diskOf(0);
  copy.diskOf(0).medium.write(0, medium.size, medium.readNow(0, medium.size), true);
  must(cluster, source, 'drbdadm up r0');
  expect(cluster.type(copy, 'drbdadm up r0')).not.toBe(0);
  expect(said(copy.state)).toMatch(/could not be attached.*node.id/s);
  expect(planOf(cluster).find(({ where }) => where === to)?.first).toMatch(/node.id/);
  expect([...commandsOf(copy), ...planOf(cluster).map(({ command }) => command)].join()).not.toMatch(
    /create-md/,
  );
});

test.each([
  ['one sync target', 2, {}],
  ['two sync targets', 3, {}],
  ['two volumes', 2, { volumes: [0, 1] }],
])(
  "%s: a 'down' of a client's last good disk removes nothing, and a missing connection is named",
  (_, disks, more) => {
    const cluster = clusterOf(disks + 1, { disks, ...more });
    const [alpha, ...others] = cluster.nodes as [SimulatedNode, ...SimulatedNode[]];
    alpha.stopPrograms();
    must(cluster, alpha, 'drbdadm secondary r0');
    must(cluster, cluster.node(disks === 2 ? 'gamma' : 'delta'), 'drbdadm primary r0');
    for (const node of cluster.nodes.filter(({ hasDisk }) => hasDisk))
      must(cluster, node, 'drbdadm pause-sync r0');
    for (const node of others.filter(({ hasDisk }) => hasDisk)) must(cluster, node, 'drbdadm invalidate r0');
    expect(cluster.type(alpha, 'drbdadm down r0')).not.toBe(0);
    expect(overview(alpha)).not.toMatch(/missing/);
    // What a 'down' leaves that is refused only after its first peer.
    expect(alpha.request({ command: 'del-peer', resource: RESOURCE, peerNodeId: 1, force: false })).toBe(0);
    expect(said(alpha.state)).toMatch(/the connection to beta.*'down' failed half way/s);
    expect(overview(alpha)).toMatch(/the connection to beta.* missing/);
    endsWell(cluster);
  },
);

test.each([
  ['a split brain', 'drbdadm primary r0', /split brain with/, /^Split brain: alpha and beta/],
  [
    'unrelated data',
    'drbdadm down r0 && drbdadm create-md r0 && drbdadm up r0 && drbdadm primary --force r0',
    /unrelated data on/,
    /^Unrelated data: alpha and beta/,
  ],
])('the overviews and the plan name %s', (_, line, wanted, note) => {
  const cluster = clusterOf(2);
  const [alpha, beta] = [cluster.node('alpha'), cluster.node('beta')];
  cluster.link(alpha, beta, 'blackhole');
  cluster.world.run(SETTLE);
  must(cluster, beta, line);
  cluster.write();
  cluster.link(alpha, beta, 'heal');
  cluster.world.run(SETTLE);
  // The host that compares the UUIDs first may refuse before the other one has seen them.
  expect(cluster.nodes.map(overview).join()).toMatch(wanted);
  const { notes, steps } = adviceFor(cluster);
  expect(notes[0]).toMatch(note);
  // Either of two unrelated disks may be the wrong one.
  const isUnrelated = line.includes('create-md');
  expect([steps.length === 0, /why --cluster r0 --keep HOST/.test(notes.join())]).toEqual([
    isUnrelated,
    isUnrelated,
  ]);
});

test('a disk that cannot be attached for a split brain is named, with the command that discards it', () => {
  const cluster = clusterOf(2);
  const [alpha, beta] = [cluster.node('alpha'), cluster.node('beta')];
  cluster.link(alpha, beta, 'blackhole');
  cluster.world.run(SETTLE);
  must(cluster, beta, 'drbdadm primary r0');
  cluster.write();
  for (const node of cluster.nodes) node.stopPrograms();
  must(cluster, alpha, 'drbdadm secondary r0');
  must(cluster, beta, 'drbdadm down r0');
  cluster.link(alpha, beta, 'heal');
  for (const request of beta.forAllVolumes([...beta.configuration(), ...beta.newPeer(alpha)]))
    beta.request(request);
  must(cluster, beta, 'drbdadm connect r0');
  cluster.world.run(SETTLE);
  expect(cluster.type(beta, 'drbdadm attach r0')).not.toBe(0);
  expect(said(beta.state)).toMatch(/disk is in a split brain.*drbdadm attach --discard-my-data r0/s);
});

test('a detach from before the resource was down is not named as the cause of a missing disk', () => {
  const cluster = clusterOf(2);
  const beta = cluster.node('beta');
  must(cluster, beta, 'drbdadm detach r0');
  expect(said(beta.state)).toContain("'detach' was run");
  must(cluster, beta, 'drbdadm down r0');
  for (const request of beta.forAllVolumes(beta.configuration())) beta.request(request);
  expect(said(beta.state)).toContain('No disk is attached here');
});

test.each([
  ['before-resync-target', 'beta'],
  ['before-resync-source', 'alpha'],
])('a %s handler that fails is named, until it succeeds', (handler, host) => {
  const cluster = clusterOf(2);
  const [beta, failing] = [cluster.node('beta'), cluster.node(host)];
  failing.machine.helperScript = ({ command }) => ({ exitCode: command === handler ? 1 : 0, takes: 5 });
  must(cluster, beta, 'drbdadm disconnect r0');
  cluster.write();
  must(cluster, beta, 'drbdadm connect r0');
  must(cluster, cluster.node('alpha'), 'drbdadm adjust r0');
  expect(overview(failing)).toContain(`${handler} handler failed`);
  expect(planOf(cluster)[0]?.first).toContain(`${handler} handler on ${host}`);
  failing.machine.helperScript = () => undefined;
  endsWell(cluster);
});
