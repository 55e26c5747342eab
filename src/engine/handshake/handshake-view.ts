/**
 * What two nodes compare is what each last sent to the other (engine.md 5.7): the current, bitmap and history UUIDs with their flags, the
 * disk states, the roles, and the number of out-of-sync bits that each has for the other.
 */
import { ConnectionState, DiskState, type Role } from '../../contract/states';
import { OWN_UUID_FLAGS, UUID_FLAG } from '../../wire/uuids110';
import { diskStateFromMetadata } from '../facts/data-trust';
import { resolvedCurrentUuid } from '../facts/own-uuids';
import { sameUuid } from '../model/lineage';
import { outOfSyncBits } from '../model/meta-data';
import { hex, logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { committedDevice } from '../model/state-change';
import { uuidAt } from '../uuid/uuid-entries';
import { uuidFields } from '../uuid/uuid-log';
import { bitmapUuidFor, type ComparedNode } from './compare-uuids';

/** The two sides of the comparison, and what else the policies look at. */
export interface View {
  readonly peerDevice: PeerDevice;
  readonly self: ComparedNode;
  readonly peer: ComparedNode;
  readonly ownDisk: DiskState;
  /** Our disk state as the peer reads it: it takes a Negotiating disk as Consistent or Inconsistent (engine.md 5.6). */
  readonly ownDiskAsSeen: DiskState;
  readonly peerDisk: DiskState;
  readonly peerRole: Role;
  readonly attach: boolean;
  readonly selfBits: number;
  readonly peerBits: number;
}

/**
 * Our flags as the peer compares them: those that we last sent. An attaching peer is sent them again after this comparison (engine.md 2.6
 * step 4d), and by then a resync may have cleared CRASHED_PRIMARY.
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
  const superblock = device.backing?.superblock;
  if (superblock === undefined || uuids === undefined) return undefined;
  // An attaching peer compares with our answer. That may still wait for the meta-data, as at the end of a resync.
  const answers =
    attach && peerDevice.now.pdsk === DiskState.Negotiating && device.now.disk === DiskState.UpToDate;
  const disk = peerDevice.session.initialStateSent && !answers ? peerDevice.announced.disk : device.now.disk;
  const fromMetadata = diskStateFromMetadata(committedDevice(device), 'old');
  const negotiating = disk === DiskState.Negotiating;
  const seenAs = fromMetadata === DiskState.Inconsistent ? fromMetadata : DiskState.Consistent;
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
    ownDiskAsSeen: negotiating ? seenAs : disk,
    peerDisk,
    peerRole,
    attach,
    selfBits: outOfSyncBits(peerDevice),
    peerBits: uuids.dirtyBits,
  };
}

/**
 * Checks whether our UUIDs have changed since we sent them, since both sides must compare the same values. True: a connect has to be
 * retried. On an existing connection the comparison continues with a warning (engine.md 5.7).
 */
export function announcementOutdated(view: View): boolean {
  const { peerDevice, self } = view;
  if (!peerDevice.session.initialStateSent) {
    logLine(peerDevice, 'info', 'Initial UUIDs and state not sent yet. Not verifying');
    return false;
  }
  const bitmap = bitmapUuidFor(self, view.peer);
  const { announced, connection } = peerDevice;
  const changes: string[] = [];
  if (!sameUuid(self.current, announced.currentUuid))
    changes.push('My current UUID changed during handshake.');
  if (bitmap !== announced.bitmapUuid)
    changes.push(
      `My bitmap UUID changed during handshake. 0x${hex(announced.bitmapUuid)} to 0x${hex(bitmap)}`,
    );
  if (changes.length === 0 && announced.formerUuid !== uuidAt(self.history, 0))
    changes.push('My former UUIDs changed during handshake.');
  if (changes.length === 0 && turnedInconsistent(peerDevice))
    changes.push('My disk became Inconsistent during handshake.');
  for (const text of changes) logLine(peerDevice, 'warning', text);
  if (changes.length === 0 || connection.now.cstate !== ConnectionState.Connecting) return false;
  logLine(peerDevice, 'info', 'uuid_compare()=retry-connect by rule=initial-handshake-changed');
  return true;
}

/** We announced a Negotiating disk, which the peer takes as Consistent: an Inconsistent peer would expect a resync from us. */
const turnedInconsistent = ({ announced, device }: PeerDevice): boolean =>
  announced.disk === DiskState.Negotiating &&
  device.now.disk === DiskState.Inconsistent &&
  (announced.uuidFlags & UUID_FLAG.INCONSISTENT) === 0n;

export function logComparison(view: View): void {
  const { peerDevice } = view;
  const line = (name: string, node: ComparedNode, other: ComparedNode, bits: number): void => {
    const uuids = uuidFields(node.current, bitmapUuidFor(node, other), node.history);
    logLine(peerDevice, 'info', `${name} ${uuids} bits:${bits} flags:${hex(node.flags & ~OWN_UUID_FLAGS)}`);
  };
  logLine(peerDevice, 'info', 'drbd_sync_handshake:');
  line('self', view.self, view.peer, view.selfBits);
  line('peer', view.peer, view.self, view.peerBits);
}
