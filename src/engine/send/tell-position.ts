/** P_POSITION precedes our UUIDs, and follows each change that the peer has to know of. */
import { DiskState, ReplicationState } from '../../contract/states';
import { UNKNOWN_DISK } from '../../metadata/disk-record';
import { positionIn, startOf } from '../../metadata/timeline';
import { copyOnDisk, diskRecordOf, exchangesPositions, NO_COPY, recordedDiskOf } from '../facts/positions';
import { discardsData, nearbyPosition } from '../facts/restored';
import { isVoteUnproven } from '../facts/since-boot';
import { type Device, type PeerDevice } from '../model/objects';
import { fieldsOf, isNewPositionReport, type PositionReport } from '../model/position-report';
import { votesNeeded } from '../../contract/quorum';

const NOTHING_HEARD = startOf(0n);

/** Whether the last step waits for nothing on this node. */
export function isStepStored(device: Device): boolean {
  const [heard] = device.positions.heard;
  const isTaken = device.now.disk > DiskState.Inconsistent && copyOnDisk(device).currentUuid === heard?.uuid;
  if (heard === undefined || !isTaken) return true;
  const stored = positionIn(device.backing?.superblockWriter.durable.timeline ?? [], heard.uuid);
  return stored !== undefined && stored.reached >= heard.reached;
}

function reportFor(peer: PeerDevice): PositionReport {
  const { device, resource } = peer;
  const { leads, known, heard } = device.positions;
  const hasDisk = device.now.disk >= DiskState.Negotiating;
  const { identity, lastStep } = (hasDisk && diskRecordOf(device)) || UNKNOWN_DISK;
  return {
    ...(hasDisk ? copyOnDisk(device) : NO_COPY),
    disk: { identity, lastStep: Math.min(lastStep, device.backing?.superblockWriter.durable.lastStep ?? 0) },
    yourDisk: recordedDiskOf(peer),
    heard: heard[0] ?? NOTHING_HEARD,
    isStored: isStepStored(device),
    leads,
    known,
    nearby: nearbyPosition(peer),
    discards: discardsData(peer),
    isVoteUnproven: isVoteUnproven(device),
    copiesNeeded: resource.requiresCopies
      ? votesNeeded(resource.options.quorumMinimumRedundancy, device.now.countedDisks)
      : 0,
  };
}

export function sendPosition(peer: PeerDevice): void {
  if (!exchangesPositions(peer)) return;
  const { connection, device, session } = peer;
  const report = reportFor(peer);
  if (session.toldPosition !== undefined && !isNewPositionReport(report, session.toldPosition)) return;
  session.toldPosition = report;
  connection.link.sendData({ type: 'P_POSITION', volume: device.vnr, ...fieldsOf(report) });
}

export function repeatPosition(peer: PeerDevice): void {
  peer.session.toldPosition = undefined;
  sendPosition(peer);
}

export function tellPosition({ peerDevices }: Device): void {
  for (const peer of peerDevices)
    if (peer.now.repl > ReplicationState.Off || peer.session.initialStateSent) sendPosition(peer);
}
