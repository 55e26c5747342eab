/** `connect --discard-my-data` was typed on the wrong host, and has not met the peer yet. */
import { ConnectionState, Role } from '../../src/contract/states';
import { planCluster } from '../../src/diagnosis/cluster/cluster-plan';
import { type TroubledCluster } from './bad-states';
import { followAdvice } from './follow-advice';
import { clusterOf, commandsOf, said, SETTLE } from './healthy-cluster';
import { RESOURCE } from './simulated-node';

const WITHDRAW = { where: 'alpha', command: 'drbdadm disconnect --force r0:beta' };
/** In 804 and 935 the flag cannot act, since its host is connected to a Primary of the losing side. */
const SEEDS = [...Array.from({ length: 24 }, (_, index) => index + 1), 804, 935];

/** alpha has a write that beta lacks, and beta is StandAlone. */
function flagOn(host: string, isSplitBrain = false): TroubledCluster {
  const cluster = clusterOf(2);
  const type = (name: string, command: string): void => {
    expect(cluster.type(cluster.node(name), command)).toBe(0);
  };
  type('beta', 'drbdadm disconnect r0');
  type('alpha', 'drbdadm disconnect r0');
  if (isSplitBrain) type('beta', 'drbdadm primary --force r0');
  cluster.write();
  cluster.world.run(SETTLE);
  for (const node of cluster.nodes) {
    node.stopPrograms();
    type(node.name, 'drbdadm secondary r0');
  }
  type(host, 'drbdadm connect --discard-my-data r0');
  cluster.world.run(SETTLE);
  return cluster;
}
const planOf = ({ nodes }: TroubledCluster, keep?: string) =>
  planCluster(
    RESOURCE,
    nodes.map(({ state }) => state),
    [],
    { gone: [], keep },
  ).steps;

test('why on that host says what will be lost, and does not advise to connect the peer', () => {
  const alpha = flagOn('alpha').node('alpha');
  expect(said(alpha.state).replaceAll(/\s+/g, ' ')).toContain(
    'When it meets beta, all writes that only this side has are LOST',
  );
  expect(commandsOf(alpha)).toEqual([WITHDRAW.command, 'drbdadm why --cluster r0']);
});

test.each([
  ['without a split brain', false],
  ['after a split brain', true],
])('%s, the plans withdraw the flag first, and keep the data of alpha', (_, isSplitBrain) => {
  const cluster = flagOn('alpha', isSplitBrain);
  const kept = cluster.flushed.filter((write) => cluster.holds(cluster.node('alpha'), write));
  expect(planOf(cluster, 'alpha')).toMatchObject([WITHDRAW]);
  for (let round = 0; round < 4; round++) {
    for (const { where, command } of planOf(cluster, 'alpha')) cluster.type(cluster.node(where), command);
    cluster.world.run(SETTLE);
  }
  expect(cluster.isHealthy(cluster.nodes)).toBe(true);
  for (const node of cluster.nodes)
    expect(cluster.flushed.filter((write) => cluster.holds(node, write))).toEqual(kept);
});

test('the flag is withdrawn before a peer is started that could not be asked', () => {
  const { state } = flagOn('alpha').node('alpha');
  const { steps } = planCluster(RESOURCE, [state], [{ host: 'beta', problem: 'no route to host' }], {
    gone: [],
    keep: undefined,
  });
  expect(steps).toMatchObject([WITHDRAW, { where: 'beta', command: 'drbdadm why r0' }]);
});

test('the flag stays on a host whose data is older', () => {
  expect(planOf(flagOn('beta'))).toMatchObject([{ where: 'alpha', command: 'drbdadm connect r0:beta' }]);
});

test(`${SEEDS.length} clusters with faults and such flags lose no flushed write unannounced`, () => {
  let flags = 0;
  const setFlags = (cluster: TroubledCluster): void => {
    const alive = cluster.nodes.filter(({ machine }) => machine.alive);
    const secondaries = alive.filter(({ snapshot }) => snapshot?.info.role === Role.Secondary);
    if (secondaries.length === 0) return;
    const node = cluster.random.pick(secondaries);
    for (const { name, info } of node.snapshot?.connections ?? []) {
      if (info.connection === ConnectionState.Connected) continue;
      const command = `drbdadm disconnect --force r0:${name} && drbdadm connect --discard-my-data r0:${name}`;
      if (cluster.type(node, command) === 0) flags++;
    }
  };
  for (const seed of SEEDS) followAdvice(seed, setFlags);
  expect(flags).toBeGreaterThan(SEEDS.length / 4);
});
