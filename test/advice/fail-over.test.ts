/** What `why` says when another host has taken over from a lost Primary. */
import { clusterOf, said, SETTLE } from './healthy-cluster';

test.each([
  [
    'majority',
    /gamma is Primary now, and serves r0\. alpha cannot write meanwhile/,
    /newer data\.|split brain/,
  ],
  ['off', /may have newer data\. gamma is Primary now, and serves r0/, /split brain/],
] as const)('with quorum %s', (quorum, told, untold) => {
  const cluster = clusterOf(3, { resource: { 'auto-promote': false, quorum } });
  cluster.node('alpha').machine.stop('power-lost');
  cluster.world.run(SETTLE);
  cluster.type(cluster.node('gamma'), 'drbdadm primary r0');
  cluster.world.run(SETTLE);
  for (const host of ['beta', 'gamma']) {
    const text = said(cluster.node(host).state);
    expect(text).toMatch(told);
    expect(text).not.toMatch(untold);
  }
});
