/** What an operator types when all faults are over and the cluster is not healthy. */
import { connectRequest, disconnectRequest } from '../../simulation/cluster/requests';
import { type ManagedCluster } from '../../simulation/managed/managed-cluster';
import { type ManagedNode } from '../../simulation/managed/managed-node';
import { isConnected, statusOf } from '../../simulation/managed/node-status';
import { settle } from '../../simulation/managed/settle';
import { type OperatorCommand } from '../outcome';
import { serversOf } from './recorder';

const typed = (nodes: readonly ManagedNode[], ...commands: OperatorCommand['command'][]): OperatorCommand[] =>
  nodes.flatMap(({ index }) => commands.map((command) => ({ node: index, command })));

const standsAlone = (node: ManagedNode): boolean => node.peers.some((peer) => node.standsAlone(peer));
const demotion = (node: ManagedNode): OperatorCommand[] =>
  node.isPrimary ? typed([node], node.application.isWaiting ? 'secondary --force' : 'secondary') : [];

/** The disk that lacks the fewest flushed writes; of equal ones, one that serves. */
function bestDisk({ nodesWithDisks, ledger }: ManagedCluster): ManagedNode | undefined {
  const lack = (node: ManagedNode): number =>
    ledger.missingIn(node.readWrittenArea()).length - Number(node.application.isServing) / 2;
  return nodesWithDisks.sort((one, two) => lack(one) - lack(two))[0];
}

function solveSplitBrain(cluster: ManagedCluster, survivor: ManagedNode): OperatorCommand[] {
  const apart = statusOf(survivor).peers.filter((one) => !isConnected(one));
  const victims = survivor.peers.filter(({ index }) => apart.some(({ peer }) => peer === index));
  const withDisks = victims.filter(({ layout }) => !layout.diskless);
  const others = cluster.nodes.filter((node) => !withDisks.includes(node) && standsAlone(node));
  return [
    ...victims.flatMap(demotion),
    ...typed(withDisks, 'disconnect'),
    ...typed(withDisks, 'connect --discard-my-data'),
    ...typed(others, 'connect'),
  ];
}

/** The mildest commands that have not been tried. None: no idea is left. */
export function nextCommands(cluster: ManagedCluster, tried: readonly OperatorCommand[]): OperatorCommand[] {
  const { nodes, findings } = cluster;
  const best = bestDisk(cluster);
  if (best === undefined) return [];
  const alone = nodes.filter(standsAlone);
  const isSplit = alone.length > 0 && findings.some(({ kind }) => kind === 'split-brain');
  const hasData = nodes.some(({ diskIsUpToDate }) => diskIsUpToDate);
  const behind = cluster.nodesWithDisks.filter(({ diskIsUpToDate }) => !diskIsUpToDate);
  const stuck = nodes.filter(({ isPrimary, application }) => isPrimary && !application.isServing);
  const demoted = [...stuck.flatMap(demotion), ...typed(alone, 'connect')];
  const choices = [
    isSplit ? solveSplitBrain(cluster, best) : [],
    // A Primary that has been replaced is refused for as long as it keeps its role.
    serversOf(cluster).length > 0 ? demoted : [],
    typed(alone, 'connect'),
    demoted,
    hasData || best.isPrimary ? [] : typed([best], 'primary --force'),
    typed(behind, 'disconnect', 'connect'),
  ];
  const isNew = ({ node, command }: OperatorCommand): boolean =>
    !tried.some((one) => one.node === node && one.command === command);
  return choices.find((commands) => commands.some(isNew)) ?? [];
}

export function runCommand(cluster: ManagedCluster, { node: index, command }: OperatorCommand): void {
  const node = cluster.nodes[index];
  if (node === undefined) return;
  if (command === 'primary --force') cluster.manager.promote(node, true);
  else if (command === 'secondary' || command === 'secondary --force')
    cluster.manager.demote(node, () => undefined);
  else if (command === 'disconnect') node.runAll(node.peers.map((peer) => disconnectRequest(peer)));
  else node.runAll(node.peers.map((peer) => connectRequest(peer, command !== 'connect')));
  cluster.world.run(100);
  cluster.world.runUntil(() => node.pending === 0, cluster.patience, 100);
}

/** The cluster manager is stopped until the nodes have had time to connect. */
export function runCommands(cluster: ManagedCluster, commands: readonly OperatorCommand[]): void {
  cluster.manager.isOn = false;
  for (const command of commands) runCommand(cluster, command);
  cluster.world.run(cluster.patience);
  cluster.manager.isOn = true;
  settle(cluster);
}
