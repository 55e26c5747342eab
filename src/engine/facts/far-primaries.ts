/**
 * A far Primary is one that only other nodes reach. Its writes miss us, so a Secondary outdates its disk (engine.md 6.4). Two Primaries
 * that cannot reach each other may both have quorum: the one with the higher node id gives it up.
 */
import { ConnectionState, DiskState, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { directlyConnected, type PeerDevice, type Resource } from '../model/objects';
import { type OpenChange } from '../model/state-change';
import { complement, NO_NODES, type NodeMask } from '../node-mask';

/** The nodes that this one is not connected with after the change. */
export const distantNodes = (resource: Resource): NodeMask => complement(directlyConnected(resource, 'next'));

/** The Primaries of a two-phase commit that we have lost since its prepare: they may be far Primaries, or dead. */
export const lostSincePrepare = (resource: Resource, primaries: NodeMask): NodeMask =>
  primaries & resource.twopc.preparedAmong & complement(directlyConnected(resource));

/** Part of sanitize: a Primary yields quorum until it connects to the other Primary. If it is demoted first, its disks become Outdated. */
export function settleFarPrimaries(change: OpenChange): void {
  const state = change.new;
  const far = distantNodes(change.resource);
  state.farPrimaries &= far;
  state.yieldsTo &= change.resource.usesQuorum ? far : NO_NODES;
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

export const missesPrimary = ({ next }: Resource): boolean =>
  next.role !== Role.Primary && next.farPrimaries !== NO_NODES;

/**
 * We miss the writes of a far Primary, although some peer may report itself stable. That peer is a second Primary, or it does not see our
 * other peer, which gets those writes and counts our vote for them.
 */
export const missesFarWrites = (resource: Resource): boolean =>
  (missesPrimary(resource) || mayMissSecondPrimary(resource)) &&
  resource.connections.some(
    ({ next, peerDevices }) => next.peerRole === Role.Primary || peerDevices.some(writesWithOurVote),
  );

/** We have lost one of two Primaries, and the cluster has yet to tell whether it still writes to the other one. */
const mayMissSecondPrimary = ({ next, twopc, connections }: Resource): boolean =>
  next.role !== Role.Primary &&
  twopc.asksAboutLostPeer &&
  connections.some((one) => one.next.peerRole === Role.Primary && one.options.allowTwoPrimaries) &&
  connections.some((one) => one.next.cstate < ConnectionState.Connected && one.lastPeerRole === Role.Primary);

const writesWithOurVote = ({ resource, next, uuids }: PeerDevice): boolean =>
  resource.usesQuorum &&
  next.pdsk === DiskState.UpToDate &&
  uuids !== undefined &&
  (uuids.flags & UUID_FLAG.STABLE) === 0n;
