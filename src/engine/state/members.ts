/** The partition this node was last part of (engine.md 7.6). */
import { ConnectionState } from '../../control/contract/states';
import { type ChangeOptions } from '../model/change-options';
import { markDirty, persistForQuorum } from '../model/meta-data';
import { ownNode, type Resource } from '../model/objects';
import { type StateChange } from '../model/state-change';
import { complement, hasNode, NO_NODES, nodeBit, type NodeMask } from '../node-mask';

function connectedNodes({ connections }: Resource): NodeMask {
  let mask = NO_NODES;
  for (const { now, peerNodeId } of connections)
    if (now.cstate === ConnectionState.Connected) mask |= nodeBit(peerNodeId);
  return mask;
}

export function setMembers(resource: Resource, members: NodeMask): void {
  const before = resource.members;
  if (before === members) return;
  resource.members = members;
  const gone = (before | resource.reachedByOthers) & complement(members);
  resource.leftTogether = gone === NO_NODES ? resource.leftTogether & complement(members) : gone;
  const reached = members & complement(connectedNodes(resource));
  for (const device of resource.devices) {
    device.mayHaveMetOthers |= reached;
    if (device.backing === undefined) continue;
    device.backing.superblock.members = members;
    markDirty(device);
    if (before === ownNode(resource)) persistForQuorum(device);
  }
}

/**
 * Step 6 of the pipeline (engine.md 2.2): the coordinator knows the members, and so does who has quorum by what it commits; everybody adds
 * who has just connected.
 */
export function updateMembers(change: StateChange, options: ChangeOptions): void {
  const { resource } = change;
  const isQuorate = change.devices.every((node) => node.new.haveQuorum);
  let members = (options.twopc !== true || isQuorate ? options.reachable : undefined) ?? resource.members;
  for (const link of change.links) {
    if (link.old.cstate < ConnectionState.Connected && link.new.cstate === ConnectionState.Connected) {
      members |= nodeBit(link.connection.peerNodeId);
    }
  }
  setMembers(resource, members);
}

/**
 * A participant's COMMIT names the reachable nodes, before the change itself is looked at: they become the members if
 * this node is quorate on all devices, or a neighbour that is quorate on all volumes is among them.
 */
export function adoptMembers(resource: Resource, reachable: NodeMask): void {
  const quorate = resource.devices.every((device) => device.now.haveQuorum);
  const quorateNeighbour = resource.connections.some(
    (connection) =>
      hasNode(reachable, connection.peerNodeId) &&
      connection.now.cstate === ConnectionState.Connected &&
      connection.peerDevices.length > 0 &&
      connection.peerDevices.every((peerDevice) => peerDevice.session.peerQuorate),
  );
  if (quorate || quorateNeighbour) setMembers(resource, reachable);
  resource.reachedByOthers = reachable & complement(resource.members);
}
