/** Comparisons that we start while connected. DRBD 8.4 compares again when a state says Negotiating or WFBitMapS/T. */
import { isSuccess, StateCode } from '../../contract/codes';
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { peerBitsAwaitChoice, peerDiscards } from '../facts/verify-choice';
import { expectBitmap } from '../handshake/expect-bitmap';
import { isSplitBrain } from '../handshake/strategy';
import { outOfSyncBits } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { noteAttachAnswer } from '../state/sanitize-attach';
import { changeState, setState } from '../state/transaction';
import { sendState, sendUuids } from './announce';
import { byDiskStates, compareUuids84 } from './compare-uuids';
import { volumeOf } from './session';
import { comparisonWith } from './sync-handshake';

/** A resync of the out-of-sync bits that no handshake has asked for. */
export function offerResync(peerDevice: PeerDevice, repl: ReplicationState): number {
  const { connection, now } = peerDevice;
  if (now.repl !== ReplicationState.Established || peerDevice.session.considerResync)
    return StateCode.ResyncRunning;
  const code = setState(peerDevice, { repl }, { tag: 'resync', verbose: true });
  if (!isSuccess(code)) return code;
  sendUuids(peerDevice, 0n, repl === ReplicationState.WFBitMapS);
  sendState(peerDevice, repl === ReplicationState.WFBitMapT);
  expectBitmap(connection, [peerDevice]);
  return code;
}

/**
 * The handshake has found equal UUIDs, but blocks are out of sync: a Primary was demoted before it noticed that its peer was gone or
 * Behind. DRBD 8.4 would not resync them. `wasOutdated`: our disk was Outdated before the handshake.
 */
export function resyncLeftoverBits(peerDevice: PeerDevice, wasOutdated: boolean): void {
  const { device, resource, connection, now, peerBits, reportedDisk, announced } = peerDevice;
  const own = outOfSyncBits(peerDevice);
  const isDiscarded = (announced.uuidFlags & UUID_FLAG.DISCARD_MY_DATA) !== 0n;
  const isUndecided = !isDiscarded && peerBitsAwaitChoice(peerDevice, connection.now.peerRole);
  const theirs = isUndecided ? 0 : peerBits;
  if (own + theirs === 0 || now.pdsk !== DiskState.UpToDate || device.now.disk < DiskState.Outdated) return;
  const isPeerOutdated = reportedDisk === DiskState.Outdated;
  if (resource.isPrimary || ((isPeerOutdated || peerDiscards(peerDevice)) && !wasOutdated)) {
    if (connection.now.peerRole !== Role.Primary) offerResync(peerDevice, ReplicationState.WFBitMapS);
  } else if (!isPeerOutdated && (wasOutdated || connection.now.peerRole === Role.Primary || theirs > 0))
    offerResync(peerDevice, ReplicationState.WFBitMapT);
}

/** One disk is Inconsistent beside an UpToDate one, and no resync runs. */
export function resyncByDiskStates(peerDevice: PeerDevice): void {
  const disks = [peerDevice.device.now.disk, peerDevice.now.pdsk];
  if (!disks.includes(DiskState.Inconsistent) || !disks.includes(DiskState.UpToDate)) return;
  const { WFBitMapS, WFBitMapT } = ReplicationState;
  offerResync(peerDevice, disks[0] === DiskState.UpToDate ? WFBitMapS : WFBitMapT);
}

/** Milliseconds. A peer that accepts the disk may have to write its whole bitmap first. */
const PATIENCE = { likelyRefused: 2000, otherwise: 60_000 };

/** A peer that refuses the disk which we are about to attach does not answer at all. */
export function awaitAttachAnswer(peerDevice: PeerDevice): void {
  const { resource, device } = peerDevice;
  const { backing } = device;
  const volume = volumeOf(peerDevice);
  volume.heardBeforeAttach = volume.heard;
  const isOpen = (): boolean =>
    device.backing === backing && device.now.disk === DiskState.Negotiating && !volume.attachAnswered;
  const giveUp = (): void => {
    if (!isOpen()) return;
    logLine(peerDevice, 'error', 'The peer has not accepted this disk: see its kernel log.');
    noteAttachAnswer(peerDevice, 'no-result');
    changeState(resource, { tag: 'attach', hard: true });
  };
  resource.after(PATIENCE.likelyRefused, () => {
    if (!isOpen()) return;
    if (isLikelyRefused(peerDevice)) giveUp();
    else resource.after(PATIENCE.otherwise, giveUp);
  });
}

/** Predicts the peer's decision from the UUIDs that it sent last. */
function isLikelyRefused(peerDevice: PeerDevice): boolean {
  const comparison = comparisonWith(peerDevice, peerDevice.now.pdsk);
  if (comparison === undefined) return false;
  const strategy = byDiskStates(comparison, compareUuids84(comparison).strategy);
  const isOlderPrimary = strategy.kind === 'source' && comparison.peer.isPrimary;
  return isOlderPrimary || isSplitBrain(strategy) || strategy.kind === 'unrelated-data';
}
