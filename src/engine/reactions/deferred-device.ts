/** Deferred actions of a device (engine.md 2.7 step 5). */
import { ReplicationState, DiskState, Role } from '../../contract/states';
import { goDiskless } from '../data/disk/attach-disk';
import { isUnknownTo } from '../facts/data-trust';
import { isDemotion, isPromotion, losesPrimary } from '../facts/derived';
import { goes, goesTo } from '../facts/transitions';
import { tryToGetResync } from '../handshake/get-resync';
import { syncMetadata, writeBitmap } from '../model/meta-data';
import { type DeviceChange, type PeerDeviceChange, type StateChange } from '../model/state-change';
import { reconcile } from '../reconcile/reconcile';
import { raiseAlarm } from './alarms';
import { runHelper } from '../send/run-helper';
import { followBlockSize } from '../size/follow-block-size';
import { persistSize } from '../size/persist-size';
import { meetsDisklessPrimary } from '../state/sanitize-disk';
import { holdDeferred, refreshDerivedState, setState } from '../state/transaction';
import { createNeededUuid } from '../uuid/create-needed-uuid';
import { sendStateToAll } from './deferred-peer';
import { trustCaughtUpPeers } from '../uuid/receive-uuids';

const { Diskless, Detaching, Failed, Inconsistent, Outdated, UpToDate } = DiskState;

export function deferDevice(change: StateChange, node: DeviceChange): void {
  const { device } = node;
  if (isDemotion(change) || node.peers.some(({ link }) => losesPrimary(link))) writeBitmap(device);
  persistAgreedSize(node);
  followBlockSize(node);
  if (goesTo(node, 'disk', Failed) || goesTo(node, 'disk', Detaching)) leaveDisk(node);
  if (goesTo(node, 'disk', Diskless) || goes(node, 'disk', UpToDate, Inconsistent)) sendStateToAll(node);
  if (node.peers.some((peer) => meetsDisklessPrimary(node, peer) === 'other-data')) tryToGetResync(device);
  // A diskless Secondary may have kept a UUID that was withdrawn, and has mistrusted all disks since.
  const followsPeers = node.new.disk === Diskless && !device.resource.isPrimary;
  const isNews = (peer: PeerDeviceChange): boolean =>
    peer.old.repl === ReplicationState.Off || (followsPeers && peer.old.pdsk !== UpToDate);
  if (node.peers.some((peer) => peer.new.pdsk === UpToDate && isNews(peer))) trustCaughtUpPeers(device);
  reconcile(device);
  createUuidIfNeeded(change, node);
  syncMetadata(device);
  // The daemon that follows a reload is Primary before it has quorum.
  const beginsWithoutQuorum = change.tag === 'reload' && isPromotion(change) && !node.new.haveQuorum;
  if (change.new.role === Role.Primary && (goesTo(node, 'haveQuorum', false) || beginsWithoutQuorum))
    raiseAlarm(change, 'quorum-lost', device, () => !device.now.haveQuorum);
}

/**
 * Creates the UUID now, since no further write may come to trigger it. An absent peer must not share the UUID of writes that failed for
 * lack of quorum, nor of writes on a Primary's disk that failed before the UUID was stored and is attached again.
 */
function createUuidIfNeeded(change: StateChange, node: DeviceChange): void {
  const { device, old, new: now, peers } = node;
  if (change.new.role !== Role.Primary || !device.newUuid.isNeeded) return;
  const regained = goesTo(node, 'haveQuorum', true) && device.primaryLostQuorum;
  const cameBack = old.disk < Inconsistent && now.disk === UpToDate;
  // Our failed disk may have stored the unannounced UUID, so a peer that has just become UpToDate must be told of it.
  const hasFollower =
    device.known.unannouncedUuid !== undefined && peers.some((peer) => goesTo(peer, 'pdsk', UpToDate));
  if (regained || cameBack || hasFollower) createNeededUuid(device);
}

/** A size counts as agreed once some disk is UpToDate. */
function persistAgreedSize(node: DeviceChange): void {
  const upToDate = node.new.disk === UpToDate || node.peers.some((peer) => peer.new.pdsk === UpToDate);
  if (upToDate && node.new.disk >= Inconsistent) persistSize(node.device);
}

function leaveDisk(node: DeviceChange): void {
  const { device } = node;
  // Its meta-data count all absent disks as voters from now on.
  refreshDerivedState(device.resource, 'go-diskless');
  const leave = (): void => {
    sendStateToAll(node);
    goDiskless(device);
  };
  const asksFirst = node.new.disk === Failed && device.diskOptions?.onIoError === 'call-local-io-error';
  if (!asksFirst) return leave();
  // The helper must finish before peers learn of the failure, and no other deferred action may overtake it.
  const release = holdDeferred(device.resource);
  runHelper('local-io-error', device, () => {
    leave();
    release();
  });
}

/**
 * Our disk meets, by a connect or an attach, a diskless Secondary with a current UUID that it never had. That node accepts us only if it
 * knows ours to be older, so we outdate our disk: the vote of a node whose disk has failed could otherwise give us quorum with old
 * data.
 */
export function outdateBehindDisklessPeer(node: DeviceChange): void {
  const { device } = node;
  if (node.old.haveQuorum || device.now.disk <= Outdated) return;
  const attaches = node.old.disk < Inconsistent && node.new.disk === DiskState.Consistent;
  const met = node.peers.filter(({ link }) => attaches || link.old.peerRole === Role.Unknown);
  if (!met.some(bringsUnknownUuid)) return;
  setState(device, { disk: Outdated }, { tag: 'connected', hard: true });
}

const bringsUnknownUuid = ({ peerDevice: { device, peerUuid }, link, new: now }: PeerDeviceChange): boolean =>
  link.new.peerRole === Role.Secondary && now.pdsk === Diskless && isUnknownTo(device, peerUuid);
