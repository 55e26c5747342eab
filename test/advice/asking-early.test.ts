/** `why --cluster` is asked again before the handshakes of its last plan have ended. */
import { planCluster } from '../../src/diagnosis/cluster/cluster-plan';
import { type PlanStep } from '../../src/diagnosis/cluster/cluster-view';
import { TroubledCluster } from './bad-states';
import { RESOURCE } from './simulated-node';

const SETTLE = 20_000;

/** alpha and the last host have both written, and have not met since. */
function splitBrain(hosts: number): TroubledCluster {
  const cluster = new TroubledCluster(1, {
    hosts,
    disks: hosts,
    volumes: [0],
    resource: { 'auto-promote': false },
    net: { 'connect-int': 2 },
  });
  const last = cluster.node(hosts === 2 ? 'beta' : 'gamma');
  expect(cluster.type(last, 'drbdadm disconnect r0 && drbdadm primary --force r0')).toBe(0);
  cluster.write();
  cluster.world.run(SETTLE);
  return cluster;
}
function plan({ nodes }: TroubledCluster, keep: string): readonly PlanStep[] {
  const states = nodes.map(({ state }) => state);
  return planCluster(RESOURCE, states, [], { gone: [], keep }).steps;
}
function follow(cluster: TroubledCluster, keep: string, pause: number): void {
  for (const { where, first, command } of plan(cluster, keep)) {
    if (first?.startsWith('stop ') === true) cluster.node(where).stopPrograms();
    if (cluster.type(cluster.node(where), command) !== 0) break;
  }
  cluster.world.run(pause);
}

describe.each([
  [2, 'beta'],
  [3, 'alpha'],
  [3, 'gamma'],
])('%i hosts, the data of %s is kept', (hosts, keep) => {
  test.each([50, 300, 3000])('plans that are typed every %i ms end the split brain', (pause) => {
    const cluster = splitBrain(hosts);
    const kept = cluster.flushed.filter((write) => cluster.holds(cluster.node(keep), write));
    expect(kept.length).toBe(cluster.flushed.length - 1);
    for (let time = 0; time < 60_000 && !cluster.isHealthy(cluster.nodes); time += pause)
      follow(cluster, keep, pause);
    if (!cluster.isHealthy(cluster.nodes))
      throw new Error(`not healthy:\n${cluster.story.slice(0, 60).join('\n')}`);
    for (const node of cluster.nodes)
      expect(cluster.flushed.filter((write) => cluster.holds(node, write))).toEqual(kept);
  });
});

describe('the network fails while --discard-my-data waits for the peer', () => {
  let cluster: TroubledCluster;
  beforeEach(() => {
    cluster = splitBrain(2);
    follow(cluster, 'alpha', SETTLE);
    cluster.link(cluster.node('alpha'), cluster.node('beta'), 'blackhole');
    follow(cluster, 'alpha', SETTLE);
  });

  test('the step that repairs it says what is lost then', () => {
    expect(plan(cluster, 'alpha')).toMatchObject([
      {
        first: expect.stringMatching(/^repair the network/),
        command: 'drbdadm status r0',
        loses: expect.stringMatching(/^all writes on beta that alpha lacks/),
      },
    ]);
  });

  test('--keep for the other side withdraws the flag before the network is repaired', () => {
    const [step] = plan(cluster, 'beta');
    expect(step).toMatchObject({ where: 'beta', command: 'drbdadm disconnect --force r0:alpha' });
    expect(step?.first).toBeUndefined();
  });
});
