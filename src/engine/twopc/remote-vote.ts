/** A participant's own vote. */
import { StateCode, stateCodeText } from '../../contract/codes';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { currentUuidOf, isDetached, isSetTo, isTakenForUpToDate } from '../facts/data-trust';
import { actsAsEstablished, isInResync, isStartingSync } from '../facts/derived';
import { hasUuidUnderWay } from '../facts/followers';
import { isAboutToLeaveBehind, needsUuidBeforePeerLeaves } from '../facts/left-in-order';
import { hasOwnData } from '../facts/node-data';
import { openersInShort } from '../facts/opener-texts';
import { hasCopiesWithout } from '../facts/quorum-view';
import { changedField } from '../model/change-words';
import { sameUuid } from '../model/lineage';
import { logLine } from '../model/object-log';
import { type Connection, type Device, type PeerDevice, type Resource, wantsBitmap } from '../model/objects';
import { noteRefusal } from '../model/refusals';
import { type RemoteTransaction, type Vote } from '../model/twopc-state';
import { agreesToResize } from '../size/cluster-resize';
import { yieldToNewerData } from '../state/force-secondary';
import { changeState } from '../state/transaction';
import { editRemoteChange, foreseenTarget, joiningPeer, remoteOptions } from './remote-edit';

/** Would the change be possible here? (engine.md 7.3 step 5) */
export function validate(remote: RemoteTransaction): Vote {
  const { resource, affected } = remote;
  if (remote.resize !== undefined) {
    const device = resource.volume(remote.packet.volume);
    return device && agreesToResize(device, remote.resize.ddsFlags, remote.parents) ? 'yes' : 'no';
  }
  if (isFarPromotion(remote) && resource.devices.some(hasUuidUnderWay)) return 'retry';
  if (affected === undefined && isFarPromotion(remote)) return vote(remote, checkFarPromotion(resource));
  if (affected && (isOfferOfOtherData(remote, affected) || isOfferOfOldData(remote, affected))) return 'no';
  if (isOfferBeforeOurEnd(remote) || countsOnFormerState(remote)) return 'retry';
  if (takesCopiesFromPrimary(remote)) return vote(remote, StateCode.NoQuorum);
  const options = { ...remoteOptions(remote), prepare: true };
  const code = changeState(resource, options, () => editRemoteChange(remote));
  if (code >= StateCode.Success && createsUuidFirst(remote, needsUuidBeforePeerLeaves)) return 'retry';
  if (code === StateCode.NoQuorum) {
    if (createsUuidFirst(remote, isAboutToLeaveBehind)) return 'retry';
    if (affected === undefined && waitsForResyncOfPeers(remote)) return 'yes';
  }
  const joining = joiningPeer(remote);
  if (joining === undefined) return vote(remote, code);
  if (code === StateCode.PrimaryReader) noteRefusal(joining, { kind: 'held-open' });
  if (code === StateCode.TwoPrimaries) noteRefusal(joining, { kind: 'two-primaries' });
  // The other Primary was promoted while we had no quorum. It need not have written yet, so the UUIDs may tell nothing.
  const [first] = joining.peerDevices;
  const isSuspended = resource.now.suspQuorum && resource.isPrimary;
  if (code === StateCode.TwoPrimaries && isSuspended && first !== undefined) yieldToNewerData(first);
  return vote(remote, code);
}

/** The initiator, if it disconnects from this node. */
const leavingPeer = ({ affected, word }: RemoteTransaction): Connection | undefined =>
  changedField(word, 'conn') === ConnectionState.TearDown ? affected : undefined;

/** A Primary that has not written yet can let a peer leave once that peer has a newer UUID than the disks that left earlier. */
function createsUuidFirst(remote: RemoteTransaction, isDue: (device: Device) => boolean): boolean {
  const { resource } = remote;
  if (!leavingPeer(remote)) return false;
  const devices = resource.devices.filter(isDue);
  for (const device of devices) resource.host.actions.createNeededUuid(device);
  return devices.length > 0;
}

/** A diskless Primary that can suspend I/O accepts a resync by bitmap: its peers try to resync their bits only once, after they connect. */
function waitsForResyncOfPeers(edit: RemoteTransaction): boolean {
  const target = foreseenTarget(edit);
  if (target === undefined || isStartingSync(changedField(edit.packet, 'conn') ?? 0)) return false;
  return isDetached(target.device.now.disk) && edit.resource.options.onNoQuorum === 'suspend-io';
}

/**
 * The initiator offers a resync, but does not know that we have taken another UUID since its last comparison. Its data are older, or a
 * pending comparison will decide.
 */
function isOfferOfOtherData({ packet, word }: RemoteTransaction, initiator: Connection): boolean {
  if (changedField(word, 'conn') !== ReplicationState.WFBitMapT) return false;
  const source = initiator.peerDevice(packet.volume);
  if (source?.uuids === undefined || !actsAsEstablished(source.now.repl)) return false;
  return hasOwnData(source.device) && !sameUuid(currentUuidOf(source.device), source.peerUuid);
}

/** A Primary writes to our disk and may have lost the initiator, whose resync would overwrite those writes with old data. */
function isOfferOfOldData({ packet, word, resource }: RemoteTransaction, initiator: Connection): boolean {
  const conn = changedField(word, 'conn');
  if (conn !== ReplicationState.WFBitMapT && conn !== ReplicationState.StartingSyncT) return false;
  const source = initiator.peerDevice(packet.volume);
  const hasOtherPrimary = resource.connections.some(
    (other) => other !== initiator && other.now.peerRole === Role.Primary,
  );
  const isOlder = source?.device.now.disk === DiskState.UpToDate && source.now.pdsk !== DiskState.UpToDate;
  return hasOtherPrimary && isOlder;
}

/** The initiator has finished a resync while our before-resync handler still runs. Its new request would be mistaken for that resync. */
function isOfferBeforeOurEnd({ affected, packet }: RemoteTransaction): boolean {
  const peer = affected?.peerDevice(packet.volume);
  const isResync = (changedField(packet, 'conn') ?? 0) > ReplicationState.Established;
  return isResync && peer?.decision?.endedAs !== undefined && isInResync(peer.now.repl);
}

/** A node wants to be promoted, and has not been told yet that our disk is no longer UpToDate, or that it has newer data. */
function countsOnFormerState(remote: RemoteTransaction): boolean {
  const initiator = remote.resource.connectionTo(remote.packet.initiatorNodeId);
  const isForced = changedField(remote.packet, 'disk') === DiskState.UpToDate;
  const isMisled = (peer: PeerDevice): boolean =>
    peer.now.repl > ReplicationState.Off &&
    (peer.now.pdsk === DiskState.UpToDate
      ? !isForced && hasMissedOurUuid(peer)
      : isTakenForUpToDate(peer) || (!isForced && (mayOvertakeState(peer) || isOlderThanItSays(peer))));
  return isFarPromotion(remote) && initiator?.peerDevices.some(isMisled) === true;
}

/** A Primary has created our current UUID without this peer. The stored vote refuses such a disk only when it connects. */
const hasMissedOurUuid = ({ resource, device, slot, peerUuid }: PeerDevice): boolean =>
  resource.usesQuorum &&
  !resource.isPrimary &&
  isSetTo(slot?.bitmapUuid ?? 0n, peerUuid) &&
  !sameUuid(peerUuid, currentUuidOf(device));

/** We gave our vote to this disk since our exposed UUID outdates it. It may have compared with what we sent in an aborted handshake. */
const isOlderThanItSays = ({ resource, device, now, reportedDisk }: PeerDevice): boolean =>
  resource.usesQuorum &&
  isDetached(device.now.disk) &&
  now.pdsk === DiskState.Outdated &&
  reportedDisk === DiskState.UpToDate;

/**
 * Our disk has just ceased to be UpToDate, and the peer may rely on it: our vote, on the control stream, would overtake the P_STATE. Beside
 * a Consistent disk, others have lost the same Primary. This lasts only for `timeout`, since the peer may reach a disk that we do not.
 */
const mayOvertakeState = ({ device, connection, announced }: PeerDevice): boolean =>
  device.now.disk < DiskState.UpToDate &&
  device.resource.time - announced.upToDateUntil < connection.options.timeout * 100 &&
  (device.now.disk === DiskState.Consistent || device.peerDevices.every(hasNoGoodDisk));

const hasNoGoodDisk = (peer: PeerDevice): boolean =>
  peer.now.pdsk === DiskState.DUnknown ? !wantsBitmap(peer) : peer.now.pdsk <= DiskState.Outdated;

export const isFarPromotion = (remote: RemoteTransaction): boolean =>
  changedField(remote.packet, 'role') === Role.Primary && !remote.isConnect;

function checkFarPromotion({ now, connections, devices }: Resource): StateCode {
  if (now.role !== Role.Primary) return StateCode.Success;
  if (!connections.some(({ options }) => options.allowTwoPrimaries)) return StateCode.TwoPrimaries;
  const diskful = devices.some((device) => device.now.disk > DiskState.Diskless);
  return diskful ? StateCode.WeaklyConnected : StateCode.Success;
}

function vote(remote: RemoteTransaction, code: number): Vote {
  if (code >= StateCode.Success) return 'yes';
  const { resource } = remote;
  logLine(resource, 'info', `State change failed: ${stateCodeText(code)} (${code})`, {
    kind: 'change-refused',
    code,
  });
  if (code === StateCode.NoUpToDateDisk || code === StateCode.PrimaryReader)
    for (const device of resource.devices)
      if (device.openCount > 0) logLine(device, 'info', `Held open by${openersInShort(device)}`);
  return code === StateCode.InTransientState ? 'retry' : 'no';
}

/**
 * A Primary refuses a peer's command that would leave fewer copies than `quorum-minimum-redundancy` requires. Its own quorum does not show
 * that in two cases: a diskless Primary has quorum as long as its peers report it, and a disk that is only cut off is Outdated just like
 * one that has left.
 */
function takesCopiesFromPrimary(edit: RemoteTransaction): boolean {
  const { resource, affected, word, packet } = edit;
  if (!resource.isPrimary || !resource.requiresCopies || waitsForResyncOfPeers(edit)) return false;
  const leaving = leavingPeer(edit);
  const isNeeded = (copy: PeerDevice | undefined): boolean =>
    copy?.now.pdsk === DiskState.UpToDate &&
    copy.device.now.haveQuorum &&
    !hasCopiesWithout(copy, leaving ? 'node' : 'disk');
  if (leaving) return leaving.peerDevices.some(isNeeded);
  if (affected === undefined) return isNeeded(foreseenTarget(edit));
  return (
    changedField(word, 'peerDisk') === DiskState.Detaching && isNeeded(affected.peerDevice(packet.volume))
  );
}
