/** P_STAMP precedes our UUIDs, and follows each stamp that we have stored. */
import { exchangesStamps, stampFor } from '../facts/set-back';
import { type PeerDevice } from '../model/objects';

export function sendStamp(peer: PeerDevice): void {
  if (!exchangesStamps(peer)) return;
  const { connection, device, peerNodeId, session } = peer;
  const told = session.toldStamp;
  const stored = device.backing?.superblockWriter.durable.stamps?.[peerNodeId]?.given ?? 0;
  const stamp = { given: Math.max(stored, told?.given ?? 0), seen: stampFor(peer).seen };
  // The peer knows what it has told us itself.
  const isNews =
    stamp.given !== told?.given || stamp.seen > Math.max(told.seen, session.reportedStamp?.given ?? 0);
  if (!isNews) return;
  session.toldStamp = stamp;
  connection.link.sendData({ type: 'P_STAMP', volume: device.vnr, ...stamp });
}

/** P_COPY_RECORD, also before our UUIDs and at each change. One without sources takes the last one back. */
export function sendCopyRecord(peer: PeerDevice): void {
  const { connection, device, session } = peer;
  const record = device.backing?.superblock.copyRecord;
  if (record === session.toldCopyRecord || !exchangesStamps(peer)) return;
  session.toldCopyRecord = record;
  connection.link.sendData({
    type: 'P_COPY_RECORD',
    volume: device.vnr,
    ...(record ?? { sources: 0, comparedUpTo: 0 }),
  });
}

export function repeatStampAndCopyRecord(peer: PeerDevice): void {
  const { connection, device, session } = peer;
  const told = session.toldStamp;
  if (told !== undefined) connection.link.sendData({ type: 'P_STAMP', volume: device.vnr, ...told });
  session.toldCopyRecord = undefined;
  sendCopyRecord(peer);
}
