/** A participant's own vote. */
import { StateCode, stateCodeText } from '../../control/contract/codes';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../control/contract/states';
import { isAboutToLeaveBehind, needsUuidBeforePeerLeaves } from '../facts/left-in-order';
import { openersInShort } from '../facts/opener-texts';
import { changedField } from '../model/change-words';
import { logLine } from '../model/object-log';
import { type Device, type PeerDevice, type Resource } from '../model/objects';
import { noteRefusal } from '../model/refusals';
import { type RemoteTransaction, type Vote } from '../model/twopc-state';
import { yieldToNewerData } from '../state/force-secondary';
import { changeState } from '../state/transaction';
import { takesCopiesFromPrimary } from './needed-copies';
import { editRemoteChange, isOfferOfOldData, isOfferOfOtherData, waitsForResyncOfPeers } from './remote-edit';
import { voteOnResize } from './remote-resize';
import { isTakenForUpToDate } from '../facts/data-trust';

/** Would the change be possible here? (engine.md 7.3 step 5) */
export function validate(remote: RemoteTransaction): Vote {
  const { resource, affected } = remote;
  if (remote.resize !== undefined) return voteOnResize(remote, remote.resize);
  if (affected === undefined && isFarPromotion(remote)) return vote(remote, checkFarPromotion(resource));
  if (affected && (isOfferOfOtherData(remote.edit, affected) || isOfferOfOldData(remote.edit, affected)))
    return 'no';
  if (isOfferBeforeOurEnd(remote) || countsOnFormerState(remote)) return 'retry';
  if (takesCopiesFromPrimary(remote.edit)) return vote(remote, StateCode.NoQuorum);
  const code = changeState(
    resource,
    { tag: affected ? 'remote' : 'far-away', prepare: true, ignOutdFail: affected !== undefined },
    () => editRemoteChange(remote.edit, 'prepare', undefined),
  );
  if (code >= StateCode.Success && createsUuidFirst(remote, needsUuidBeforePeerLeaves)) return 'retry';
  if (code === StateCode.NoQuorum && createsUuidFirst(remote, isAboutToLeaveBehind)) return 'retry';
  if (code === StateCode.NoQuorum && affected === undefined && waitsForResyncOfPeers(remote.edit))
    return 'yes';
  if (!remote.isConnect || affected === undefined) return vote(remote, code);
  if (code === StateCode.PrimaryReader) noteRefusal(affected, { kind: 'held-open' });
  // The other Primary was promoted while we had no quorum. It need not have written yet, so the UUIDs may tell nothing.
  const [first] = affected.peerDevices;
  const isSuspended = resource.now.suspQuorum && resource.now.role === Role.Primary;
  if (code === StateCode.TwoPrimaries && isSuspended && first !== undefined) yieldToNewerData(first);
  return vote(remote, code);
}

/** A Primary that has not written yet can let a peer leave once that peer has a newer UUID than the disks that left earlier. */
function createsUuidFirst(
  { resource, affected, edit }: RemoteTransaction,
  isDue: (device: Device) => boolean,
): boolean {
  if (affected === undefined || changedField(edit.word, 'conn') !== ConnectionState.TearDown) return false;
  const devices = resource.devices.filter(isDue);
  for (const device of devices) resource.host.actions.createNeededUuid(device);
  return devices.length > 0;
}

/** The initiator has ended a resync that we begin only when our handler returns. We would mistake its new offer for that resync. */
function isOfferBeforeOurEnd({ affected, packet }: RemoteTransaction): boolean {
  const peer = affected?.peerDevice(packet.volume);
  const isResync = (changedField(packet, 'conn') ?? 0) > ReplicationState.Established;
  return isResync && peer?.decision?.endedAs !== undefined && peer.now.repl > ReplicationState.Established;
}

/** A node without good data of its own wants to be promoted, and has not been told yet that our disk is no longer UpToDate. */
function countsOnFormerState(remote: RemoteTransaction): boolean {
  const initiator = remote.resource.connectionTo(remote.packet.initiatorNodeId);
  const isMisled = (peer: PeerDevice): boolean =>
    peer.now.repl > ReplicationState.Off && peer.now.pdsk !== DiskState.UpToDate && isTakenForUpToDate(peer);
  return isFarPromotion(remote) && initiator?.peerDevices.some(isMisled) === true;
}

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
  logLine(resource, 'info', `State change failed: ${stateCodeText(code)} (${code})`);
  if (code === StateCode.NoUpToDateDisk || code === StateCode.PrimaryReader)
    for (const device of resource.devices)
      if (device.openCount > 0) logLine(device, 'info', `Held open by${openersInShort(device)}`);
  return code === StateCode.InTransientState ? 'retry' : 'no';
}
