/** Compares the UUIDs again while connected (engine.md 5.11 "resync after unstable"). */
import { isSuccess, StateCode } from '../../contract/codes';
import { DiskState, diskStateName, ReplicationState, replicationStateName } from '../../contract/states';
import { mayReturnToUpToDate } from '../facts/data-trust';
import { actsAsEstablished, isAheadOrBehind } from '../facts/derived';
import { bothHaveDisks } from '../facts/peer-devices';
import { outOfSyncBits } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { committedDevice, type DeviceChange, type PeerDeviceChange } from '../model/state-change';
import { sendBehindUuids } from '../send/announce';
import { adoptDiskState } from '../state/raise-disk';
import { afterDeferred, changeState, setState } from '../state/transaction';
import { expectBitmap } from './expect-bitmap';
import { settle } from './lost-primary';
import { compareWhileConnected } from './sync-handshake';

export function resyncAfterUnstable(peerDevice: PeerDevice, disklessPrimary: boolean): void {
  const { device, now } = peerDevice;
  if (!bothHaveDisks(device.now.disk, now.pdsk)) return;
  // A DRBD 8.4 peer is made to compare in another way (drbd84/offer-resync.ts).
  if (peerDevice.connection.capabilities.speaks84) return;
  // The resync that ends Ahead or Behind covers all differences.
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
  const code = setState(peerDevice, { repl }, { tag, verbose: true });
  if (code === StateCode.ResyncRunning || code === StateCode.NothingToDo) {
    peerDevice.session.resyncAgain++;
    logLine(peerDevice, 'info', '...postponing this until current resync finished');
  } else if (isSuccess(code)) expectBitmap(peerDevice.connection, [peerDevice]);
}

/**
 * Leaves WFBitMapT: with the UUIDs that it has just sent, the source also finds nothing to resync, and sends no bitmap. Our earlier
 * comparison used its older UUIDs, which crossed with ours.
 */
function waitNoLonger(peerDevice: PeerDevice): void {
  const { now, session } = peerDevice;
  if (now.repl !== ReplicationState.WFBitMapT || session.peerBitmap.isReceived) return;
  if (session.lastReplState === ReplicationState.WFBitMapS) return;
  setState(peerDevice, { repl: ReplicationState.Established }, { tag: 'after-unstable', verbose: true });
}

function upgradeWithoutResync(peerDevice: PeerDevice): void {
  const { device, now, resource } = peerDevice;
  if (!mayReturnToUpToDate(committedDevice(device), 'new')) return;
  // An UpToDate peer has nothing newer, and sends no dagtag for a Primary that only we have lost.
  if (now.pdsk === DiskState.UpToDate) settle(device);
  if (device.now.disk !== DiskState.Outdated || now.pdsk < DiskState.Consistent) return;
  // The disk becomes UpToDate by the resync of these blocks instead.
  const awaitsBlocks = peerDevice.connection.capabilities.resyncsEqualUuids && outOfSyncBits(peerDevice) > 0;
  if (now.pdsk === DiskState.UpToDate && awaitsBlocks) return;
  const name = diskStateName(now.pdsk);
  logLine(peerDevice, 'info', `Upgrading local disk to ${name} after unstable/weak (and no resync).`);
  changeState(resource, { tag: 'after-unstable', verbose: true }, () => {
    adoptDiskState(device, now.pdsk, 'equal-peer');
  });
}

/** Starts a resync that was postponed because another one was running; the peer has probably postponed it too. */
export function syncAgain(peerDevice: PeerDevice, repl: ReplicationState): void {
  if (peerDevice.session.resyncAgain === 0) return;
  peerDevice.session.resyncAgain--;
  const begin = (): void => {
    if (!actsAsEstablished(peerDevice.now.repl)) return;
    setState(peerDevice, { repl }, { tag: 'resync-again', verbose: true });
    expectBitmap(peerDevice.connection, [peerDevice]);
  };
  // The peer first has to learn of the end of this resync, from a state that may wait for our UUIDs to be stored.
  afterDeferred(peerDevice.resource, () => sendBehindUuids(peerDevice, begin));
}
/** Part of every commit: cancels a postponed resync when either disk is lost. */
export function reviewPostponedResyncs(node: DeviceChange, peer: PeerDeviceChange): void {
  if (!bothHaveDisks(node.new.disk, peer.new.pdsk)) peer.peerDevice.session.resyncAgain = 0;
}
