import {
  connectionStateName,
  diskStateName,
  ReplicationState,
  replicationStateName,
  roleName,
} from '../../control/contract/states';
import { type Cluster } from './cluster';
import { type ClusterNode } from './cluster-node';
import { Violation } from './violation';

/** Simulated milliseconds until a cluster without faults must have come to rest. */
const timeToRest = 120_000;

export function allConnected(cluster: Cluster): boolean {
  return cluster.nodes.every((node) =>
    cluster.peersOf(node).every((peer) => node.viewOf(peer)?.repl === ReplicationState.Established),
  );
}
export function allInSync(cluster: Cluster): boolean {
  return cluster.nodes.every((node) => cluster.peersOf(node).every((peer) => node.seesInSync(peer)));
}
export function waitFor(cluster: Cluster, what: string, condition: () => boolean): void {
  if (cluster.world.runUntil(condition, timeToRest, 5)) return;
  const states = cluster.nodes.map((node) => describe(cluster, node)).join('; ');
  throw new Violation(`still waiting for ${what} after ${timeToRest / 1000} s: ${states}`);
}
export function describe(cluster: Cluster, node: ClusterNode): string {
  const { door } = node;
  if (door === undefined) return `${node.name} is down`;
  const links = cluster.peersOf(node).map((peer) => {
    const view = node.viewOf(peer);
    if (view === undefined) return `no connection to ${peer.name}`;
    const states = [
      connectionStateName(view.cstate),
      replicationStateName(view.repl),
      diskStateName(view.pdsk),
    ];
    return `${peer.name} ${states.join('/')}`;
  });
  const waiting = `${node.pending} commands, ${node.application.inFlight} requests`;
  return `${node.name} ${roleName(door.role)} ${diskStateName(door.disk)} ${links.join(' ')} ${waiting}`;
}
