/**
 * A far Primary is one that only other nodes reach. It writes without us, so a Secondary outdates its disk (engine.md 6.4). Two Primaries
 * that are far from each other may both have quorum: the one with the higher node id gives it up.
 */
import { ConnectionState, DiskState, Role } from '../../control/contract/states';
import { complement, hasNode, NO_NODES, nodeBit, type NodeMask, nodesIn } from '../node-mask';
import { type Device, ownNode, type Resource, wantsBitmap } from '../objects';
import { QUORUM_OFF } from '../options';
import { type OpenChange } from './state-change';

/** Part of the edit that commits a two-phase commit. `areIncapable`: no Primary has data to write to. */
export function noteFarPrimaries(resource: Resource, primaries: NodeMask, areIncapable: boolean): void {
  const far = areIncapable ? NO_NODES : primaries & complement(neighbours(resource));
  resource.next.farPrimaries = far;
  if (resource.next.role === Role.Primary) {
    for (const node of nodesIn(far))
      if (hasPrecedence(resource, node)) resource.next.yieldsTo |= nodeBit(node);
    return;
  }
  if (far === NO_NODES) return;
  for (const device of resource.devices)
    if (device.next.disk > DiskState.Outdated && !mayBeItsOnlyDisk(device, far))
      device.next.disk = DiskState.Outdated;
}

/** This node, and those that it is connected with after the change. */
function neighbours(resource: Resource): NodeMask {
  let mask = ownNode(resource);
  for (const { next, peerNodeId } of resource.connections)
    if (next.cstate === ConnectionState.Connected) mask |= nodeBit(peerNodeId);
  return mask;
}

/** Two diskless Primaries need no link between them. With resource-and-stonith the fence-peer handler picks the survivor. */
function hasPrecedence(resource: Resource, node: number): boolean {
  const connection = resource.connectionTo(node);
  if (resource.options.quorum === QUORUM_OFF || node > resource.nodeId || connection === undefined)
    return false;
  if (connection.options.fencing === 'resource-and-stonith') return false;
  return connection.peerDevices.some((peer) => wantsBitmap(peer) || !peer.device.options.intentionalDiskless);
}

/** The Primary has voted before it noticed that it lost us. Our own two-phase commit, which is waiting its turn, tells it and decides. */
function mayBeItsOnlyDisk({ resource, now, peerDevices }: Device, far: NodeMask): boolean {
  const { twopc } = resource;
  if (now.disk !== DiskState.UpToDate || !twopc.remoteActive || !twopc.asksAboutLostPeer) return false;
  return peerDevices.every(({ now: { pdsk }, connection, peerNodeId }) =>
    hasNode(far, peerNodeId) ? connection.lastPeerRole === Role.Primary : pdsk !== DiskState.UpToDate,
  );
}

/** Sanitize: a Primary yields until it has shaken hands with the other one, or is demoted with data that may be old. */
export function settleFarPrimaries(change: OpenChange): void {
  const state = change.new;
  const far = complement(neighbours(change.resource));
  state.farPrimaries &= far;
  state.yieldsTo &= change.resource.options.quorum === QUORUM_OFF ? NO_NODES : far;
  if (state.yieldsTo === NO_NODES || state.role === Role.Primary) return;
  state.yieldsTo = NO_NODES;
  for (const node of change.devices)
    if (node.new.disk > DiskState.Outdated) node.new.disk = DiskState.Outdated;
}

/** We are Primary and have lost another Primary: which of both goes on is being asked. */
export const awaitsPrecedence = ({ now, options, twopc, connections }: Resource): boolean =>
  now.role === Role.Primary &&
  options.quorum !== QUORUM_OFF &&
  twopc.asksAboutLostPeer &&
  connections.some(
    ({ now: { cstate }, lastPeerRole }) =>
      cstate < ConnectionState.Connected && lastPeerRole === Role.Primary,
  );

/** We get the writes of one Primary and miss those of another, although the first calls itself stable. */
export const missesOnePrimary = ({ next, connections }: Resource): boolean =>
  next.role !== Role.Primary &&
  next.farPrimaries !== NO_NODES &&
  connections.some((connection) => connection.next.peerRole === Role.Primary);
