/** A sync target has voted for a Primary that is lost, and refuses the older third disk. */
import { planCluster } from '../../src/diagnosis/cluster/cluster-plan';
import { clusterOf, commandsOf, said, SETTLE } from './healthy-cluster';
import { RESOURCE } from './simulated-node';

test('the older data are forced only when the Primary is declared gone', () => {
  const cluster = clusterOf(3, { resource: { 'auto-promote': false, quorum: 'majority' } });
  const [alpha, beta, gamma] = [cluster.node('alpha'), cluster.node('beta'), cluster.node('gamma')];
  const then = (act: () => unknown): void => {
    act();
    cluster.world.run(SETTLE);
  };
  const planFor = (gone: readonly string[]) =>
    planCluster(RESOURCE, [beta.state, gamma.state], [{ host: 'alpha', problem: 'no route' }], {
      gone,
      keep: undefined,
    }).steps;

  cluster.link(beta, gamma, 'blackhole');
  then(() => cluster.link(alpha, beta, 'blackhole'));
  then(() => cluster.write());
  cluster.type(beta, 'drbdadm pause-sync r0');
  then(() => cluster.link(alpha, beta, 'heal'));
  then(() => cluster.link(alpha, gamma, 'blackhole'));
  then(() => cluster.write());
  then(() => alpha.machine.stop('power-lost'));
  then(() => cluster.type(beta, 'drbdadm resume-sync r0'));
  then(() => cluster.link(beta, gamma, 'heal'));

  expect(said(beta.state)).toMatch(
    /the last Primary is missing, and neither this host nor gamma has its latest writes/,
  );
  expect(commandsOf(beta).join()).not.toMatch(/--force/);
  expect(planFor([]).filter(({ loses }) => loses !== undefined)).toEqual([]);
  const command = 'drbdadm primary --force r0 && drbdadm secondary r0';
  expect(planFor(['alpha'])).toMatchObject([
    { where: 'gamma', command, loses: expect.stringContaining('alpha') },
  ]);

  then(() => cluster.type(gamma, command));
  expect(cluster.isHealthy([beta, gamma])).toBe(true);
});

describe.each([
  ['three disks', 3, ['alpha', 'beta'], 'gamma'],
  ['two disks and a tiebreaker', 2, ['alpha'], 'beta'],
])('with %s, all disks that had the newest data are replaced', (_, disks, replaced, survivor) => {
  function afterReplacement() {
    const cluster = clusterOf(3, { disks, resource: { 'auto-promote': false, quorum: 'majority' } });
    const type = (host: string, command: string) => {
      expect(cluster.type(cluster.node(host), command)).toBe(0);
      cluster.world.run(SETTLE);
    };
    type(survivor, 'drbdadm down r0');
    cluster.write();
    cluster.world.run(SETTLE);
    cluster.node('alpha').stopPrograms();
    for (const host of replaced) type(host, 'drbdadm down r0 && drbdadm create-md --force r0');
    for (const host of [...replaced, survivor]) type(host, 'drbdadm up r0');
    const states = () => cluster.nodes.map(({ state }) => state);
    const plan = () => planCluster(RESOURCE, states(), [], { gone: [], keep: undefined }).steps;
    return { cluster, type, plan };
  }

  test('the plan forces the disk that is left, and says what that gives up', () => {
    const { cluster, type, plan } = afterReplacement();
    const command = 'drbdadm primary --force r0 && drbdadm secondary r0';
    expect(plan()).toMatchObject([
      { where: survivor, command, loses: expect.stringContaining('former disk') },
    ]);
    type(survivor, command);
    expect(cluster.isHealthy(cluster.nodes)).toBe(true);
  });

  test('a broken link is repaired first', () => {
    const { cluster, plan } = afterReplacement();
    const other = cluster.node(survivor === 'beta' ? 'gamma' : 'beta');
    cluster.link(cluster.node('alpha'), other, 'blackhole');
    cluster.world.run(SETTLE);
    expect(plan()).toMatchObject([{ where: 'alpha', first: expect.stringContaining(`reach ${other.name}`) }]);
  });
});
