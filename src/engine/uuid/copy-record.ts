/**
 * A disk that is filled from one of several good disks gets the damage of that one, and would then outvote the right disk in a scrub. So it
 * records its source, until a scrub has compared all disks.
 */
import { DiskState, ReplicationState } from '../../contract/states';
import { type CopyRecord } from '../../metadata/copy-record';
import { outOfSyncBits } from '../model/meta-data';
import { type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { type SectorRange } from '../sector-range';
import { sendCopyRecord } from '../send/tell-copy-record';
import { wakeStateWaiters } from '../model/waiters';

function setRecord(device: Device, record: CopyRecord | undefined): void {
  const { backing, peerDevices } = device;
  if (backing === undefined) return;
  backing.superblock.copyRecord = record;
  backing.writeSuperblock();
  for (const peer of peerDevices) if (peer.now.repl > ReplicationState.Off) sendCopyRecord(peer);
  if (record === undefined) wakeStateWaiters(device.resource);
}

/** Called when we begin a resync as its target. In the first resync of a cluster there is only one good disk. */
export function noteCopying(source: PeerDevice): void {
  const { device, peerNodeId, uuids } = source;
  const { backing, peerDevices } = device;
  if (backing === undefined) return;
  const mayHaveOwnData = (peer: PeerDevice): boolean =>
    peer !== source &&
    wantsBitmap(peer) &&
    (peer.now.repl > ReplicationState.Off
      ? peer.now.pdsk >= DiskState.Outdated
      : uuids?.bitmapUuids[peer.peerNodeId] === 0n);
  const isFull = 2 * outOfSyncBits(source) > backing.bitmap.bits;
  const before = backing.superblock.copyRecord;
  if (isFull ? !peerDevices.some(mayHaveOwnData) : before === undefined || before.comparedUpTo > 0) return;
  // Another source may take over.
  const sources = ((before?.sources ?? 0) | (1 << peerNodeId)) >>> 0;
  if (sources !== before?.sources || before.comparedUpTo > 0) setRecord(device, { sources, comparedUpTo: 0 });
}

/** A scrub has found all disks equal in this range. */
export function noteFoundEqual(device: Device, { sector, sectors }: SectorRange): void {
  const record = device.backing?.superblock.copyRecord;
  const end = sector + sectors;
  if (record === undefined || sector > record.comparedUpTo || end <= record.comparedUpTo) return;
  setRecord(device, end >= device.size ? undefined : { ...record, comparedUpTo: end });
}

export function noteReportedCopyRecord({ session }: PeerDevice, { sources, comparedUpTo }: CopyRecord): void {
  session.reportedCopyRecord = sources === 0 ? undefined : { sources, comparedUpTo };
}
