/** Steps that move the application on purpose: a switch-over, or the live migration of a virtual machine with two Primaries. */
import { roleRequest } from '../cluster/requests';
import { type Arguments } from '../history/arguments';
import { onHost, type Steps } from '../history/steps';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';

/** Milliseconds that the application gets to finish its requests, and that the old node then leaves to the new one. */
const [DRAIN, BACK_OFF] = [2000, 5000];

const serverOf = ({ nodes }: ManagedCluster): ManagedNode | undefined =>
  nodes.find((node) => node.isPrimary && node.application.isRunning && node.isIdle);

export const canSwitchTo = (node: ManagedNode): boolean =>
  node.isIdle && serverOf(node.cluster) !== undefined;
export const canBeSecondPrimary = (node: ManagedNode): boolean =>
  canSwitchTo(node) && !node.isPrimary && !node.cluster.nodes.some(({ isStandby }) => isStandby);
export const canTakeOver = (node: ManagedNode): boolean =>
  canSwitchTo(node) && node.isStandby && node.isPrimary && serverOf(node.cluster) !== node;

export const canReopen = (node: ManagedNode): boolean => serverOf(node.cluster) === node;

/** The application finishes what it has begun. False if it does not, or its node fails meanwhile. */
function drain(node: ManagedNode): boolean {
  const { cluster, application } = node;
  const { world, isIdle } = cluster;
  cluster.isIdle = true;
  const end = world.now() + DRAIN;
  while (application.isWaiting && world.step(end));
  cluster.isIdle = isIdle;
  return node.application === application && node.isIdle && application.isServing;
}

/** Unmounts on one node, and mounts on this one at once. */
function switchOver(node: ManagedNode): boolean {
  const { manager } = node.cluster;
  const server = serverOf(node.cluster);
  if (server === undefined || !drain(server)) return false;
  manager.demote(server, () => {
    if (node.isIdle) node.later(0, () => manager.moveTo(node));
    manager.lookAt(server, BACK_OFF);
  });
  return true;
}

/** With auto-promote: the next user comes while the demotion for the last one's sake may be under way. */
function reopen(node: ManagedNode, args: Arguments): boolean {
  const milliseconds = args.number();
  if (!canReopen(node) || !drain(node)) return false;
  node.application.stop();
  if (!node.alive) return true;
  node.pending++;
  node.later(milliseconds, () => node.application.start(() => void node.pending--));
  return true;
}

/** As QEMU does: the guest is paused and flushed, and goes on here. The node that it has left stays Primary until `end-migration`. */
function handOver(node: ManagedNode): boolean {
  const server = serverOf(node.cluster);
  if (server === undefined || !canTakeOver(node) || !drain(server)) return false;
  for (const volume of node.cluster.volumes) server.application.flush(volume, () => undefined);
  if (!drain(server) || !node.isIdle || !node.isPrimary) return false;
  [server.isStandby, node.isStandby] = [true, false];
  server.application.hasFailed = true;
  server.ask(roleRequest('primary'), () => server.application.isWaiting || server.application.stop());
  node.pending++;
  node.application.start(() => void node.pending--);
  return true;
}

export const migrationSteps: Steps<ManagedCluster> = onHost<ManagedCluster>({
  'switch-over': switchOver,
  reopen,
  promote: (node) => !node.isPrimary && node.cluster.manager.moveTo(node),
  'second-primary': (node) => {
    if (!canBeSecondPrimary(node)) return false;
    node.isStandby = true;
    return node.ask(roleRequest('primary'));
  },
  'hand-over': handOver,
  'end-migration': (node) => {
    node.isStandby = false;
    node.cluster.manager.lookAt(node, 0);
  },
});
