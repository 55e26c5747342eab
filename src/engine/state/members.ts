/** The partition this node was last part of (engine.md 7.6). */
import { ConnectionState, DiskState } from '../../contract/states';
import { type Superblock09 } from '../../metadata/superblock-09';
import { DeviceFlag, PeerFlag } from '../../metadata/superblock-flags';
import { goesTo } from '../facts/transitions';
import { type ChangeOptions } from '../model/change-options';
import { markDirty, persistForQuorum } from '../model/meta-data';
import { type Device, ownNode, type PeerDevice, type Resource } from '../model/objects';
import { type DeviceChange, type StateChange } from '../model/state-change';
import { complement, hasNode, NO_NODES, nodeBit, type NodeMask, nodesOf } from '../node-mask';

export function noteLeftDisks(resource: Resource, nodes: NodeMask, areLeft: boolean): void {
  resource.leftDisks = areLeft ? resource.leftDisks | nodes : resource.leftDisks & ~nodes;
}

export function setMembers(resource: Resource, members: NodeMask): void {
  const before = resource.members;
  if (before === members) return;
  resource.members = members;
  const gone = (before | resource.reachedByOthers) & complement(members);
  resource.leftTogether = gone === NO_NODES ? resource.leftTogether & complement(members) : gone;
  resource.reachedByOthers &= complement(members);
  for (const device of resource.devices) {
    device.known.mayHaveMetOthers |= members;
    if (device.backing === undefined) continue;
    const { superblock } = device.backing;
    superblock.members = members;
    // A disk that is being attached still has the flag that it had with other members.
    if (!device.now.haveQuorum) superblock.flags = (superblock.flags & ~DeviceFlag.HAVE_QUORUM) >>> 0;
    markDirty(device);
    if (before === ownNode(resource)) persistForQuorum(device);
  }
}

/**
 * Step 6 of the pipeline (engine.md 2.2). The members become the reachable nodes on the coordinator, and on any node that has quorum after
 * the commit. Every node adds the peers that have just connected. One that gains quorum later adds the nodes that its neighbours reach: those
 * are in no other partition, and still vote.
 */
export function updateMembers(change: StateChange, options: ChangeOptions): void {
  const { resource } = change;
  const isQuorate = change.devices.every((node) => node.new.haveQuorum);
  const gainsQuorum = change.devices.some((node) => goesTo(node, 'haveQuorum', true));
  const former = resource.members | (gainsQuorum ? resource.reachedByOthers : NO_NODES);
  const members = (options.twopc !== true || isQuorate ? options.reachable : undefined) ?? former;
  const joining = change.links.filter((link) => goesTo(link, 'cstate', ConnectionState.Connected));
  const joined = nodesOf(joining.map(({ connection }) => connection));
  noteLeftDisks(resource, joined, false);
  setMembers(resource, members | joined);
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
      connection.peerDevices.every((peerDevice) => peerDevice.session.peerQuorate),
  );
  if (quorate || quorateNeighbour) setMembers(resource, reachable);
  resource.reachedByOthers = reachable & complement(resource.members);
}

/** Counts the peer as a voter again, even if the meta-data say that it left as Outdated. */
export function countAsVoter({ slot, resource, peerNodeId }: PeerDevice): void {
  if (slot !== undefined) slot.flags = (slot.flags & ~PeerFlag.OUTDATED) >>> 0;
  setMembers(resource, resource.members | nodeBit(peerNodeId));
}

/** A disk that was the only member, UpToDate and with quorum, has quorum again when it is attached. */
export function loadQuorum(device: Device, { members, flags }: Superblock09): void {
  const needed = DeviceFlag.HAVE_QUORUM | DeviceFlag.WAS_UP_TO_DATE;
  device.restoreQuorum = members === ownNode(device.resource) && (flags & needed) === needed;
}
/** Part of every commit. */
export function reviewRestoredQuorum(node: DeviceChange): void {
  const { device } = node;
  const isVoid = goesTo(node, 'haveQuorum', true) || node.new.disk < DiskState.UpToDate;
  if (isVoid && node.old.disk >= DiskState.Negotiating) device.restoreQuorum = false;
  // Once the device has quorum by itself, the quorum stored before the reboot no longer matters.
  if (node.new.quorum && node.new.disk >= DiskState.Negotiating) device.restoreQuorum = false;
}

/** Called when the node gets a bitmap UUID. Unless it is a member, it cannot meet any of our partition unnoticed from now on. */
export function noteLeftBehind(device: Device, node: number): void {
  if (!hasNode(device.resource.members, node)) device.known.mayHaveMetOthers &= ~nodeBit(node);
}
