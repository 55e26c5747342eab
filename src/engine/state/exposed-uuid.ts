/** The exposed data UUID after a commit (engine.md 4.9). */
import { DiskState, Role } from '../../control/contract/states';
import { sameUuid, withoutPrimaryBit } from '../model/lineage';
import { hex16, logLine } from '../model/object-log';
import { type Device } from '../model/objects';
import { type DeviceChange, type StateChange } from '../model/state-change';

const JUST_CREATED = 4n;

/** A diskless node takes its first UUID only with quorum, so the UUID that a tiebreaker names proves who had its vote last. */
const staysWithoutUuid = ({ exposedUuid, options, now }: Device): boolean =>
  exposedUuid === 0n && options.intentionalDiskless && !now.haveQuorum;

/** What the previous daemon exposed. */
export function recallExposedUuid(device: Device, uuid: bigint): void {
  device.exposedUuid = withoutPrimaryBit(uuid);
}

/** Returns whether it changed. The lowest bit tells whether we are Primary. */
export function setExposedUuid(device: Device, uuid: bigint, log = false): boolean {
  if (sameUuid(device.exposedUuid, uuid) || uuid === JUST_CREATED || staysWithoutUuid(device)) return false;
  const primary = device.resource.now.role === Role.Primary;
  device.exposedUuid = primary ? uuid | 1n : withoutPrimaryBit(uuid);
  device.resource.host.settings.onRecordChanged?.(device.resource.name);
  if (log) logLine(device, 'info', `Setting exposed data uuid: ${hex16(device.exposedUuid)}`);
  return true;
}

function commonUuidOfPeers(node: DeviceChange): bigint {
  const { exposedUuid, resource } = node.device;
  let common = 0n;
  let isHeld = false;
  for (const { peerDevice, new: state } of node.peers) {
    if (state.pdsk !== DiskState.UpToDate || !peerDevice.connection.options.allowRemoteRead) continue;
    const current = peerDevice.uuids?.currentUuid ?? 0n;
    if (common !== 0n && !sameUuid(common, current)) {
      logLine(node.device, 'error', 'Multiple UpToDate peers have different current UUIDs');
    }
    common = current;
    isHeld ||= sameUuid(current, exposedUuid);
  }
  // One of them may not have taken the UUID that a Primary works on.
  return isHeld && resource.now.role === Role.Primary ? exposedUuid : common;
}

/**
 * A Primary detaches a disk whose UUID no peer has confirmed. It continues from the UUID before, and the disk must
 * later find its own among the ancestors.
 */
function rememberUnconfirmed({ device, old }: DeviceChange, uuid: bigint): void {
  const { exposedUuid, backing, resource } = device;
  if (old.disk !== DiskState.UpToDate || backing === undefined || resource.now.role !== Role.Primary) return;
  const { currentUuid, peers } = backing.superblock;
  if (!sameUuid(exposedUuid, currentUuid) || sameUuid(exposedUuid, uuid)) return;
  if (peers.some(({ bitmapUuid }) => sameUuid(bitmapUuid, uuid))) {
    device.unannouncedUuid = { uuid: currentUuid, predecessor: uuid };
    // A peer may have stored it after all.
    device.unusedUuids = [uuid, currentUuid];
  }
}

/** What it has written there does not go back when only peers are left, perhaps gone already, that had not followed. */
const worksOnWithoutDisk = ({ device, old }: DeviceChange): boolean =>
  device.resource.now.role === Role.Primary && device.exposedUuid !== 0n && old.disk < DiskState.UpToDate;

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
