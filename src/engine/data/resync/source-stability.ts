/** Tracks whether a sync target's data come from a stable source, alone or among several sources (engine.md 5.11). */
import { UUID_FLAG } from '../../../wire/uuids110';
import { isKnownDisk } from '../../facts/data-trust';
import { isSyncTarget, losesPrimary, peerSays } from '../../facts/derived';
import { ceases } from '../../facts/transitions';
import { hasStableSource } from '../../facts/stable-source';
import { reportsUuid } from '../../model/lineage';
import { type Device, type PeerDevice } from '../../model/objects';
import { type TargetRun, targetRunOf } from '../../model/resync-run';
import { committedDevice, type StateChange } from '../../model/state-change';

export function noteNewSource(peerDevice: PeerDevice): void {
  const { device } = peerDevice;
  const isFirst = !device.peerDevices.some((other) => other !== peerDevice && isSyncTarget(other.now.repl));
  if (isFirst) forget(device, 'stable');
  noteUnstableSource(peerDevice);
}
export function noteDataFrom({ isSourceUnstable, peerDevice }: TargetRun): void {
  if (isSourceUnstable) forget(peerDevice.device, 'stable');
}
export function noteResyncEnd(device: Device, { clean, stable }: { clean: boolean; stable: boolean }): void {
  if (!clean) device.lastResync = 'failed';
  else if (stable) device.lastResync = 'stable';
  else forget(device, 'failed');
}
function forget(device: Device, outcome: Device['lastResync']): void {
  if (device.lastResync === outcome) device.lastResync = undefined;
}

/** A source is unstable if a Primary that we do not see may write to it during the resync (engine.md 5.11). */
export function noteUnstableSource(peerDevice: PeerDevice, node = committedDevice(peerDevice.device)): void {
  const peer = node.peers.find((candidate) => candidate.peerDevice === peerDevice);
  const run = targetRunOf(peerDevice);
  if (peerDevice.uuids === undefined || peer === undefined || run === undefined) return;
  if (!peerSays(peerDevice, UUID_FLAG.STABLE) && !hasStableSource(node, peer, 'new'))
    run.isSourceUnstable = true;
}

/** Part of every commit (engine.md 2.6 step 11). */
export function noteUnstableResyncs({ links, devices }: StateChange): void {
  for (const node of devices)
    for (const peer of node.peers) {
      if (isSyncTarget(peer.new.repl) && links.some(losesPrimary)) noteUnstableSource(peer.peerDevice, node);
      // The source of a failed resync may be gone, and another can be tried.
      if (ceases((side) => isKnownDisk(peer[side].pdsk))) forget(node.device, 'failed');
    }
}

/** Checks the source's stability again: if the resync had to wait for its turn, the source may have been resynced itself since. */
export function checkSource(run: TargetRun): void {
  if (run.isSourceChecked) return;
  run.isSourceChecked = true;
  run.isSourceUnstable = false;
  // A source with the same current UUID as an earlier stable source counts as stable too.
  if (!hasItFromStableSource(run.peerDevice)) noteUnstableSource(run.peerDevice);
}

export function doubtSource(run: TargetRun): void {
  run.isSourceChecked = false;
}

/** A stable source has already resynced us to this source's current UUID (engine.md 5.11). */
export function hasItFromStableSource(source: PeerDevice): boolean {
  const { lastResync, backing } = source.device;
  return (
    lastResync === 'stable' && backing !== undefined && reportsUuid(source, backing.superblock.currentUuid)
  );
}
