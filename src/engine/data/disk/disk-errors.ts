/** What an error of the local disk does (engine.md 9.3). */
import { surelyKeepsQuorum, votesNeeded } from '../../../contract/quorum';
import { type DeviceRefusal } from '../../../contract/refusals';
import { DiskState, ReplicationState, Role } from '../../../contract/states';
import { type BackingDevice } from '../../disk/backing-device';
import { type Done } from '../../disk/disk-batch';
import { type Patience } from '../../disk/disk-watch';
import { logLine } from '../../model/object-log';
import { type Device, type PeerDevice, wantsBitmap } from '../../model/objects';
import { noteDiskRefusal } from '../../model/refusals';
import { Errno, type ErrnoCode, flushFailed } from '../../ports';
import { changeState } from '../../state/transaction';
import { awaitedSince } from '../writes/request-timer';

const fullDisk = ({ backing }: Device): DeviceRefusal => ({
  kind: 'disk-full',
  paths: backing?.disks.map(({ path }) => path).join(' or ') ?? 'the disk',
});

const causeOf = (device: Device, place: string): DeviceRefusal =>
  device.backing !== undefined && device.io.diskWatch?.lastError === Errno.ENOSPC
    ? fullDisk(device)
    : { kind: 'disk-error', place };

/** `data`: the policy pass_on keeps the disk. Errors of meta-data, flushes and FUA writes, which may hold a flush, always detach. */
export function handleDiskError(device: Device, place: string, kind: 'data' | 'meta-data'): void {
  // The disk may have dropped its cache, so after a crash of the daemon the activity log counts, as after a power cut.
  device.backing?.bitmap.setComplete(false);
  const isKept = device.diskOptions?.onIoError === 'pass_on' && kind === 'data';
  if (!isKept || device.now.disk <= DiskState.Failed) device.backing?.dataDisk.watch.noteFailed();
  if (device.now.disk <= DiskState.Failed) return;
  noteDiskRefusal(device, causeOf(device, place));
  if (isKept) {
    logLine(device, 'error', `Local IO failed in ${place}.`);
    if (device.now.disk > DiskState.Inconsistent) changeLater(device, DiskState.Inconsistent);
    return;
  }
  changeLater(device, DiskState.Failed);
  logLine(device, 'error', `Local IO failed in ${place}. Detaching...`);
}

export function handleWriteError(device: Device, place: string, { fua }: { readonly fua: boolean }): void {
  handleDiskError(device, place, fua ? 'meta-data' : 'data');
}

/**
 * A failed flush may have dropped the cache, and the next flush would not report that. So we detach whatever the policy, unlike the kernel
 * module, which continues (docs/differences.md).
 */
export function handleFlushError(device: Device, error: ErrnoCode): void {
  if (flushFailed(error)) handleDiskError(device, 'one_flush_endio', 'meta-data');
}

export function handleLostCache(device: Device): void {
  logLine(device, 'error', 'A read failed, but no block is bad: the disk may have lost unflushed writes.');
  handleDiskError(device, 'drbd_request_endio', 'meta-data');
}

export function flushData(device: Device, backing: BackingDevice, done: Done): void {
  const onDiskDone: Done = (error) => {
    handleFlushError(device, error);
    done(error);
    backing.release();
  };
  backing.hold();
  backing.dataDisk.flush({ onDiskDone });
}

/** Milliseconds that a disk request may delay a forced detach, or `down`. Abandoning it has the cost of a crash. */
const PATIENCE_OF_FORCE = 2000;
const PATIENCE_OF_DOWN = 8000;

/** Milliseconds without an answer after which a peer may be waiting for room, too. */
const STALLED = 1000;
const takesWrites = ({ now, connection }: PeerDevice): boolean =>
  now.pdsk === DiskState.UpToDate && connection.resource.time < awaitedSince(connection) + STALLED;

/**
 * Nodes that are alike run full together, and would all give up their disks. So only a Primary does, for a peer that still
 * takes writes; a Secondary is dropped by its Primary (ko-count), and returns when it has room.
 */
const waitsForRoom = (device: Device): boolean =>
  device.io.diskWatch?.isOutOfRoom === true &&
  !(device.resource.now.role === Role.Primary && device.peerDevices.some(takesWrites));

/** Milliseconds that a Primary without a `disk-timeout` waits for room, while its peers have some. */
const PATIENCE_FOR_ROOM = 30_000;

/** Otherwise I/O would be suspended, and would not go on by itself when there is room again. */
function keepsQuorumWithoutDisk({ resource, peerDevices }: Device): boolean {
  const { quorum, quorumMinimumRedundancy: redundancy } = resource.options;
  const all = {
    nodes: peerDevices.length + 1,
    disks: peerDevices.filter(wantsBitmap).length + 1,
    redundancy,
  };
  const nodes = peerDevices.filter(({ now }) => now.repl !== ReplicationState.Off).length + 1;
  const copies = peerDevices.filter(takesWrites).length;
  if (quorum === 'majority') return surelyKeepsQuorum(all, { nodes, copies });
  return (
    quorum === 'off' || copies >= Math.max(votesNeeded(quorum, all.disks), votesNeeded(redundancy, all.disks))
  );
}

function diskTimeoutOf(device: Device): number {
  if (waitsForRoom(device)) return Infinity;
  if (device.diskOptions?.diskTimeout) return device.diskOptions.diskTimeout * 100;
  return device.io.diskWatch?.isOutOfRoom === true && keepsQuorumWithoutDisk(device)
    ? PATIENCE_FOR_ROOM
    : Infinity;
}

/** `down` waits for a disk that is only slow, however long its queue is. */
export const patienceWithDisk = (device: Device): Patience => ({
  age: Math.min(diskTimeoutOf(device), device.forceDetach ? PATIENCE_OF_FORCE : Infinity),
  silence: device.resource.downInProgress ? PATIENCE_OF_DOWN : Infinity,
});

export function giveUpHangingDisk(device: Device, patience: number): void {
  const isTimeout = patience === diskTimeoutOf(device);
  const isFull = isTimeout && !device.diskOptions?.diskTimeout;
  if (isFull)
    logLine(
      device,
      'warning',
      `Local backing device has had no room for ${patience / 1000} s: going on with the peers' disks`,
    );
  else if (isTimeout) logLine(device, 'warning', 'Local backing device failed to meet the disk-timeout');
  else
    logLine(
      device,
      'warning',
      `Local backing device has not answered for ${patience / 1000} s: detaching without writing the meta-data`,
    );
  const refusal: DeviceRefusal = isFull ? fullDisk(device) : { kind: 'disk-timeout', milliseconds: patience };
  device.backing?.abort();
  handleDiskError(device, 'request_timer_fn', 'meta-data');
  noteDiskRefusal(device, refusal);
}

/** A disk error may be noticed inside a transaction; the state change then runs as a task of its own. */
function changeLater(device: Device, disk: DiskState): void {
  const change = (): void => {
    if (device.now.disk <= disk) return;
    changeState(device.resource, { hard: true, tag: 'local-io-error' }, () => void (device.next.disk = disk));
  };
  if (device.resource.transaction.open) device.resource.soon(change);
  else change();
}
