/** What must hold in a managed cluster when all faults are over. There are no exceptions for what the kernel module would do. */
import { complaintsAbout } from '../checker/health';
import { type ManagedCluster } from './managed-cluster';

export function complaints(cluster: ManagedCluster): string[] {
  const { nodes } = cluster;
  const hanging = nodes.flatMap(({ application, pending, letter }) => [
    ...(application.isWaiting ? [`I/O hangs on ${letter}`] : []),
    ...(pending > 0 ? [`a command hangs on ${letter}`] : []),
  ]);
  const service =
    cluster.layout.isByHand === true || nodes.some(({ application }) => application.isServing)
      ? []
      : ['nobody serves'];
  const all = complaintsAbout(cluster, [...hanging, ...service]);
  // A slow verify may go on, but must hold up nothing else.
  return cluster.throttle === undefined ? all : all.filter((text) => !text.includes('stays Verify'));
}

export const hasThrottledResync = (cluster: ManagedCluster): boolean =>
  cluster.throttle !== undefined &&
  complaintsAbout(cluster).some((text) => text.includes('stays SyncTarget'));
