/** One block in the trace: who has what of it, where it is out of sync, and the UUIDs of the disks. */
import { connectionStateName, diskStateName, replicationStateName, roleName } from '../../contract/states';
import { contentsOf, describeContent, sectorBytes, sectorsPerBlock } from '../checker/tagged-sectors';
import { type Cluster } from './cluster';
import { type Node } from './node';

/** Enough to tell generations apart. */
const shortName = (uuid: bigint): string => (uuid >> 48n).toString(16).padStart(4, '0');

/** After every event, a line for each host of which any of this has changed. */
export function watchBlock(cluster: Cluster, block: number): void {
  const { world } = cluster;
  const check = world.observer;
  const last = new Map<Node, string>();
  world.observer = () => {
    for (const node of cluster.nodes) {
      const line = describeNode(node, block);
      if (last.get(node) === line) continue;
      last.set(node, line);
      world.trace.line(() => `= ${node.name} ${line}`);
    }
    check();
  };
}

function describeNode(node: Node, block: number): string {
  const { engine } = node;
  const { claims } = node.disk;
  const role = engine === undefined ? 'down' : `${roleName(engine.role)} ${diskStateName(engine.disk)}`;
  const generation = claims === undefined ? '-' : shortName(claims.superblock.currentUuid);
  const history = claims?.superblock.historyUuids.filter((uuid) => uuid !== 0n).map(shortName) ?? [];
  const peers = node.peers.map((peer) => describePeer(node, peer, block));
  return `${role} | ${contents(node, block)} | ${generation} (${history.slice(0, 3).join(' ')}) | ${peers.join(' | ')}`;
}
/** "1 Established UpToDate 4f0a*": the peer's bitmap UUID, and a star if the block is out of sync. */
function describePeer(node: Node, peer: Node, block: number): string {
  const { claims } = node.disk;
  const slot = claims?.superblock.peers[peer.nodeId];
  const isSet = slot !== undefined && slot.bitmapIndex >= 0 && claims?.isSet(slot.bitmapIndex, block);
  const view = node.viewOf(peer);
  const state = view && (view.repl > 0 ? replicationStateName(view.repl) : connectionStateName(view.cstate));
  const link = view === undefined ? '-' : `${state} ${diskStateName(view.pdsk)}`;
  return `${peer.nodeId} ${link} ${shortName(slot?.bitmapUuid ?? 0n)}${isSet ? '*' : ''}`;
}
export function contents(node: Node, block: number): string {
  if (node.layout.diskless) return 'no disk';
  const bytes = node.disk.medium.readNow(
    block * sectorsPerBlock * sectorBytes,
    sectorsPerBlock * sectorBytes,
  );
  const first = block * sectorsPerBlock - node.cluster.unwrittenSectors;
  return [...new Set(contentsOf(bytes, first))].map(describeContent).join(', ');
}
