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
