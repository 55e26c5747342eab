/** Is the cluster healthy: all connected, UpToDate and in sync, on every volume? */
import { DiskState, diskStateName, ReplicationState, replicationStateName } from '../../contract/states';
import { outOfSyncBits } from '../../engine/model/meta-data';
import { type Device } from '../../engine/model/objects';
import { type Cluster } from '../cluster/cluster';
import { linkOf } from '../cluster/engine-view';
import { type Node } from '../cluster/node';

/** Without a connection to the Primary a node is Outdated by design. */
export function replicas({ nodes, nodesWithDisks }: Cluster): Node[] {
  const primary = nodes.find((node) => node.isPrimary);
  return nodesWithDisks.filter(
    (node) => primary === undefined || node === primary || primary.peers.includes(node),
  );
}

/** Why the cluster is not healthy, the most telling reason first. `ofUsers`: what the driver misses in its applications and commands. */
export function complaintsAbout(cluster: Cluster, ofUsers: readonly string[] = []): string[] {
  const { nodes } = cluster;
  const disks = replicas(cluster);
  const links = nodes.flatMap((node) =>
    node.peers.flatMap((peer) => {
      const view = node.viewOf(peer);
      const link = view === undefined ? 'Established' : linkOf(view);
      return link === 'Established' ? [] : `${node.letter} stays ${link} towards ${peer.letter}`;
    }),
  );
  const states = disks
    .filter((node) => node.diskState !== DiskState.UpToDate)
    .map((node) => `${node.letter} stays ${diskStateName(node.diskState)}`);
  const views = nodes
    .filter((node) => node.layout.diskless || disks.includes(node))
    .flatMap((node) =>
      node.peers
        .filter((peer) => disks.includes(peer))
        .flatMap((peer) => {
          const pdsk = node.viewOf(peer)?.pdsk ?? DiskState.DUnknown;
          if (pdsk !== DiskState.UpToDate)
            return `${node.letter} takes ${peer.letter} for ${diskStateName(pdsk)}`;
          return node.outOfSyncBits(peer) > 0
            ? `${node.letter} keeps out-of-sync bits for ${peer.letter}`
            : [];
        }),
    );
  const volumes = disks.flatMap((node) => ofFurtherVolumes(node, disks));
  return [...links, ...states, ...volumes, ...ofUsers, ...views];
}

function ofFurtherVolumes({ letter, device, peers }: Node, disks: readonly Node[]): string[] {
  const ofPeer = (volume: Device, other: Node): string | string[] => {
    const peer = volume.peerDeviceOf(other.nodeId);
    if (peer === undefined) return [];
    const { repl, pdsk } = peer.now;
    if (repl !== ReplicationState.Established)
      return `stays ${replicationStateName(repl)} towards ${other.letter}`;
    if (!disks.includes(other)) return [];
    if (pdsk !== DiskState.UpToDate) return `takes ${other.letter} for ${diskStateName(pdsk)}`;
    return outOfSyncBits(peer) > 0 ? `keeps out-of-sync bits for ${other.letter}` : [];
  };
  return (device?.resource.devices ?? [])
    .filter(({ vnr }) => vnr > 0)
    .flatMap((volume) =>
      [
        ...(volume.now.disk === DiskState.UpToDate ? [] : [`stays ${diskStateName(volume.now.disk)}`]),
        ...peers.flatMap((other) => ofPeer(volume, other)),
      ].map((text) => `volume ${volume.vnr} of ${letter} ${text}`),
    );
}

/** Where every node is meant to be up and connected to all others. */
export const isHealthy = (cluster: Cluster): boolean =>
  cluster.isInSync && complaintsAbout(cluster).length === 0;
