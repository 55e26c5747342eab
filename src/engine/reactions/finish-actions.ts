/** Finish actions: part of the commit itself, `now` still shows the old state (engine.md 2.6). */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { reconsiderActivityLog } from '../data/disk/attach-disk';
import { giveUpConfirmation } from '../data/writes/complete-write';
import { hasReconcileHold, mayReturnToUpToDate } from '../facts/data-trust';
import { failsRequests, isSyncTarget } from '../facts/derived';
import { hasStableSource } from '../facts/stable-source';
import { hasUnsharedWrites } from '../facts/unshared-writes';
import { hex16, logLine } from '../model/object-log';
import { type PeerDeviceState } from '../model/objects';
import { type DeviceChange, type LinkChange, type StateChange } from '../model/state-change';
import { flushPeerAck, startNewEpoch } from '../send/transfer-log';
import { armNewCurrentUuid } from '../state/arm-new-uuid';
import { setExposedUuid } from '../state/exposed-uuid';
import { askCluster } from '../twopc/ask-cluster';
import { noteNodeData } from '../uuid/note-node-data';
import { forgetUnusedOnDisk, takeBackOnDemotion } from '../uuid/unused-uuids';
import { finishLink } from './finish-link';
import { type FinishNotes, finishPeerDevice, finishReplication } from './finish-peer';
import { updateMetadataFlags } from './metadata-flags';

export function finishChange(change: StateChange): void {
  const { resource } = change;
  const found: FinishNotes = { newEpoch: false, reconcileSettled: false };
  for (const node of change.devices) {
    for (const peer of node.peers) finishReplication(peer, found);
    noteLostQuorum(change, node);
  }
  if (found.newEpoch) startNewEpoch(resource);
  if (change.old.role === Role.Primary && change.new.role === Role.Secondary) {
    flushPeerAck(resource);
  }
  for (const node of change.devices) {
    finishDevice(node);
    for (const peer of node.peers) finishPeerDevice(node, peer, found);
    finishRolesAndDisks(change, node);
  }
  armNewCurrentUuid(change);
  for (const node of change.devices) {
    noteNodeData(change, node);
    finishDeviceFlags(change, node);
  }
  updateMetadataFlags(change);
  for (const link of change.links) finishLink(change, link);
  markUnstableResyncs(change);
  releaseRequests(change);
  if (found.reconcileSettled) settleReconciliation(change);
}

/**
 * Step 4. Who has not written yet has nothing that others lack: it must not pass for the newest (stricter than engine.md 2.6).
 */
function noteLostQuorum(change: StateChange, { device, new: now }: DeviceChange): void {
  if (change.new.role !== Role.Primary) return;
  if (change.old.role !== Role.Primary) device.hasWritten = false;
  if (!now.haveQuorum && device.hasWritten) device.primaryLostQuorum = true;
}

/** Step 5. */
function finishDevice(node: DeviceChange): void {
  const { device } = node;
  if (device.restoringQuorum) {
    device.restoringQuorum = false;
    logLine(device, 'info', 'Restored quorum from before reboot');
  }
  if ((!node.old.haveQuorum && node.new.haveQuorum) || node.new.disk < DiskState.UpToDate) {
    if (node.old.disk >= DiskState.Negotiating) device.restoreQuorum = false;
  }
  // Quorum of its own: what it had before the reboot says nothing any more.
  if (node.new.quorum && node.new.disk >= DiskState.Negotiating) device.restoreQuorum = false;
  if (node.old.disk !== DiskState.Diskless && node.new.disk === DiskState.Diskless) {
    for (const peerDevice of device.peerDevices) peerDevice.bitmapSlot = -1;
  }
  const attached = node.old.disk === DiskState.Attaching && node.new.disk >= DiskState.Negotiating;
  if (attached && device.backing) {
    const current = device.backing.superblock.currentUuid;
    logLine(device, 'info', `attached to current UUID: ${hex16(current)}`);
  }
}

/** Step 6, its last line: is the activity log needed? */
function finishRolesAndDisks(change: StateChange, node: DeviceChange): void {
  const changed =
    change.old.role !== change.new.role ||
    node.old.disk !== node.new.disk ||
    node.peers.some(
      (peer) => peer.old.pdsk !== peer.new.pdsk || peer.link.old.peerRole !== peer.link.new.peerRole,
    );
  if (changed) reconsiderActivityLog(node.device);
}

/** Step 9. */
function finishDeviceFlags(change: StateChange, node: DeviceChange): void {
  const { device } = node;
  const { resource } = change;
  if (node.old.disk < DiskState.Consistent && node.new.disk >= DiskState.Consistent && device.backing) {
    setExposedUuid(device, device.backing.superblock.currentUuid, true);
  }
  if (device.primaryLostQuorum && node.new.haveQuorum && !hasUnsharedWrites(node))
    device.primaryLostQuorum = false;
  // What only this disk has is not forgotten because its node is demoted before it is let go.
  const failed = node.old.disk > DiskState.Failed && node.new.disk === DiskState.Failed;
  if (failed && change.old.role === Role.Primary) device.crashedPrimary = true;
  if (node.old.disk > DiskState.Failed && node.new.disk <= DiskState.Failed)
    device.leftCrashed = device.crashedPrimary && change.old.role !== Role.Primary;
  if (change.old.role === Role.Primary && change.new.role === Role.Secondary) {
    device.newCurrentUuidOwed = false;
    device.newCurrentUuidArmed = false;
    takeBackOnDemotion(device);
  }
  if (sharesCurrentUuid(change, node)) forgetUnusedOnDisk(device);
  if (
    node.old.disk === DiskState.UpToDate &&
    node.new.disk === DiskState.Consistent &&
    mayReturnToUpToDate(node, 'new')
  ) {
    resource.tryBecomeUpToDatePending = true;
  }
}

/** From now on writes may complete under it here, or on a peer that learns it. */
const sharesCurrentUuid = (change: StateChange, { peers }: DeviceChange): boolean =>
  (change.old.role !== Role.Primary && change.new.role === Role.Primary) ||
  peers.some(
    ({ old, new: now, link }) =>
      (link.old.peerRole !== Role.Primary && link.new.peerRole === Role.Primary) ||
      (!hasDisk(old) && hasDisk(now)),
  );
const hasDisk = ({ repl, pdsk }: PeerDeviceState): boolean =>
  repl > ReplicationState.Off && pdsk >= DiskState.Inconsistent;

/** Step 11. */
function markUnstableResyncs(change: StateChange): void {
  const lostPrimary = (link: LinkChange): boolean =>
    link.old.peerRole === Role.Primary && link.new.peerRole !== Role.Primary;
  if (!change.links.some(lostPrimary)) return;
  for (const node of change.devices) {
    for (const peer of node.peers) {
      if (!isSyncTarget(peer.new.repl)) continue;
      const stable = ((peer.peerDevice.uuids?.flags ?? 0n) & UUID_FLAG.STABLE) !== 0n;
      if (!stable && !hasStableSource(node, peer, 'new')) peer.peerDevice.unstableResync = true;
    }
  }
}

/** Step 12. */
function releaseRequests(change: StateChange): void {
  const { resource } = change;

  if (change.new.failIo && !change.old.failIo) logLine(resource, 'info', 'Failing IOs');
  const beginsToFail = (node: DeviceChange): boolean =>
    failsRequests(change, node, 'new') && !node.device.cachedErrIo;
  if (change.devices.some(beginsToFail))
    resource.host.ports.scheduler.soon({ run: () => giveUpConfirmation(resource) });
}

/** Step 13. Who was brought up to date is Consistent from now on, with its source, which begins. */
function settleReconciliation(change: StateChange): void {
  const { resource } = change;
  if (change.devices.some(({ device }) => hasReconcileHold(device))) return;
  const { Consistent } = DiskState;
  const doubted = change.devices.some((node) => node.old.disk === Consistent && node.new.disk === Consistent);
  if (doubted) askCluster(resource, 'lost-peer');
}
