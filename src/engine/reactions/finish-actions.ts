/** Finish actions: part of the commit itself, `now` still shows the old state (engine.md 2.6). */
import { DiskState, Role } from '../../contract/states';
import { reconsiderActivityLog } from '../data/disk/attach-disk';
import { noteUnstableResyncs } from '../data/resync/source-stability';
import { giveUpConfirmation } from '../data/writes/complete-write';
import { currentUuidOf, hasReconcileHold } from '../facts/data-trust';
import {
  failsRequests,
  gainsDisk,
  gainsPrimary,
  hasAttached,
  isDemotion,
  isPromotion,
  shouldReplicate,
} from '../facts/derived';
import { becomes, getsOutdated, goesTo } from '../facts/transitions';
import { dropBitmapSlots } from '../model/device-disk';
import { hex16, logLine } from '../model/object-log';
import { type DeviceChange, type StateChange } from '../model/state-change';
import { flushPeerAck, startNewEpoch } from '../send/transfer-log';
import { setExposedUuid } from '../state/exposed-uuid';
import { reviewRestoredQuorum } from '../state/members';
import { noteNeededUuids } from '../state/need-new-uuid';
import { askCluster } from '../twopc/ask-cluster';
import { noteLastWrites } from '../uuid/last-writes';
import { noteNodeData } from '../uuid/note-node-data';
import { forgetUnusedOnDisk, takeBackUnstored, takeBackOnDemotion } from '../uuid/unused-uuids';
import { finishLink, noteOutdatedFromAfar } from './finish-link';
import { finishPeerDevice, finishReplication } from './finish-peer';
import { updateMetadataFlags } from './metadata-flags';

export function finishChange(change: StateChange): void {
  const { resource } = change;
  const peers = change.devices.flatMap((node) => node.peers);
  peers.forEach(finishReplication);
  if (peers.some((peer) => shouldReplicate(peer.old) !== shouldReplicate(peer.new))) startNewEpoch(resource);
  if (isDemotion(change)) flushPeerAck(resource);
  let hasReconciled = false;
  for (const node of change.devices) {
    finishDevice(node);
    for (const peer of node.peers) if (finishPeerDevice(node, peer)) hasReconciled = true;
    finishRolesAndDisks(change, node);
  }
  for (const node of change.devices) noteNodeData(change, node);
  noteNeededUuids(change);
  for (const node of change.devices) {
    noteLastWrites(change, node);
    finishDeviceFlags(change, node);
  }
  updateMetadataFlags(change);
  for (const link of change.links) finishLink(change, link);
  noteUnstableResyncs(change);
  releaseRequests(change);
  if (hasReconciled) settleReconciliation(change);
}

/** Step 5. */
function finishDevice(node: DeviceChange): void {
  const { device } = node;
  reviewRestoredQuorum(node);
  if (goesTo(node, 'disk', DiskState.Diskless)) dropBitmapSlots(device);
  if (hasAttached(node) && device.backing)
    logLine(device, 'info', `attached to current UUID: ${hex16(currentUuidOf(device))}`);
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

/** Step 9: updates the exposed UUID, and keeps or withdraws a current UUID under which nothing was written. */
function finishDeviceFlags(change: StateChange, node: DeviceChange): void {
  const { device } = node;
  if (becomes((side) => node[side].disk >= DiskState.Consistent) && device.backing)
    setExposedUuid(device, device.backing.superblock.currentUuid, true);
  if (isDemotion(change)) {
    device.newUuid.withdraw();
    takeBackOnDemotion(device);
  }
  if (change.new.role !== Role.Primary) device.known.hasUsedPeersData = false;
  else if (node.new.disk !== DiskState.UpToDate) device.known.hasUsedPeersData = true;
  const isShared = sharesCurrentUuid(change, node);
  const isOutdated = getsOutdated(node);
  if (isShared || isOutdated) takeBackUnstored(device);
  // Peers learn the UUID of an attaching disk only when it negotiates.
  if (isShared && node.new.disk !== DiskState.Attaching) forgetUnusedOnDisk(device);
  if (isOutdated) noteOutdatedFromAfar(device.resource, change.new.farPrimaries);
}

/** From now on writes may complete under our current UUID, here or on a peer that learns it. */
const sharesCurrentUuid = (change: StateChange, { peers }: DeviceChange): boolean =>
  isPromotion(change) || peers.some((peer) => gainsPrimary(peer.link) || gainsDisk(peer));

/** Step 12: once I/O fails, writes stop waiting for the peers to confirm a new current UUID. */
function releaseRequests(change: StateChange): void {
  const { resource } = change;
  if (goesTo(change, 'failIo', true)) logLine(resource, 'info', 'Failing IOs');
  if (change.devices.some((node) => failsRequests(change, node) && node.device.admission !== 'fails'))
    resource.soon(() => giveUpConfirmation(resource));
}

/** Step 13. A reconciliation's target is only Consistent afterwards; its source starts the two-phase commit that makes both UpToDate. */
function settleReconciliation(change: StateChange): void {
  const { resource } = change;
  if (change.devices.some(({ device }) => hasReconcileHold(device))) return;
  const { Consistent } = DiskState;
  const doubted = change.devices.some((node) => node.old.disk === Consistent && node.new.disk === Consistent);
  if (doubted) resource.soon(() => askCluster(resource, 'lost-peer'));
}
