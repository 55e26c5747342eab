/** The steps of a history with `manager`. Roles and writes are the manager's business. */
import { commonSteps, onHost, type Steps } from '../history/steps';
import { type ManagedCluster } from './managed-cluster';

export const managedSteps: Steps<ManagedCluster> = {
  ...commonSteps,
  ...onHost<ManagedCluster>({
    mend: (node) => {
      node.disk.mend();
      if (node.isIdle) node.attach();
    },
  }),
  // Ends when a write has completed and is not durable yet.
  write: ({ cluster }) => {
    const { world, nodes, patience } = cluster;
    cluster.commit();
    const end = world.now() + patience;
    while (!nodes.some(({ application }) => application.isFlushing) && world.step(end));
  },
  'break-fencing': (args) => void (args.cluster.fenceAgent.brokenAnswer = args.number()),
  'mend-fencing': ({ cluster }) => void (cluster.fenceAgent.brokenAnswer = undefined),
};
