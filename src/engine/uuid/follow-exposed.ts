/** The exposed data UUID after a commit (engine.md 4.9). */
import { DiskState, Role } from '../../contract/states';
import { sameUuid } from '../model/lineage';
import { logLine } from '../model/object-log';
import { type DeviceChange, type StateChange } from '../model/state-change';
import { setExposedUuid } from '../state/exposed-uuid';
import { rememberUnconfirmed } from './unused-uuids';

export function updateExposedUuids(change: StateChange): void {
  for (const node of change.devices) {
    const own = node.device.backing?.superblock.currentUuid;
    const isOwn = node.new.disk === DiskState.UpToDate && own !== undefined;
    const uuid = isOwn ? own : commonUuidOfPeers(node);
    if (uuid === 0n || (!isOwn && worksOnWithoutDisk(node))) continue;
    if (!isOwn) rememberUnconfirmed(node, uuid);
    setExposedUuid(node.device, uuid, true);
  }
}

function commonUuidOfPeers(node: DeviceChange): bigint {
  const { exposedUuid, resource } = node.device;
  let common = 0n;
  let isHeld = false;
  for (const { peerDevice, new: state } of node.peers) {
    if (state.pdsk !== DiskState.UpToDate || !peerDevice.connection.options.allowRemoteRead) continue;
    const current = peerDevice.peerUuid;
    if (common !== 0n && !sameUuid(common, current)) {
      logLine(node.device, 'error', 'Multiple UpToDate peers have different current UUIDs');
    }
    common = current;
    isHeld ||= sameUuid(current, exposedUuid);
  }
  // One of the peers may not have taken the UUID that this Primary exposes.
  return isHeld && resource.now.role === Role.Primary ? exposedUuid : common;
}

/** A Primary without UpToDate data keeps its exposed UUID, even if the remaining peers, perhaps already dead, never took it. */
const worksOnWithoutDisk = ({ device, old }: DeviceChange): boolean =>
  device.resource.now.role === Role.Primary && device.exposedUuid !== 0n && old.disk < DiskState.UpToDate;
