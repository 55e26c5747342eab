/** on-congestion: when a link cannot keep up with the writer, the node goes Ahead or disconnects (engine.md 10.9). */
import { StateCode } from '../../../contract/codes';
import { ConnectionState, DiskState, ReplicationState } from '../../../contract/states';
import { actsAsEstablished, isConnected, isSyncSource, shouldReplicate } from '../../facts/derived';
import { isQueueFull } from '../../facts/may-write';
import { outOfSyncBits } from '../../model/meta-data';
import { logLine } from '../../model/object-log';
import { type Connection, type Device, type PeerDevice } from '../../model/objects';
import { noteRefusal } from '../../model/refusals';
import { changeState } from '../../state/transaction';
import { isCommitting, pullAhead } from './ahead';

/** Called when a write was sent to this peer, or waits for buffer space. The state changes in a task, since this may run in a commit. */
export function watchCongestion({ connection, device }: PeerDevice): void {
  const { io, options, resource } = connection;
  if (!connection.capabilities.pullsAhead) return;
  if (options.onCongestion === 'block' || !thresholdReached(connection, device)) return;
  io.congestionTask.soon(resource.scheduler, { run: () => handleCongestion(connection, device) });
}

/**
 * Resync data count only when they fill the send buffer. The kernel module always counts them, so that any write can end a resync that
 * uses the link well.
 */
function thresholdReached(connection: Connection, { backing, io: { waiting } }: Device): string | undefined {
  const { io, options } = connection;
  const { congestionFill, congestionExtents } = options;
  const fill = io.sentWrites.unconfirmedSectors + (isQueueFull(connection) ? connection.resyncInFlight : 0);
  if (congestionFill > 0 && fill >= congestionFill)
    return `Congestion-fill threshold reached (${fill} >= ${congestionFill})`;
  // The writer is held back before it could reach the threshold.
  if (congestionFill > 0 && waiting.length > 0 && connection.link.exceedsShare)
    return "Congestion: the send queue has used up its share of the host's memory";
  const extents = backing?.activityLog.referenced ?? 0;
  if (extents < congestionExtents || io.sentWrites.length === 0) return undefined;
  return `Congestion-extents threshold reached (${extents} >= ${congestionExtents})`;
}

function handleCongestion(connection: Connection, device: Device): void {
  const { resource, options } = connection;
  const text = thresholdReached(connection, device);
  if (text === undefined || options.onCongestion === 'block' || !isConnected(connection)) return;
  const disconnects = options.onCongestion === 'disconnect';
  const volumes = connection.peerDevices.filter(disconnects ? hasOwnCopy : mayGoAhead);
  // A two-phase commit may be about to set another replication state.
  if (volumes.length === 0 || (!disconnects && isCommitting(resource))) return;
  const edit = (): void => {
    if (disconnects) connection.next.cstate = ConnectionState.Disconnecting;
    else for (const { next } of volumes) next.repl = ReplicationState.Ahead;
  };
  // A slow writer is better than one that is suspended or gets errors.
  const verdict = changeState(resource, { prepare: true }, edit);
  if (verdict === StateCode.NoQuorum || verdict === StateCode.NoUpToDateDisk) return;
  logLine(device, 'info', text);
  if (!disconnects) return pullAhead(connection, volumes, edit);
  noteRefusal(connection, { kind: 'congestion' });
  changeState(resource, { hard: true, verbose: true, tag: 'congestion' }, edit);
}

const hasOwnCopy = ({ device, now }: PeerDevice): boolean =>
  device.now.disk === DiskState.UpToDate && shouldReplicate(now);

function mayGoAhead(peerDevice: PeerDevice): boolean {
  const { repl } = peerDevice.now;
  if (!hasOwnCopy(peerDevice) || peerDevice.bitmapSlot < 0) return false;
  if (repl === ReplicationState.SyncSource) return !isAboutToFinish(peerDevice);
  return actsAsEstablished(repl) || isSyncSource(repl);
}

/** All blocks that the target lacks are in flight. One more round trip makes its disk consistent, so going Ahead waits for that. */
const isAboutToFinish = (peerDevice: PeerDevice): boolean =>
  outOfSyncBits(peerDevice) * 8 <= peerDevice.connection.resyncInFlight;
