/**
 * The steps by which a position advances (docs/internals/positions.md). After a write the Primary announces the next value. When every disk
 * with its UUID has stored that, it announces the value as confirmed. No request waits for either.
 */
import { DiskState, ReplicationState } from '../../contract/states';
import { covers, furthest, type Position, positionIn, startOf, withPosition } from '../../metadata/timeline';
import { isKnownDisk, isRealUuid } from '../facts/data-trust';
import { hasOwnData } from '../facts/node-data';
import {
  connectedCopies,
  copyOnDisk,
  currentPosition,
  diskRecordOf,
  exchangesPositions,
  hasRecordedDisk,
  isBelow,
  isBelowKnownPosition,
  seesAllDisks,
} from '../facts/positions';
import { lineageOf, remembers, withoutPrimaryBit } from '../model/lineage';
import { logLine } from '../model/object-log';
import { type Device, type PeerDevice } from '../model/objects';
import { type PositionReport } from '../model/position-report';
import { type ConfirmedPosition } from '../ports';
import { isStepStored, tellPosition } from '../send/tell-position';
import { recordStep, recordPeerDisk, recordPosition, recordVote } from './disk-record';

/** Milliseconds from one step to the next. */
const PAUSE = 1000;
const RETRY = 500;

/** Called for every completed write, so it is cheap while a step is due. */
export function noteWritten(device: Device): void {
  const { positions, resource } = device;
  if (positions.isStepDue) return;
  positions.isStepDue = true;
  if (positions.pause === undefined) resource.soon(() => followPositions(device));
}
/** A snapshot may have been taken while the writes up to this dagtag were only cached. */
export function noteFlushed(device: Device, dagtag: number): void {
  if (dagtag <= device.positions.flushedUpTo) return;
  device.positions.flushedUpTo = dagtag;
  noteWritten(device);
}

export function noteReportedPosition({ session }: PeerDevice, report: PositionReport): void {
  session.reportedPosition = report;
}

const isConnected = ({ now }: PeerDevice): boolean => now.repl > ReplicationState.Off;

/** Runs after every commit, every report of a peer, and every position that our disk has stored. */
export function followPositions(device: Device): void {
  if (device.unregistered) return;
  for (const peer of device.peerDevices.filter(isConnected)) followPeer(peer);
  if (isBelowKnownPosition(device) && seesAllDisks(device)) acceptRollback(device);
  lead(device);
  retryDueStep(device);
  if (device.now.disk >= DiskState.Outdated) learnFromOwnDisk(device);
  recordVote(device);
  tellPosition(device);
}

function followPeer(peer: PeerDevice): void {
  const { device, session, now } = peer;
  const report = session.reportedPosition;
  if (report === undefined) return;
  learnConfirmed(device, report.known);
  if (report.leads && report.heard.uuid !== 0n) takeStep(device, report.heard);
  // A new Inconsistent disk is recorded when its resync is prepared (handshake/bitmap-effects.ts).
  if (device.now.disk >= DiskState.Inconsistent && (now.pdsk >= DiskState.Outdated || hasRecordedDisk(peer)))
    recordPeerDisk(peer);
}

function takeStep(device: Device, step: Position): void {
  const { positions, now, backing } = device;
  const before = positionIn(positions.heard, step.uuid);
  const heard = furthest(step, before);
  if (positions.heard[0] !== before || !before || !covers(before, step))
    positions.heard = withPosition(
      positions.heard.filter((one) => one !== before),
      heard,
    );
  if (heard.confirmed > 0) know(device, heard);
  if (backing === undefined || now.disk < DiskState.Inconsistent) return;
  const own = copyOnDisk(device);
  const takesIt =
    now.disk === DiskState.Inconsistent || (own.currentUuid === step.uuid && !isBelow(own, heard));
  if (!takesIt) return;
  const isHigher = recordStep(device, heard.reached);
  if (recordPosition(device, heard) || isHigher) backing.syncSuperblock(() => followPositions(device));
}

// --- the furthest confirmed position, which outlasts the disk

function know(device: Device, { uuid, confirmed }: ConfirmedPosition): void {
  const { positions, resource, vnr } = device;
  if (uuid === positions.known.uuid && confirmed <= positions.known.confirmed) return;
  positions.known = { uuid, confirmed };
  if (resource.usesQuorum) resource.host.ports.votes?.storePosition(resource.name, vnr, positions.known);
}

/** Of a position under another UUID nobody can tell whether it is a later one, unless it concerns our disk. */
export function learnConfirmed(device: Device, position: ConfirmedPosition): void {
  const { uuid } = device.positions.known;
  if (position.confirmed === 0) return;
  if (uuid === 0n || uuid === position.uuid || isBelow(copyOnDisk(device), position)) know(device, position);
}

function learnFromOwnDisk(device: Device): void {
  const own = currentPosition(copyOnDisk(device));
  if (own === undefined || own.confirmed === 0 || device.backing === undefined) return;
  if (remembers(lineageOf(device.backing.superblock), device.positions.known.uuid)) know(device, own);
  else learnConfirmed(device, own);
}

/**
 * No disk reaches the position of the votes, so all were restored, as by LINSTOR's rollback. Ours continues above that position. It is not
 * confirmed yet, so the other disks are not behind it.
 */
export function acceptRollback(device: Device): void {
  if (device.now.disk < DiskState.Outdated) return;
  const { uuid, confirmed } = device.positions.known;
  logLine(device, 'warning', 'All disks were restored from snapshots. The newest of them is used.');
  recordPosition(device, { uuid, reached: confirmed + 1, confirmed: 0 });
  device.backing?.syncSuperblock();
}

// --- the node that announces the steps

/** No disk that could return with our UUID misses the step: the condition under which a write may complete. */
function mayStep(device: Device): boolean {
  const { resource, now, newUuid, hasData } = device;
  // Snapshots of all disks are taken under `suspend-io`, one after the other, and have to agree.
  if (!now.haveQuorum || !hasData || resource.now.suspUser || newUuid.isBeingCreated) return false;
  const isSettled = (disk: DiskState): boolean =>
    disk !== DiskState.Attaching && disk !== DiskState.Negotiating;
  const arePeersSettled = device.peerDevices.every(
    (peer) => isSettled(peer.now.pdsk) && !peer.inHandshake && !peer.session.peerAttaching,
  );
  if (!isSettled(now.disk) || !arePeersSettled || !isRealUuid(withoutPrimaryBit(device.exposedUuid)))
    return false;
  return (resource.isPrimary && !newUuid.isNeeded) || (hasOwnData(device) && seesAllDisks(device));
}

/** Two Primaries, or a former one and its successor, may both announce steps. Each continues from the furthest that it knows. */
function presentPosition(device: Device): Position {
  const { exposedUuid, positions } = device;
  return [positions.heard, copyOnDisk(device).timeline, ...connectedCopies(device).map((one) => one.timeline)]
    .map((timeline) => positionIn(timeline, exposedUuid))
    .reduce<Position>(furthest, startOf(exposedUuid));
}

function isStoredEverywhere(device: Device, { uuid, reached }: Position): boolean {
  // A report without a disk precedes the state which says that the disk has failed. That disk may return with our UUID.
  const hasStored = ({ session: { reportedPosition: report } }: PeerDevice): boolean =>
    report?.isStored === true &&
    report.disk.identity !== 0 &&
    report.heard.uuid === uuid &&
    report.heard.reached >= reached;
  const hasDisk = (peer: PeerDevice): boolean =>
    isConnected(peer) && exchangesPositions(peer) && isKnownDisk(peer.now.pdsk);
  return isStepStored(device) && device.peerDevices.filter(hasDisk).every(hasStored);
}

function lead(device: Device): void {
  const { positions, resource } = device;
  if (!resource.isPrimary && !positions.leads && !positions.isStepDue) return;
  if (!mayStep(device)) {
    if (!resource.isPrimary) positions.leads = positions.isStepDue = false;
    return;
  }
  const present = presentPosition(device);
  positions.leads = true;
  takeStep(device, present);
  if (!isStoredEverywhere(device, present)) return;
  if (present.confirmed < present.reached) {
    takeStep(device, { ...present, confirmed: present.reached });
    tellPosition(device);
    return lead(device);
  }
  // A demoted node does not pause: it may be about to leave.
  if (positions.isStepDue && (positions.pause === undefined || !resource.isPrimary))
    beginStep(device, present);
  else if (!resource.isPrimary) positions.leads = false;
}

/** Not all that delays a step ends in a commit or a report: the creation of a new current UUID does not. */
function retryDueStep(device: Device): void {
  const { positions, resource } = device;
  if (!positions.isStepDue || positions.pause !== undefined) return;
  positions.retry ??= resource.after(RETRY, () => {
    positions.retry = undefined;
    followPositions(device);
  });
}

function beginStep(device: Device, present: Position): void {
  const { positions, resource } = device;
  positions.isStepDue = false;
  positions.pause ??= resource.after(PAUSE, () => {
    positions.pause = undefined;
    if (positions.isStepDue) followPositions(device);
  });
  // A disk may have stored a value that was never confirmed, and a snapshot may hold it. So no value is used twice.
  const disks = device.peerDevices.filter(isConnected).map(({ session }) => session.reportedPosition?.disk);
  const stored = [diskRecordOf(device), ...disks].map((disk) => disk?.lastStep ?? 0);
  const last = Math.max(...stored, ...positions.heard.map(({ reached }) => reached));
  takeStep(device, { ...present, reached: last + 1 });
}
