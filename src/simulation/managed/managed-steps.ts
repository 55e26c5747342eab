/** The steps of a history with `manager`: faults and their ends. Roles and writes are the manager's business. */
import { type Words } from '../history/words';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';

type Action = (words: Words<ManagedCluster>, cluster: ManagedCluster) => void;

export const isCut = ({ world }: ManagedCluster, one: ManagedNode, two: ManagedNode): boolean =>
  world.network.link(one.address, two.address).blackholed;

function setLinks(
  cluster: ManagedCluster,
  some: readonly ManagedNode[],
  others: readonly ManagedNode[],
  cut: boolean,
): void {
  const { network } = cluster.world;
  for (const one of some)
    for (const two of others) {
      if (one === two || isCut(cluster, one, two) === cut) continue;
      network[cut ? 'blackhole' : 'heal'](one.address, two.address);
      network[cut ? 'blackhole' : 'heal'](two.address, one.address);
    }
}

/** Ends when a write has completed and is not durable yet. */
function writeWithoutFlush(cluster: ManagedCluster): void {
  const { world, nodes, patience } = cluster;
  cluster.commit();
  const end = world.now() + patience;
  while (!nodes.some(({ application }) => application.isFlushing) && world.step(end));
}

export const managedSteps: Readonly<Record<string, Action>> = {
  wait: () => undefined,
  write: (_, cluster) => writeWithoutFlush(cluster),
  kill: (words, cluster) => cluster.stop(words.host(), 'process-killed'),
  'power-off': (words, cluster) => cluster.stop(words.host(), 'power-lost'),
  up: (words) => {
    const node = words.host();
    if (!node.alive) node.start();
  },
  fail: (words) => words.host().setDisk('fails'),
  pull: (words) => words.host().setDisk('pulled'),
  mend: (words) => {
    const node = words.host();
    node.setDisk('works');
    if (node.alive && node.pending === 0) node.attach();
  },
  unplug: (words, cluster) => setLinks(cluster, [words.host()], [words.host()], true),
  isolate: (words, cluster) => {
    const group = [words.host()];
    while (!words.isAtEnd) group.push(words.host());
    setLinks(
      cluster,
      group,
      cluster.nodes.filter((node) => !group.includes(node)),
      true,
    );
  },
  heal: (words, cluster) => {
    if (words.isAtEnd) setLinks(cluster, cluster.nodes, cluster.nodes, false);
    else setLinks(cluster, [words.host()], [words.host()], false);
  },
  demoted: (words, cluster) => {
    const node = words.host();
    if (node.isPrimary) cluster.report('needs-operator', `expected ${node.letter} to be demoted`);
  },
  'break-fencing': (words, { fenceAgent }) => void (fenceAgent.brokenAnswer = words.number()),
  'mend-fencing': (_, { fenceAgent }) => void (fenceAgent.brokenAnswer = undefined),
};
