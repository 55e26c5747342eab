/** Epochs on the receiving side: when a barrier may be acknowledged (engine.md 10.7). */
import { ConnectionState, DiskState } from '../../../contract/states';
import { DiskBatch } from '../../disk/disk-batch';
import { type ReceiveEpoch } from '../../model/io-state';
import { logLine } from '../../model/object-log';
import { type Connection, type Resource } from '../../model/objects';
import { sendBarrierAck } from '../../send/packet-sender';
import { flushFailed, flushUnsupported } from '../../ports';
import { flushData } from '../disk/disk-errors';

/** The strongest write ordering that all attached disks allow. `disk-barrier` is implemented by flushes. */
function allowedOrdering({ devices }: Resource): 'none' | 'drain' | 'flush' {
  const withoutFlush = devices
    .flatMap(({ backing, diskOptions }) => (backing && diskOptions ? [diskOptions] : []))
    .filter(({ diskBarrier, diskFlushes }) => !diskBarrier && !diskFlushes);
  if (withoutFlush.length === 0) return 'flush';
  return withoutFlush.every(({ diskDrain }) => diskDrain) ? 'drain' : 'none';
}

/** Called when disks or their options have changed. */
export function recomputeWriteOrdering(resource: Resource): void {
  const ordering = allowedOrdering(resource);
  if (ordering === resource.io.writeOrdering) return;
  resource.io.writeOrdering = ordering;
  logLine(resource, 'info', `Method to ensure write ordering: ${ordering}`);
}

const flushesEpochs = ({ io, devices }: Resource): boolean =>
  io.writeOrdering === 'flush' || devices.some(({ backing }) => backing?.dataDisk.needsWriteBack);

/** Acknowledges the epochs that are over, oldest first. */
export function finishEpochs(connection: Connection): void {
  const { io, resource } = connection;
  for (let epoch = io.epochs[0]; epoch; epoch = io.epochs[0]) {
    if (epoch.barrier === undefined || epoch.active > 0 || epoch.flushing) return;
    if (epoch.size > 0 && flushesEpochs(resource)) return flushDisks(connection, epoch, epoch.barrier);
    retire(connection, epoch, epoch.barrier);
  }
}

function flushDisks(connection: Connection, epoch: ReceiveEpoch, barrier: number): void {
  const { io, resource } = connection;
  const { scope } = io;
  epoch.flushing = true;
  io.beginDiskIo();
  const batch = new DiskBatch((error) => {
    if (error !== 0) logLine(resource, 'info', `local disk FLUSH FAILED with status ${error}`);
    if (flushUnsupported(error)) resource.io.writeOrdering = 'drain';
    if (!scope.isOver) {
      epoch.flushing = false;
      const isLost = flushFailed(error) || epoch.cached.some((write) => write.isLost);
      if (isLost && tellsByDisconnecting(connection))
        resource.host.actions.failConnection(connection, ConnectionState.ProtocolError);
      else {
        for (const write of epoch.cached) write.revokeIfLost();
        retire(connection, epoch, barrier);
        finishEpochs(connection);
      }
    }
    io.endDiskIo();
  });
  let hasDisk = false;
  for (const device of resource.devices) {
    if (device.backing === undefined || device.now.disk < DiskState.Attaching) continue;
    hasDisk = true;
    const waiter = batch.add();
    flushData(device, device.backing, (error) => waiter.onDiskDone(error));
  }
  if (hasDisk) batch.started();
  else resource.soon(() => batch.started());
}

/**
 * Whether a lost cache is reported by disconnecting: a diskless Primary retains unflushed writes only for a peer that it has lost. Under
 * fencing that would get us fenced, so it is done only if the Primary may lose quorum with our disk and cannot create a new current UUID.
 */
const tellsByDisconnecting = ({ peerDevices, options, resource }: Connection): boolean =>
  peerDevices.some(({ now }) => now.pdsk !== DiskState.UpToDate) &&
  (options.fencing === 'dont-care' || resource.options.quorumMinimumRedundancy !== 'off');

function retire(connection: Connection, epoch: ReceiveEpoch, barrier: number): void {
  const { io } = connection;
  io.epochs.shift();
  if (epoch.size > 0) sendBarrierAck(connection, barrier, epoch.size);
  const held = io.epochs[0]?.held;
  if (!held?.length) return;
  for (const write of held.splice(0)) write.retryAfterConflict();
}
