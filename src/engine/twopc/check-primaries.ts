/** May the cluster have the Primaries that it would have after a promotion or a connect (engine.md 7.2)? */
import { StateCode } from '../../contract/codes';
import { DiskState } from '../../contract/states';
import { isOpenReadOnly } from '../facts/derived';
import { type Connection, ownNode, type Resource } from '../model/objects';
import { noteRefusal } from '../model/refusals';
import { type ClusterChange, type ClusterOutcome } from '../model/twopc-state';
import { complement, hasNode, NO_NODES, type NodeMask, nodesIn } from '../node-mask';

const allowsTwo = ({ options }: Connection): boolean => options.allowTwoPrimaries;

export function checkPrimaries(resource: Resource, change: ClusterChange, outcome: ClusterOutcome): number {
  const excludesReaders = (peer: Connection): boolean =>
    !allowsTwo(peer) && hasNode(outcome.primaryNodes, peer.peerNodeId);
  const hasReaders = resource.devices.some(isOpenReadOnly);
  if (change.kind === 'connect' && hasReaders && resource.connections.some(excludesReaders))
    return StateCode.PrimaryReader;
  if (nodesIn(outcome.primaryNodes).length <= 1) return StateCode.ClusterWideSuccess;
  if (!resource.connections.some(allowsTwo)) return StateCode.TwoPrimaries;
  if ((outcome.primaryNodes & outcome.weakNodes) === NO_NODES) return StateCode.ClusterWideSuccess;
  const servers = complement(outcome.weakNodes);
  if (servers === NO_NODES) return StateCode.WeaklyConnected;
  const diskful = resource.devices.some((device) => device.now.disk > DiskState.Diskless);
  if (hasNode(outcome.primaryNodes, resource.nodeId) && diskful) return StateCode.WeaklyConnected;
  const serving = resource.connections.filter(({ peerNodeId }) => hasNode(servers, peerNodeId));
  return serving.every(allowsTwo) ? StateCode.ClusterWideSuccess : StateCode.TwoPrimaries;
}

/** A peer does not say why it refuses our connect, but its reply names the Primaries of its cluster. */
export function noteOtherPrimary(joining: Connection, primaryNodes: NodeMask): void {
  const { resource } = joining;
  const hasOther = (primaryNodes & ~ownNode(resource)) !== NO_NODES;
  if (hasOther && resource.isPrimary && !resource.connections.some(allowsTwo))
    noteRefusal(joining, { kind: 'two-primaries' });
}

/** Adds this node to the Primaries. If it has access to data, the nodes outside `reachable` will miss its writes. */
export function addOwnPrimary(resource: Resource, outcome: ClusterOutcome, reachable: NodeMask): void {
  outcome.primaryNodes |= ownNode(resource);
  const hasData = resource.now.yieldsTo === NO_NODES && resource.devices.some((device) => device.hasData);
  if (hasData) outcome.weakNodes |= complement(reachable);
}
