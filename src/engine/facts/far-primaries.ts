/**
 * A far Primary is one that only other nodes reach. It writes without us, so a Secondary outdates its disk (engine.md 6.4). Two Primaries
 * that are far from each other may both have quorum: the one with the higher node id gives it up.
 */
import { ConnectionState, DiskState, Role } from '../../control/contract/states';
import { directlyConnected, ownNode, type Resource } from '../model/objects';
import { type OpenChange } from '../model/state-change';
import { complement, NO_NODES, nodeBit, type NodeMask } from '../node-mask';

/** This node, and those that it is connected with after the change. */
export function neighbours(resource: Resource): NodeMask {
  let mask = ownNode(resource);
  for (const { next, peerNodeId } of resource.connections)
    if (next.cstate === ConnectionState.Connected) mask |= nodeBit(peerNodeId);
  return mask;
}

/** Those of a two-phase commit's Primaries that we have lost since it was prepared: they may be far, or dead. */
export const lostSincePrepare = (resource: Resource, primaries: NodeMask): NodeMask =>
  primaries & resource.twopc.preparedAmong & complement(directlyConnected(resource));

/** Sanitize: a Primary yields until it has shaken hands with the other one, or is demoted with data that may be old. */
export function settleFarPrimaries(change: OpenChange): void {
  const state = change.new;
  const far = complement(neighbours(change.resource));
  state.farPrimaries &= far;
  state.yieldsTo &= !change.resource.usesQuorum ? NO_NODES : far;
  if (state.yieldsTo === NO_NODES || state.role === Role.Primary) return;
  state.yieldsTo = NO_NODES;
  for (const node of change.devices)
    if (node.new.disk > DiskState.Outdated) node.new.disk = DiskState.Outdated;
}

/** We are Primary and have lost another Primary: the cluster is being asked which of both keeps quorum. */
export const awaitsPrecedence = ({ now, usesQuorum, twopc, connections }: Resource): boolean =>
  now.role === Role.Primary &&
  usesQuorum &&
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
