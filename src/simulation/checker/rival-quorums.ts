/** What must hold for the votes once a cluster has settled, whether or not anything is written. */
import { DiskState } from '../../contract/states';
import { absentNodes } from '../../engine/disk/superblock-writer';
import { hasNode, NO_NODES } from '../../engine/node-mask';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { isConnected, storedTwoQuorums } from './stored-invariants';

const couldWrite = ({ device }: ManagedNode): boolean => device?.now.haveQuorum === true && device.hasData;

function partitionOf(first: ManagedNode): Set<ManagedNode> {
  const nodes = new Set([first]);
  for (const node of nodes) for (const peer of node.peers) if (isConnected(node, peer)) nodes.add(peer);
  return nodes;
}

function rivalPartition(node: ManagedNode): string | undefined {
  const partition = partitionOf(node);
  const rival = node.peers.find((peer) => couldWrite(peer) && !partition.has(peer));
  return rival && `${node.letter} and ${rival.letter} have quorum and data, without each other`;
}

/** The node would let all its peers leave, yet an absent disk would make them UpToDate again. */
function uncountedVoter(node: ManagedNode): string | undefined {
  const superblock = node.device?.backing?.superblock;
  if (superblock === undefined || !node.diskIsUpToDate) return undefined;
  const absent = node.peers.filter((peer) => !peer.layout.diskless && !isConnected(node, peer));
  const leftOut = absentNodes({ ...superblock, members: NO_NODES });
  if (!absent.every(({ nodeId }) => hasNode(leftOut, nodeId))) return undefined;
  const rival = absent.find(
    ({ diskState, disk }) => diskState > DiskState.Outdated && disk.currentUuid === node.disk.currentUuid,
  );
  return rival && `${node.letter} counts ${rival.letter} as Outdated, which is not, and has the same UUID`;
}

export function checkVotes(cluster: ManagedCluster): void {
  const ofNodes = cluster.nodes
    .filter(couldWrite)
    .map((node) => rivalPartition(node) ?? uncountedVoter(node));
  const wrong = ofNodes.find(Boolean) ?? storedTwoQuorums(cluster);
  if (wrong !== undefined) cluster.report('broken-invariant', wrong);
}
