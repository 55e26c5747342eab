/** The soft rules of a peer device (engine.md 2.5, V17-V29). */
import { StateCode } from '../../contract/codes';
import { DiskState, ReplicationState, Role } from '../../contract/states';
import {
  isAheadOrBehind,
  isBitmapExchange,
  isOrBecomesAnyTarget,
  isStartingSync,
  isSyncSource,
  isSyncTarget,
  isVerify,
} from '../facts/derived';
import { becomes, enters, getsOutdated, goes } from '../facts/transitions';
import { type ChangeOptions } from '../model/change-options';
import { wantsBitmap } from '../model/objects';
import { type DeviceChange, type PeerDeviceChange, type Side, type StateChange } from '../model/state-change';
import { NO_NODES } from '../node-mask';

const { Established, Off, WFBitMapT } = ReplicationState;

export function checkPeerDeviceRules(
  change: StateChange,
  node: DeviceChange,
  peer: PeerDeviceChange,
  { isIoHeld }: ChangeOptions,
): StateCode | undefined {
  // V17: under fencing, a Primary's disconnected peer has to be Outdated or worse.
  const unfenced = (side: Side): boolean =>
    peer.peerDevice.connection.options.fencing !== 'dont-care' &&
    change[side].role === Role.Primary &&
    peer[side].repl < Established &&
    peer[side].pdsk > DiskState.Outdated;
  if (becomes(unfenced)) return isIoHeld === true ? undefined : StateCode.PrimaryNop;
  return diskRules(change, node, peer) ?? replicationRules(peer) ?? bitmapRule(peer);
}

/** V29: a peer that is configured without a bitmap may not attach a disk. */
function bitmapRule({ peerDevice, old, new: { pdsk } }: PeerDeviceChange): StateCode | undefined {
  const attaches =
    old.pdsk === DiskState.Diskless && pdsk > DiskState.Diskless && pdsk !== DiskState.DUnknown;
  return attaches && !wantsBitmap(peerDevice) ? StateCode.AttachNoBitmap : undefined;
}

/** V18-V20: a resync or verify needs both disks, and a disk that a Primary uses may not simply be outdated. */
function diskRules(change: StateChange, node: DeviceChange, peer: PeerDeviceChange): StateCode | undefined {
  const beginsToSyncWithout = (disk: (side: Side) => DiskState): boolean =>
    becomes((side) => peer[side].repl > Established && disk(side) < DiskState.Inconsistent);
  if (beginsToSyncWithout((side) => node[side].disk)) return StateCode.NoLocalDisk;
  if (beginsToSyncWithout((side) => peer[side].pdsk)) return StateCode.NoRemoteDisk;
  return getsOutdated(node) && !mayBeOutdated(change, node) ? StateCode.ConnectedOutdates : undefined;
}

/** When our disk may become Outdated although we or a connected peer are Primary (engine.md 2.5, last paragraph). */
function mayBeOutdated(change: StateChange, node: DeviceChange): boolean {
  if (change.new.role === Role.Primary)
    return node.peers.some((peer) => peer.new.pdsk === DiskState.UpToDate && peer.new.repl === WFBitMapT);
  const primary = node.peers.find((peer) => peer.link.new.peerRole === Role.Primary && peer.new.repl > Off);
  if (primary === undefined) return true;
  // One of two Primaries does not reach us.
  const leaves = change.links.some((link) => goes(link, 'peerRole', Role.Primary, Role.Unknown));
  if (leaves || change.new.farPrimaries !== NO_NODES) return true;
  const connects = goes(primary, 'repl', Off, Established);
  const becomesTarget = node.peers.some((peer) => isOrBecomesAnyTarget(peer.new.repl));
  return (connects && primary.new.pdsk === DiskState.Diskless) || becomesTarget;
}

/** V21-V28: when a verify or resync may start. */
function replicationRules(peer: PeerDeviceChange): StateCode | undefined {
  const from = peer.old.repl;
  const to = peer.new.repl;
  const { connection } = peer.peerDevice;
  if (enters(peer, isVerify)) {
    if (connection.options.verifyAlg === '') return StateCode.NoVerifyAlgorithm;
    // The peer was never connected.
    if (connection.agreedProtocol === 0) return StateCode.NotSupported;
  }
  if (isSyncSource(from) && to === ReplicationState.WFBitMapS) return StateCode.ResyncRunning;
  if (isSyncTarget(from) && to === WFBitMapT) return StateCode.ResyncRunning;
  if (isAheadOrBehind(from) && isBitmapExchange(to)) return StateCode.ResyncRunning;
  if (!isVerify(to) && !isStartingSync(to)) return undefined;
  if (from < Established) return StateCode.NeedConnection;
  return to !== from && from > Established ? StateCode.ResyncRunning : undefined;
}
