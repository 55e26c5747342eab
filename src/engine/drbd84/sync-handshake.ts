/** Which node is the sync source (engine.md 18.1): DRBD 8.4's comparison, then the policies that both versions share. */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { announcementOutdated, makeView, type View } from '../handshake/handshake-view';
import { isSplitBrain, type Strategy } from '../handshake/strategy';
import { conclude, type HandshakeResult } from '../handshake/sync-handshake';
import {
  refuseTargetAsPrimary,
  refuseUnrelatedData,
  requireProtocol,
  solveSplitBrain,
} from '../handshake/sync-policies';
import { hex, logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { noteRefusal } from '../model/refusals';
import { setBitmapUuid } from '../uuid/stored-uuids';
import { logOwnUuids, uuidFields } from '../uuid/uuid-log';
import {
  byDiskStates,
  compareUuids84,
  type Comparison84,
  mirrored,
  resultNumber,
  RULE_SYNC_UUID_LOST,
  type UuidSet,
} from './compare-uuids';
import { volumeOf } from './session';

/** From the last P_UUIDS of either side; undefined if one is missing. */
export function comparisonWith(peerDevice: PeerDevice, peerDisk: DiskState): Comparison84 | undefined {
  const { connection, resource, announced, device, inHandshake } = peerDevice;
  const { told, heard, peerRole } = volumeOf(peerDevice);
  if (told === undefined || heard === undefined) return undefined;
  const disk = inHandshake ? announced.disk : device.now.disk;
  const isInconsistent =
    disk === DiskState.Negotiating
      ? (told.flags & UUID_FLAG.INCONSISTENT) !== 0n
      : disk === DiskState.Inconsistent;
  return {
    self: { ...told, isPrimary: resource.isPrimary, isInconsistent },
    peer: {
      ...heard,
      isPrimary: peerRole === Role.Primary,
      isInconsistent: peerDisk === DiskState.Inconsistent,
    },
    protocol: connection.agreedProtocol,
    features: connection.agreedFeatures,
    resolveConflicts: connection.resolveConflicts,
  };
}

export function syncHandshake(peerDevice: PeerDevice, peerDisk: DiskState): HandshakeResult {
  const { device, peerNodeId, inHandshake } = peerDevice;
  const comparison = comparisonWith(peerDevice, peerDisk);
  const live = makeView(peerDevice, peerDisk, volumeOf(peerDevice).peerRole, !inHandshake);
  if (comparison === undefined || live === undefined) return 'retry';
  if (inHandshake && announcementOutdated(live)) return 'retry';
  const { self, peer } = comparison;
  const { rule, strategy } = compareUuids84(comparison);
  logLine(peerDevice, 'info', 'drbd_sync_handshake:');
  logSet(peerDevice, 'self', self);
  logSet(peerDevice, 'peer', peer);
  logLine(peerDevice, 'info', `uuid_compare()=${resultNumber(strategy)} by rule ${rule}`);
  const view = { ...live, selfBits: self.dirtyBits };
  const result = conclude(view, applyPolicies(view, comparison, strategy));
  if (result === ReplicationState.WFBitMapS && rule === RULE_SYNC_UUID_LOST) {
    setBitmapUuid(device, peerNodeId, self.history0);
    logOwnUuids(peerDevice, 'Last syncUUID did not get through, corrected:');
  }
  return result;
}

function logSet(peerDevice: PeerDevice, name: string, set: UuidSet): void {
  const uuids = uuidFields(set.current, set.bitmap, [set.history0, set.history1]);
  logLine(peerDevice, 'info', `${name} ${uuids} bits:${set.dirtyBits} flags:${hex(set.flags)}`);
}

function applyPolicies(view: View, comparison: Comparison84, compared: Strategy): Strategy {
  const { peerDevice } = view;
  let strategy = byDiskStates(comparison, compared);
  if (strategy.kind === 'unrelated-data') return refuseUnrelatedData(peerDevice);
  if (strategy.kind === 'requires-proto') return requireProtocol(peerDevice, strategy.protocol);
  if (strategy !== compared)
    logLine(peerDevice, 'info', `Becoming sync ${strategy.kind} due to disk states.`);
  if (isSplitBrain(strategy)) strategy = solveSplitBrain(view, strategy);
  else if (isOneSided(comparison, strategy))
    return refuse(view, 'The UUIDs make both sides the target of a resync');
  if (strategy.kind === 'source' && comparison.self.isInconsistent)
    return refuse(view, 'I shall become SyncSource, but I am inconsistent!');
  if (strategy.kind === 'target' && comparison.peer.isInconsistent)
    return refuse(view, 'The peer shall become SyncSource, but it is inconsistent!');
  return refuseTargetAsPrimary(view, strategy);
}

/** The rules are not symmetric where each side has the other's current UUID in its history. */
function isOneSided(comparison: Comparison84, { kind }: Strategy): boolean {
  const theirs = mirrored(comparison);
  return kind !== 'no-sync' && byDiskStates(theirs, compareUuids84(theirs).strategy).kind === kind;
}

function refuse({ peerDevice }: View, text: string): Strategy {
  logLine(peerDevice, 'error', text);
  noteRefusal(peerDevice.connection, {
    kind: 'drbd84',
    text: `volume ${peerDevice.device.vnr}: ${text}`,
    remedy: "choose the node whose data count, and invalidate the other one or use 'primary --force'",
  });
  return { kind: 'disconnect' };
}
