/**
 * The receiving side of writes (engine.md 10.7): a write of a peer takes its extents, waits for overlapping work and
 * for the end of the previous epoch, goes to disk, is acknowledged, and is kept until the peer ack.
 */
import { DiskState, ReplicationState } from '../../../contract/states';
import { DP } from '../../../wire/packets';
import { type ExtentWaiter } from '../../disk/activity-log';
import { type AwaitedAck } from '../../bitmap/provisional-bits';
import { type BackingDevice } from '../../disk/backing-device';
import { giveBack, pooledCopy } from '../../disk/buffer-pool';
import { APP_WRITES, type Interval, IntervalKind, RESYNC_ON_DISK } from '../../model/interval-set';
import { type PeerWrite, type ReceiveEpoch } from '../../model/io-state';
import { type Connection, type PeerDevice } from '../../model/objects';
import { NO_DATA, type WriteOperation } from '../../model/write-request';
import { noteHeldBlocks, presentBasis } from '../../out-of-sync/bitmap-basis';
import { clearByReport, clearProvisional, clearWritten } from '../../out-of-sync/clear-bits';
import { noteWritesInDoubt } from '../../out-of-sync/peer-data';
import { takesOurBits } from '../../out-of-sync/set-bits';
import { type DiskWaiter, type ErrnoCode, flushFailed, type Retained } from '../../ports';
import { sendOutOfSync } from '../../send/packet-sender';
import { notePosition } from '../../state/peer-reports';
import { type BlockRequest, sendAck } from '../block-packets';
import { noteOverwritten, wakeConflicts } from '../conflicts';
import { handleWriteError } from '../disk/disk-errors';
import { type LocalWrite, writeLocally } from '../disk/local-write';
import { releaseBuffer, takeBuffer } from './receive-buffers';
import { flushLateWrite, isLate } from './late-writes';
import { finishEpochs } from './receive-epochs';

export interface ReceivedWrite extends BlockRequest {
  readonly operation: WriteOperation;
  /** May be a view of received bytes. */
  readonly data: Uint8Array;
  /** The DP flags of the write packet. */
  readonly flags: number;
}

/** Data of at least this many bytes are not copied, if the network port can retain its buffer. */
const LARGE = 64 * 1024;
/** Sectors. Provisional bits are kept one by one, so a larger discard sets ordinary ones. */
const MOST_PROVISIONAL = 2048;

const CONFLICTING = APP_WRITES | IntervalKind.PeerWrite | IntervalKind.ResyncWrite | IntervalKind.ResyncRead;

export class IncomingWrite implements PeerWrite, Interval, LocalWrite, DiskWaiter, ExtentWaiter {
  readonly intervalKind = IntervalKind.PeerWrite;
  serial = 0;
  readonly operation: WriteOperation;
  readonly sector: number;
  readonly sectors: number;
  data: Uint8Array;
  /** Position in the stream of the connection's node. */
  dagtag = 0;
  holdsExtents = false;
  private stage: 'waiting' | 'on-disk' | 'written' | 'failed' = 'waiting';
  /** Node ids (bits) whose out-of-sync bits for this write were already set when we began to resync them. */
  private bitsSetFor = 0;
  private readonly flags: number;
  readonly idHigh: number;
  readonly idLow: number;
  private readonly scope = this.peerDevice.connection.io.scope;
  /** The UUID at the write's arrival. Its peer ack may come after the next current UUID. */
  private readonly uuid = presentBasis(this.peerDevice.device);
  /** `DeviceIo.resyncMarks` when this write arrived: if it has changed, a resync may have touched these blocks. */
  private readonly resyncMarks = this.peerDevice.device.io.resyncMarks;
  /** Keeps the receive buffer with the data from being reused. */
  private retained: Retained | undefined;
  /** Set when the write has left the activity log before its peer ack. */
  private awaitedAck: AwaitedAck | undefined;

  constructor(
    readonly peerDevice: PeerDevice,
    private readonly backing: BackingDevice,
    received: ReceivedWrite,
    readonly epoch: ReceiveEpoch,
  ) {
    this.operation = received.operation;
    this.sector = received.sector;
    this.sectors = received.sectors;
    const { data } = received;
    if (data.length >= LARGE) this.retained = peerDevice.device.resource.host.ports.network.retain?.(data);
    this.data = data.length === 0 ? NO_DATA : this.retained === undefined ? pooledCopy(data) : data;
    this.flags = received.flags;
    this.idHigh = received.idHigh;
    this.idLow = received.idLow;
  }

  get fua(): boolean {
    return (this.flags & DP.FUA) !== 0;
  }
  get mayUnmap(): boolean {
    return (this.flags & DP.DISCARD) !== 0;
  }
  get finished(): boolean {
    return this.stage === 'written' || this.stage === 'failed';
  }
  get isVoid(): boolean {
    return this.stage === 'failed' || this.backing !== this.peerDevice.device.backing;
  }
  get isWaiting(): boolean {
    return this.stage === 'waiting';
  }

  start(): void {
    const { io } = this.peerDevice.connection;
    if (io.unacked.first() === this) io.bitsSetUpTo = 0;
    io.beginDiskIo();
    takeBuffer(this.peerDevice.connection, this.data.length, 'write');
    this.peerDevice.io.countUnacked(1);
    this.peerDevice.device.io.intervals.insert(this);
    // A detach waits until this write is done, whatever the write itself waits for.
    this.backing.hold();
    this.holdsExtents = true;
    if (this.backing.activityLog.begin(this.sector, this.sectors, this)) this.afterExtents();
  }
  onExtentsActive(error: ErrnoCode): void {
    if (error === 0) return this.afterExtents();
    this.holdsExtents = false;
    this.finish('failed');
  }
  private afterExtents(): void {
    const { io, resource } = this.peerDevice.connection;
    // Unless write ordering is `none`, a write waits until the previous epoch has finished.
    if (io.epochs[0] !== this.epoch && resource.io.writeOrdering !== 'none' && this.alive)
      this.epoch.held.push(this);
    else this.retryAfterConflict();
  }
  /**
   * The connection was lost before the write was submitted. It was never acknowledged as written, so it must not count when the remaining
   * nodes compare their positions in the lost Primary's write stream (engine.md 5.13).
   */
  cancel(): void {
    const { connection } = this.peerDevice;
    notePosition(connection, Math.min(connection.lastDagtag, this.dagtag - this.sectors));
    // Our disk has nothing that the sender lacks. A bit for it would make us the sync source after its crash.
    this.finish('failed', this.peerDevice.bitmapSlot);
  }
  retryAfterConflict(): void {
    const { device, now, bitmapSlot } = this.peerDevice;
    if (!this.alive) return this.cancel();
    const { intervals, conflicts } = device.io;
    if (intervals.mustWait(this, CONFLICTING) || intervals.find(this.sector, this.sectors, RESYNC_ON_DISK))
      return void conflicts.push(this);
    this.stage = 'on-disk';
    noteOverwritten(device, this, this.peerDevice);
    if (now.pdsk < DiskState.Inconsistent && bitmapSlot >= 0) this.setBitsForSender();
    device.io.countWritten(this.sectors);
    // Protocol B. The ack is sent only now, because a write that still waits is dropped if the connection is lost.
    if (this.flags & DP.SEND_RECEIVE_ACK) sendAck(this.peerDevice, 'P_RECV_ACK', this);
    writeLocally(device, this.backing, this, this);
  }
  /** The sender's disk will lack this write when it is attached again. A slower node may still report that disk as in sync. */
  private setBitsForSender(): void {
    const { sector, sectors, dagtag } = this;
    const { device, bitmapSlot, peerNodeId } = this.peerDevice;
    this.backing.bitmap.setRange(bitmapSlot, sector, sectors);
    device.io.recentWrites.note(peerNodeId, { sector, sectors, dagtag, mask: ~(1 << peerNodeId) });
  }

  onDiskDone(error: ErrnoCode): void {
    if (error !== 0 || this.fua || this.backing.aborted || !isLate(this.peerDevice)) return this.end(error);
    flushLateWrite(this.peerDevice, this.backing, (result) => this.end(flushFailed(result) ? result : 0));
  }
  private end(error: ErrnoCode): void {
    if (error === 0 && !this.backing.aborted) return this.finish('written');
    handleWriteError(this.peerDevice.device, 'drbd_endio_write_sec_final', this);
    this.finish('failed');
  }
  private get alive(): boolean {
    return !this.scope.isOver;
  }
  private get getsPeerAck(): boolean {
    return this.alive && this.peerDevice.connection.capabilities.knowsThirdNodes;
  }

  private finish(stage: 'written' | 'failed', slotWithoutBits = -1): void {
    const { peerDevice, sector, sectors } = this;
    const { connection, device } = peerDevice;
    this.stage = stage;
    releaseBuffer(connection, this.data.length, 'write');
    if (this.retained === undefined) giveBack(this.data);
    else this.retained.release();
    this.retained = undefined;
    this.data = NO_DATA;
    device.io.intervals.remove(this);
    if (this.stage === 'failed') {
      device.io.countLostWrite();
      this.backing.setInAllSlots(sector, sectors, slotWithoutBits);
    }
    if (this.alive) {
      this.acknowledge();
      if (this.stage !== 'failed') this.epoch.cached.push(this);
      this.epoch.active--;
      finishEpochs(connection);
    }
    peerDevice.io.countUnacked(-1);
    if (!this.getsPeerAck || this.backing.activityLog.starving) abandonPeerWrite(this);
    wakeConflicts(device);
    connection.io.endDiskIo();
    this.backing.release();
  }
  /** The disk that took the write has failed since, and may have dropped its cache. It may have been attached again by now. */
  get isLost(): boolean {
    const { backing, now } = this.peerDevice.device;
    return this.backing.aborted || (backing === this.backing && now.disk === DiskState.Failed);
  }
  /** Called after the epoch's flush. If the disk was lost before that flush, the write gets a P_NEG_ACK after all. */
  revokeIfLost(): void {
    if (!this.isLost && this.peerDevice.device.backing !== undefined) return;
    this.stage = 'failed';
    this.acknowledge();
  }
  private acknowledge(): void {
    const { peerDevice } = this;
    // A failed write is reported under protocol A and B, too: otherwise the barrier ack that follows would count it as written.
    if (this.stage === 'failed') return sendAck(peerDevice, 'P_NEG_ACK', this);
    if ((this.flags & DP.SEND_WRITE_ACK) === 0) return;
    if (!this.clearsBits()) return sendAck(peerDevice, 'P_WRITE_ACK', this);
    clearWritten(this.backing.bitmap, peerDevice.bitmapSlot, this);
    const { hasBlockIds } = peerDevice.connection.capabilities;
    sendAck(peerDevice, hasBlockIds ? 'P_WRITE_ACK_IN_SYNC' : 'P_RS_WRITE_ACK', this);
  }
  private clearsBits(): boolean {
    const { now, bitmapSlot } = this.peerDevice;
    // The sender has gone Ahead since, and may have reported a newer write to these blocks.
    if (now.repl === ReplicationState.Behind) return false;
    return (this.flags & DP.MAY_SET_IN_SYNC) !== 0 && bitmapSlot >= 0 && now.pdsk >= DiskState.Inconsistent;
  }

  /** The write is not on our disk yet, but a resync read of these blocks will wait for it. */
  setBitsForOthers(): void {
    const { backing, peerDevice, sector, sectors } = this;
    backing.setInAllSlots(sector, sectors, peerDevice.bitmapSlot);
    for (const { peerNodeId } of peerDevice.device.peerDevices)
      if (peerNodeId !== peerDevice.peerNodeId) tellSyncTarget(this, peerNodeId);
  }

  /** `target`, of this volume, is told of our bits before the peer ack says whether it has this write. */
  setBitsFor(target: PeerDevice): void {
    if (target.bitmapSlot < 0) return;
    this.backing.bitmap.setRange(target.bitmapSlot, this.sector, this.sectors);
    this.bitsSetFor |= 1 << target.peerNodeId;
    const { io } = this.peerDevice.connection;
    io.bitsSetUpTo = Math.max(io.bitsSetUpTo, this.dagtag);
  }
  /** Until it is UpToDate, a node that has copied the write may get older blocks from a source that the write reaches later. */
  private isResyncedTo(nodeId: number): boolean {
    if ((this.bitsSetFor & (1 << nodeId)) === 0) return false;
    return this.peerDevice.device.peerDeviceOf(nodeId)?.now.pdsk === DiskState.UpToDate;
  }
  get reliesOnBits(): boolean {
    return !this.holdsExtents || this.bitsSetFor !== 0;
  }

  /** Gives up the write's extents before its peer ack, and sets it out of sync for the other nodes instead. */
  releaseEarly(): void {
    if (!this.holdsExtents) return;
    const { io, peerNodeId } = this.peerDevice.connection;
    io.bitsSetUpTo = Math.max(io.bitsSetUpTo, this.dagtag);
    if (this.getsPeerAck && this.sectors <= MOST_PROVISIONAL)
      this.awaitedAck = { writer: peerNodeId, dagtag: this.dagtag };
    this.applyPeerAck(0);
  }

  /**
   * The nodes of `mask` have this write, others may not (engine.md 10.5). Where a bit is set for the Primary itself, our blocks have
   * changed since the write, so no bit is cleared there.
   */
  applyPeerAck(mask: number): void {
    const { peerDevice, sector, sectors, backing, awaitedAck } = this;
    const { connection, device } = peerDevice;
    const { bitmap, superblock } = backing;
    let taken = 0;
    // Each slot belongs to one node at most, and none to this node (open-backing.ts).
    let left = bitmap.slots;
    for (let nodeId = 0; left > 0 && nodeId < superblock.peers.length; nodeId++) {
      const slot = backing.slotOf(nodeId);
      if (slot < 0) continue;
      left--;
      taken |= 1 << slot;
      if (nodeId === connection.peerNodeId) continue;
      if ((mask & (1 << nodeId)) === 0) {
        if (this.isResyncedTo(nodeId)) continue;
        if (awaitedAck && this.holdsExtents)
          bitmap.setProvisional(slot, bitmap.touchedBits(sector, sectors), awaitedAck);
        else bitmap.setRange(slot, sector, sectors);
        tellSyncTarget(this, nodeId);
      } else if (this.stage !== 'failed') {
        if (awaitedAck) clearProvisional(bitmap, slot, this, awaitedAck);
        // A resync may have replaced these blocks since, or be about to bring a later write.
        if (this.resyncMarks === device.io.resyncMarks) clearByReport(bitmap, slot, peerDevice, this);
        noteHeldBlocks(device, nodeId, this.uuid);
      }
    }
    for (let slot = 0; slot < bitmap.slots; slot++)
      if ((taken & (1 << slot)) === 0) bitmap.setRange(slot, sector, sectors);
    if (this.holdsExtents) backing.activityLog.end(sector, sectors);
    this.holdsExtents = false;
  }
}

function tellSyncTarget(write: PeerWrite, nodeId: number): void {
  const other = write.peerDevice.device.peerDeviceOf(nodeId);
  if (other && takesOurBits(other)) sendOutOfSync(other, write.sector, write.sectors);
}

/** We will never learn which other nodes have the write: every slot but the lost Primary's is set (engine.md 6.1 step 8). */
export function abandonPeerWrite(write: PeerWrite): void {
  write.releaseEarly();
  for (const other of write.peerDevice.device.peerDevices)
    if (other !== write.peerDevice) noteWritesInDoubt(other);
}

/**
 * No peer ack will come, and some writes are still on their way to our disk. Their bits are set for the other nodes at once: a third node
 * that we resync before these writes finish would otherwise never get them.
 */
export function setUnackedBits(connection: Connection): void {
  for (const write of connection.io.unacked.all()) {
    if (write.finished) abandonPeerWrite(write);
    else write.setBitsForOthers();
  }
}

/** The activity log is full of writes that await their peer ack: sets the bits of the finished ones and releases their extents. */
export function releaseWrittenExtents(connection: Connection): void {
  for (const write of connection.io.unacked.all()) if (write.finished) write.releaseEarly();
}
