/** One block in the trace: who has what of it, who has marked it for whom, and of which generation the disks are. */
import {
  connectionStateName,
  diskStateName,
  replicationStateName,
  roleName,
} from '../../control/contract/states';
import { describeContent, recognise, sectorBytes, sectorsPerBlock } from '../model/tagged-sectors';
import { type Cluster } from './cluster';
import { type ClusterNode } from './cluster-node';

/** Enough to tell generations apart. */
const shortName = (uuid: bigint): string => (uuid >> 48n).toString(16).padStart(4, '0');

/** To be called after every event: a line for each host of which any of this has changed. */
export function blockWatcher(cluster: Cluster, block: number): () => void {
  const last = new Map<ClusterNode, string>();
  return () => {
    for (const node of cluster.nodes) {
      const line = describeNode(cluster, node, block);
      if (last.get(node) === line) continue;
      last.set(node, line);
      cluster.world.trace.line(() => `= ${node.name} ${line}`);
    }
  };
}

function describeNode(cluster: Cluster, node: ClusterNode, block: number): string {
  const { door, claims } = node;
  const role = door === undefined ? 'down' : `${roleName(door.role)} ${diskStateName(door.disk)}`;
  const generation = claims === undefined ? '-' : shortName(claims.superblock.currentUuid);
  const history = claims?.superblock.historyUuids.filter((uuid) => uuid !== 0n).map(shortName) ?? [];
  const peers = cluster.peersOf(node).map((peer) => describePeer(node, peer, block));
  return `${role} | ${contents(node, block)} | ${generation} (${history.slice(0, 3).join(' ')}) | ${peers.join(' | ')}`;
}
/** "1 Established UpToDate 4f0a*": the generation in the slot of the bitmap, and a star if the block is marked there. */
function describePeer(node: ClusterNode, peer: ClusterNode, block: number): string {
  const { claims } = node;
  const slot = claims?.superblock.peers[peer.nodeId];
  const marked = slot !== undefined && slot.bitmapIndex >= 0 && claims?.isMarked(slot.bitmapIndex, block);
  const view = node.viewOf(peer);
  const link =
    view === undefined
      ? '-'
      : view.repl > 0
        ? `${replicationStateName(view.repl)} ${diskStateName(view.pdsk)}`
        : `${connectionStateName(view.cstate)} ${diskStateName(view.pdsk)}`;
  return `${peer.nodeId} ${link} ${shortName(slot?.bitmapUuid ?? 0n)}${marked ? '*' : ''}`;
}
export function contents(node: ClusterNode, block: number): string {
  if (node.isDiskless) return 'no disk';
  const first = block * sectorsPerBlock;
  const bytes = node.metadata.medium.readNow(first * sectorBytes, sectorsPerBlock * sectorBytes);
  const found = Array.from({ length: sectorsPerBlock }, (_, i) =>
    describeContent(recognise(bytes, i, first + i)),
  );
  return [...new Set(found)].join(', ');
}
