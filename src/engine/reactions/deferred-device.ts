/** Deferred actions of a device (engine.md 2.7 step 5). */
import { ReplicationState, DiskState, Role } from '../../control/contract/states';
import { goDiskless } from '../data/disk/attach-disk';
import { tryToGetResync } from '../handshake/get-resync';
import { holdDeferred } from '../model/deferred-queue';
import { syncMetadata, writeBitmap } from '../model/meta-data';
import { type DeviceChange, type StateChange } from '../model/state-change';
import { reconcile } from '../reconcile/reconcile';
import { runHelper } from '../send/run-helper';
import { followBlockSize } from '../size/follow-block-size';
import { persistSize } from '../size/persist-size';
import { meetsDisklessPrimary } from '../state/sanitize-disk';
import { createNeededUuid } from '../uuid/create-needed-uuid';
import { sendStateToAll } from './deferred-peer';
import { trustCaughtUpPeers } from '../uuid/receive-uuids';

export function deferDevice(change: StateChange, node: DeviceChange): void {
  const { device } = node;
  const demoted =
    (change.old.role === Role.Primary && change.new.role !== Role.Primary) ||
    node.peers.some(({ link }) => link.old.peerRole === Role.Primary && link.new.peerRole !== Role.Primary);
  if (demoted && device.backing) writeBitmap(device);
  persistAgreedSize(node);
  followBlockSize(node);
  const from = node.old.disk;
  const to = node.new.disk;
  if (from !== to && (to === DiskState.Failed || to === DiskState.Detaching)) {
    leaveDisk(node);
  } else if (from !== DiskState.Diskless && to === DiskState.Diskless) {
    sendStateToAll(node);
  }
  if (from === DiskState.UpToDate && to === DiskState.Inconsistent) sendStateToAll(node);
  if (node.peers.some((peer) => meetsDisklessPrimary(node, peer) === 'other-data')) tryToGetResync(device);
  if (
    node.peers.some((peer) => peer.old.repl === ReplicationState.Off && peer.new.pdsk === DiskState.UpToDate)
  )
    trustCaughtUpPeers(device);
  reconcile(device);
  createUuidIfNeeded(change, node);
  syncMetadata(device);
  if (change.new.role === Role.Primary && node.old.haveQuorum && !node.new.haveQuorum) {
    runHelper('quorum-lost', device);
  }
}

/**
 * Creates the UUID now, since no further write may come to trigger it. An absent peer must not share the UUID of writes that failed for
 * lack of quorum, nor of writes on a Primary's disk that failed before the UUID was stored and is attached again.
 */
function createUuidIfNeeded(change: StateChange, { device, old, new: now, peers }: DeviceChange): void {
  if (change.new.role !== Role.Primary || !device.newUuid.isNeeded) return;
  const regained = !old.haveQuorum && now.haveQuorum && device.primaryLostQuorum;
  const cameBack = old.disk < DiskState.Inconsistent && now.disk === DiskState.UpToDate;
  // Our failed disk may have stored the unannounced UUID, so a peer that has just become UpToDate must be told of it.
  const hasFollower =
    device.known.unannouncedUuid !== undefined &&
    peers.some((peer) => peer.old.pdsk !== DiskState.UpToDate && peer.new.pdsk === DiskState.UpToDate);
  if (regained || cameBack || hasFollower) createNeededUuid(device);
}

/** A size counts as agreed once some disk is UpToDate. */
function persistAgreedSize(node: DeviceChange): void {
  const { device } = node;
  const superblock = device.backing?.superblock;
  if (superblock === undefined || device.size === 0 || superblock.effectiveSize === device.size) return;
  const upToDate =
    node.new.disk === DiskState.UpToDate || node.peers.some((peer) => peer.new.pdsk === DiskState.UpToDate);
  if (!upToDate || node.new.disk < DiskState.Inconsistent) return;
  persistSize(device);
}

function leaveDisk(node: DeviceChange): void {
  const { device } = node;
  const leave = (): void => {
    sendStateToAll(node);
    goDiskless(device);
  };
  const asksFirst =
    node.new.disk === DiskState.Failed && device.diskOptions?.onIoError === 'call-local-io-error';
  if (!asksFirst) return leave();
  // The helper must finish before peers learn of the failure, and no other deferred action may overtake it.
  const release = holdDeferred(device.resource);
  runHelper('local-io-error', device, () => {
    leave();
    release();
  });
}
