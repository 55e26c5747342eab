/** What must hold when all faults are over. There are no exceptions for what the kernel module would do. */
import {
  DiskState,
  diskStateName,
  ReplicationState,
  replicationStateName,
} from '../../control/contract/states';
import { outOfSyncBits } from '../../engine/model/meta-data';
import { type Device } from '../../engine/model/objects';
import { letterOf } from '../cluster/layout';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { statusOf } from './node-status';

/** Without a connection to the Primary a node is Outdated by design. */
function replicas({ nodes, nodesWithDisks }: ManagedCluster): ManagedNode[] {
  const primary = nodes.find((node) => node.isPrimary);
  return nodesWithDisks.filter(
    (node) => primary === undefined || node === primary || primary.peers.includes(node),
  );
}

/** Why the cluster is not healthy, the most telling reason first. */
export function complaints(cluster: ManagedCluster): string[] {
  const { nodes } = cluster;
  const disks = replicas(cluster);
  const links = nodes.flatMap((node) =>
    statusOf(node)
      .peers.filter(({ link }) => link !== 'Established')
      .map(({ peer, link }) => `${node.letter} stays ${link} towards ${letterOf(peer)}`),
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
  const hanging = nodes.flatMap(({ application, pending, letter }) => [
    ...(application.isWaiting ? [`I/O hangs on ${letter}`] : []),
    ...(pending > 0 ? [`a command hangs on ${letter}`] : []),
  ]);
  const service = nodes.some(({ application }) => application.isServing) ? [] : ['nobody serves'];
  const volumes = disks.flatMap((node) => ofFurtherVolumes(node, disks));
  return [...links, ...states, ...volumes, ...hanging, ...service, ...views];
}

function ofFurtherVolumes({ letter, device, peers }: ManagedNode, disks: readonly ManagedNode[]): string[] {
  const ofPeer = (volume: Device, other: ManagedNode): string | string[] => {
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

/** Of a healthy cluster. */
export function checkDisks(cluster: ManagedCluster): void {
  let first: { readonly letter: string; readonly area: Uint8Array } | undefined;
  for (const node of replicas(cluster)) {
    const { letter } = node;
    const area = node.readWrittenArea();
    const [missing] = cluster.ledger.missingIn(area);
    first ??= { letter, area };
    if (missing !== undefined)
      cluster.report('lost-write', `${letter} is UpToDate and lacks flushed write ${missing.id}`);
    else if (Buffer.compare(first.area, area) !== 0)
      cluster.report('disks-differ', `${first.letter} and ${letter} are UpToDate and differ`);
  }
}
