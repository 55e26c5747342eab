/** What `drbdadm status` would show on a node of a managed cluster. */
import { ConnectionState, diskStateName } from '../../contract/states';
import { linkOf } from '../cluster/engine-view';
import { type ManagedNode } from './managed-node';

interface PeerStatus {
  readonly peer: number;
  readonly link: string;
  readonly disk: string;
}
export interface NodeStatus {
  readonly role: 'Primary' | 'Secondary' | 'down';
  readonly disk: string;
  readonly quorum: boolean;
  readonly suspended: boolean;
  readonly peers: readonly PeerStatus[];
}

export const isConnected = ({ link }: PeerStatus): boolean => link !== 'StandAlone' && link !== 'Connecting';

export function statusOf(node: ManagedNode): NodeStatus {
  const { device } = node;
  if (device === undefined)
    return { role: 'down', disk: 'DUnknown', quorum: false, suspended: false, peers: [] };
  return {
    role: node.isPrimary ? 'Primary' : 'Secondary',
    disk: diskStateName(device.now.disk),
    quorum: device.now.haveQuorum,
    suspended: device.resource.isSuspended,
    peers: node.peers.flatMap((peer) => {
      const view = node.viewOf(peer);
      return view === undefined
        ? []
        : { peer: peer.index, link: linkOf(view), disk: diskStateName(view.pdsk) };
    }),
  };
}

/** A number that changes with the status. It is asked for after most events, so it allocates nothing. */
export function statusHash({ device }: ManagedNode): number {
  if (device === undefined) return 0;
  const { resource, now } = device;
  let hash =
    1 + resource.now.role + 4 * now.disk + 64 * Number(now.haveQuorum) + 128 * Number(resource.isSuspended);
  for (const peer of device.peerDevices) {
    const { cstate, peerRole } = peer.connection.now;
    const word =
      peer.now.repl +
      32 * peer.now.pdsk +
      512 * peerRole +
      2048 * Number(cstate === ConnectionState.StandAlone);
    hash = (Math.imul(hash, 8191) + word) | 0;
  }
  return hash;
}
