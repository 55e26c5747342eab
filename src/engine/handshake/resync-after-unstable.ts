/** A second look at the UUIDs while connected (engine.md 5.11 "resync after unstable"). */
import { isSuccess, StateCode } from '../../control/contract/codes';
import {
  DiskState,
  diskStateName,
  ReplicationState,
  replicationStateName,
} from '../../control/contract/states';
import { mayReturnToUpToDate } from '../facts/data-trust';
import { isAheadOrBehind } from '../facts/derived';
import { outOfSyncBits } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { committedDevice, type DeviceChange, type PeerDeviceChange } from '../model/state-change';
import { adoptDiskState } from '../state/raise-disk';
import { afterDeferred, changeState } from '../state/transaction';
import { expectBitmap } from './expect-bitmap';
import { settledByUpToDatePeer } from './lost-primary';
import { compareWhileConnected } from './sync-handshake';

export function resyncAfterUnstable(peerDevice: PeerDevice, disklessPrimary: boolean): void {
  const { device, now, resource } = peerDevice;
  if (device.now.disk < DiskState.Inconsistent || now.pdsk < DiskState.Inconsistent) return;
  // DRBD 8.4 is made to compare in another way (drbd84/offer-resync.ts).
  if (peerDevice.connection.capabilities.speaks84) return;
  // The resync that follows brings all that differs.
  if (isAheadOrBehind(now.repl)) return;
  const repl = compareWhileConnected(peerDevice, disklessPrimary);
  if (repl === undefined) return;
  if (repl === ReplicationState.Established) {
    waitNoLonger(peerDevice);
    return upgradeWithoutResync(peerDevice);
  }
  const tag = disklessPrimary ? 'diskless-primary' : 'after-unstable';
  const why = disklessPrimary ? 'because primary is diskless' : 'after unstable';
  logLine(peerDevice, 'info', `Becoming ${replicationStateName(repl)} ${why}`);
  const code = changeState(resource, { tag, verbose: true }, () => {
    peerDevice.next.repl = repl;
  });
  if (code === StateCode.ResyncRunning || code === StateCode.NothingToDo) {
    peerDevice.session.resyncAgain++;
    logLine(peerDevice, 'info', '...postponing this until current resync finished');
  } else if (isSuccess(code)) expectBitmap(peerDevice.connection, [peerDevice]);
}

/**
 * The source comes to the same result with the UUIDs that it has just told, and sends no bitmap. We had compared older ones, which
 * crossed with ours.
 */
function waitNoLonger(peerDevice: PeerDevice): void {
  const { now, session, resource } = peerDevice;
  if (now.repl !== ReplicationState.WFBitMapT || session.peerBitmap.isReceived) return;
  if (session.lastReplState === ReplicationState.WFBitMapS) return;
  changeState(resource, { tag: 'after-unstable', verbose: true }, () => {
    peerDevice.next.repl = ReplicationState.Established;
  });
}

function upgradeWithoutResync(peerDevice: PeerDevice): void {
  const { device, now, resource } = peerDevice;
  if (!mayReturnToUpToDate(committedDevice(device), 'new')) return;
  if (device.now.disk === DiskState.Consistent && now.pdsk === DiskState.UpToDate)
    settledByUpToDatePeer(device);
  if (device.now.disk !== DiskState.Outdated || now.pdsk < DiskState.Consistent) return;
  // The resync of these blocks raises it.
  if (
    now.pdsk === DiskState.UpToDate &&
    peerDevice.connection.capabilities.resyncsEqualUuids &&
    outOfSyncBits(peerDevice) > 0
  )
    return;
  const name = diskStateName(now.pdsk);
  logLine(peerDevice, 'info', `Upgrading local disk to ${name} after unstable/weak (and no resync).`);
  changeState(resource, { tag: 'after-unstable', verbose: true }, () => {
    adoptDiskState(device, now.pdsk, 'equal-peer');
  });
}

/** A comparison during the resync asked for one that could not begin meanwhile; the peer has probably come to the same result. */
export function syncAgain(peerDevice: PeerDevice, repl: ReplicationState): void {
  if (peerDevice.session.resyncAgain === 0) return;
  peerDevice.session.resyncAgain--;
  // The peer learns of the end of this resync first.
  afterDeferred(peerDevice.resource, () => {
    if (peerDevice.now.repl !== ReplicationState.Established) return;
    changeState(peerDevice.resource, { tag: 'resync-again', verbose: true }, () => {
      peerDevice.next.repl = repl;
    });
    expectBitmap(peerDevice.connection, [peerDevice]);
  });
}
/** Part of every commit: a resync that was postponed is off with either disk. */
export function reviewPostponedResyncs(
  node: DeviceChange,
  { peerDevice, new: { pdsk } }: PeerDeviceChange,
): void {
  if (node.new.disk < DiskState.Inconsistent || pdsk < DiskState.Inconsistent)
    peerDevice.session.resyncAgain = 0;
}
