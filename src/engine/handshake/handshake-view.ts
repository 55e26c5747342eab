/**
 * What two hosts compare: what each last told the other (engine.md 5.7). That is the current, bitmap and former UUIDs with their
 * flags, the states of the disks, the roles, and how many blocks each has set out of sync for the other.
 */
import { ConnectionState, DiskState, type Role } from '../../control/contract/states';
import { OWN_UUID_FLAGS, UUID_FLAG } from '../../wire/uuids110';
import { diskStateFromMetadata } from '../facts/data-trust';
import { resolvedCurrentUuid } from '../facts/own-uuids';
import { sameUuid } from '../model/lineage';
import { outOfSyncBits } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { committedDevice } from '../model/state-change';
import { uuidFields } from '../uuid/uuid-log';
import { type ComparedNode } from './compare-uuids';

/** The two sides of the comparison, and what else the policies look at. */
export interface View {
  readonly peerDevice: PeerDevice;
  readonly self: ComparedNode;
  readonly peer: ComparedNode;
  readonly ownDisk: DiskState;
  /** As the peer reads what we announced: one that is negotiating is Consistent or Inconsistent to it (engine.md 5.6). */
  readonly ownDiskAsSeen: DiskState;
  readonly peerDisk: DiskState;
  readonly peerRole: Role;
  readonly attach: boolean;
  readonly selfBits: number;
  readonly peerBits: number;
}

/**
 * What the peer compares with: what we last told it. A peer that attaches is told once more after this comparison
 * (engine.md 2.6 step 4d), and until then a resync may have settled our crash.
 */
function ownUuidFlags(peerDevice: PeerDevice, attach: boolean): bigint {
  const { device, announced } = peerDevice;
  const settled = attach && device.now.disk > DiskState.Negotiating && !device.crashedPrimary;
  return settled ? announced.uuidFlags & ~UUID_FLAG.CRASHED_PRIMARY : announced.uuidFlags;
}

export function makeView(
  peerDevice: PeerDevice,
  peerDisk: DiskState,
  peerRole: Role,
  attach: boolean,
): View | undefined {
  const { device, uuids } = peerDevice;
  const { superblock } = device.backing ?? {};
  if (superblock === undefined || uuids === undefined) return undefined;
  const disk = peerDevice.session.initialStateSent ? peerDevice.announced.disk : device.now.disk;
  const fromMetadata = diskStateFromMetadata(committedDevice(device), 'old');
  const negotiating = disk === DiskState.Negotiating;
  return {
    peerDevice,
    self: {
      nodeId: device.resource.nodeId,
      current: resolvedCurrentUuid(device, peerDevice),
      bitmap: superblock.peers.map((slot) => slot.bitmapUuid),
      history: superblock.historyUuids,
      flags: ownUuidFlags(peerDevice, attach),
    },
    peer: {
      nodeId: peerDevice.peerNodeId,
      current: uuids.currentUuid,
      bitmap: uuids.bitmapUuids,
      history: uuids.historyUuids,
      flags: uuids.flags,
    },
    ownDisk: negotiating ? fromMetadata : disk,
    ownDiskAsSeen: negotiating
      ? fromMetadata === DiskState.Inconsistent
        ? fromMetadata
        : DiskState.Consistent
      : disk,
    peerDisk,
    peerRole,
    attach,
    selfBits: outOfSyncBits(peerDevice),
    peerBits: uuids.dirtyBits,
  };
}

/**
 * What we compare must be what the peer compares: something changed since we announced it. A connection that is being
 * made is tried again; on one that exists the comparison goes on with a warning (engine.md 5.7).
 */
export function announcementOutdated(view: View): boolean {
  const { peerDevice, self } = view;
  if (!peerDevice.session.initialStateSent) {
    logLine(peerDevice, 'info', 'Initial UUIDs and state not sent yet. Not verifying');
    return false;
  }
  const bitmap = self.bitmap[peerDevice.peerNodeId] ?? 0n;
  let outdated = false;
  if (!sameUuid(self.current, peerDevice.announced.currentUuid)) {
    outdated = true;
    logLine(peerDevice, 'warning', 'My current UUID changed during handshake.');
  }
  if (bitmap !== peerDevice.announced.bitmapUuid) {
    outdated = true;
    const from = peerDevice.announced.bitmapUuid.toString(16).toUpperCase();
    const to = bitmap.toString(16).toUpperCase();
    logLine(peerDevice, 'warning', `My bitmap UUID changed during handshake. 0x${from} to 0x${to}`);
  }
  if (!outdated && peerDevice.announced.formerUuid !== (self.history[0] ?? 0n)) {
    outdated = true;
    logLine(peerDevice, 'warning', 'My former UUIDs changed during handshake.');
  }
  if (!outdated && turnedInconsistent(peerDevice)) {
    outdated = true;
    logLine(peerDevice, 'warning', 'My disk became Inconsistent during handshake.');
  }
  if (!outdated || peerDevice.connection.now.cstate !== ConnectionState.Connecting) return false;
  logLine(peerDevice, 'info', 'uuid_compare()=retry-connect by rule=initial-handshake-changed');
  return true;
}

/** Announced as one that is being attached: the peer takes that for Consistent, and itself for our target if it is not. */
const turnedInconsistent = ({ announced, device }: PeerDevice): boolean =>
  announced.disk === DiskState.Negotiating &&
  device.now.disk === DiskState.Inconsistent &&
  (announced.uuidFlags & UUID_FLAG.INCONSISTENT) === 0n;

export function logComparison(view: View): void {
  const { peerDevice } = view;
  const line = (name: string, node: ComparedNode, other: number, bits: number): void => {
    const uuids = uuidFields(node.current, node.bitmap[other] ?? 0n, node.history);
    const flags = (node.flags & ~OWN_UUID_FLAGS).toString(16).toUpperCase();
    logLine(peerDevice, 'info', `${name} ${uuids} bits:${bits} flags:${flags}`);
  };
  logLine(peerDevice, 'info', 'drbd_sync_handshake:');
  line('self', view.self, view.peer.nodeId, view.selfBits);
  line('peer', view.peer, view.self.nodeId, view.peerBits);
}
