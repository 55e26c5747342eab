/** P_COPY_RECORD precedes our UUIDs, and follows each change. One without sources takes the last one back. */
import { type PeerDevice } from '../model/objects';

export function sendCopyRecord({ connection, device, session }: PeerDevice): void {
  const record = device.backing?.superblock.copyRecord;
  if (record === session.toldCopyRecord || !connection.hasExtensions || connection.capabilities.speaks84)
    return;
  session.toldCopyRecord = record;
  connection.link.sendData({
    type: 'P_COPY_RECORD',
    volume: device.vnr,
    ...(record ?? { sources: 0, comparedUpTo: 0 }),
  });
}

export function repeatCopyRecord(peer: PeerDevice): void {
  peer.session.toldCopyRecord = undefined;
  sendCopyRecord(peer);
}
