/**
 * Reads on behalf of a peer: for its application (P_DATA_REQUEST), its resync, its verify (wire-protocol.md 9, 10, 14). No read may miss a
 * write that preceded it in the peer's stream: it waits for overlapping writes (under protocol A the peer's application has already seen
 * them complete), and for the dagtag that the request names.
 */
import { DiskState, ReplicationState } from '../../../contract/states';
import { LIMIT } from '../../../wire/features';
import { type BackingDevice } from '../../disk/backing-device';
import { giveBack, pooledMemory } from '../../disk/buffer-pool';
import { isZero } from '../../disk/keep-holes';
import { getsBitsOnly, isConnected, isSyncTarget, peerSays } from '../../facts/derived';
import { APP_WRITES, type Interval, IntervalKind } from '../../model/interval-set';
import { type PeerRead } from '../../model/io-state';
import { logLine } from '../../model/object-log';
import { type Connection, type PeerDevice, type Resource } from '../../model/objects';
import { NO_DATA } from '../../model/write-request';
import { clearHeldByTarget } from '../../out-of-sync/clear-bits';
import { usesDagtags, verifiedPosition } from '../../out-of-sync/dagtag-dependency';
import { noteResynced } from '../../out-of-sync/resynced-blocks';
import { type DiskWaiter } from '../../ports';
import { requestPing } from '../../send/keep-alive';
import { sendDataPacket } from '../../send/packet-sender';
import { type BlockRequest, fieldsOf, sameBytes, sendAck } from '../block-packets';
import { beginAfterWritesInFlight } from '../writes/flush-requests';
import { wakeConflicts } from '../conflicts';
import { isStillConnected } from '../peers';
import { holeHint, knowsHoles } from '../resync/source-holes';
import { verifyTargetOf } from '../verify/verify-run';
import { knowsBadBlocks } from './ask-peer';
import { upToDateBacking } from './copies';
import { handleServedReadError, type ReadErrorOutcome } from './read-errors';
import { type DeviceChange } from '../../model/state-change';
import { isTakenForUpToDate } from '../../facts/data-trust';
import { UUID_FLAG } from '../../../wire/uuids110';
import { releaseBuffer, takeBuffer } from '../writes/receive-buffers';

/** `copy`, `target-copy` and `scrub`: P_COPY_REQUEST. */
export type ReadPurpose = 'application' | 'copy' | 'target-copy' | 'scrub' | 'resync' | 'verify';

const isOfSync = (purpose: ReadPurpose): boolean => purpose === 'resync' || purpose === 'verify';

export interface RequestedBlock extends BlockRequest {
  readonly purpose: ReadPurpose;
  /** The newest write of a Primary that the requester has seen; 0 = no dependency. */
  readonly dagtag: number;
  readonly dagtagNodeId: number;
  /** The digest of the requester's data (checksum-based resync). */
  readonly digest: Uint8Array | undefined;
  /** The requester accepts a reply without data for a block of zeros. */
  readonly thin: boolean;
}

const CONFLICTING = APP_WRITES | IntervalKind.PeerWrite;

class ServedRead implements PeerRead, Interval, DiskWaiter {
  readonly intervalKind = IntervalKind.ResyncRead;
  serial = 0;
  readonly sector = this.block.sector;
  readonly sectors = this.block.sectors;
  readonly awaitedDagtag = this.block.dagtag || Infinity;
  /** A Primary need not tell its position to a disk that it does not write to. */
  private readonly followsWrites = getsWrites(this.peerDevice.device.now.disk);
  readonly awaitedFlush =
    this.block.dagtag !== 0 && this.followsWrites ? Infinity : this.peerDevice.resource.io.flushSequence + 1;
  private isAfterFlush = false;
  private readonly isForHole = this.sectors * 512 > LIMIT.MAX_BIO_SIZE;
  private data: Uint8Array = NO_DATA;
  /** Bytes of `data` in the memory share of the connection. */
  private counted = 0;
  backing: BackingDevice | undefined;
  private readonly scope = this.peerDevice.connection.io.scope;
  /** The verify that ran when the request came: a scrub requests digests too, and those must not count for a later verify. */
  private readonly verify = verifyTargetOf(this.peerDevice);
  /** Undefined: the block has data. Otherwise it is zeros, followed by a hole of this many blocks. */
  private holeBehind: number | undefined;

  constructor(
    readonly peerDevice: PeerDevice,
    private readonly block: RequestedBlock,
  ) {}

  start(): void {
    this.peerDevice.io.countUnacked(1);
    const { block, followsWrites, primaryAhead } = this;
    const mayMissWrites = followsWrites ? block.dagtag === 0 : primaryAhead !== undefined;
    if (followsWrites && primaryAhead !== undefined) primaryAhead.io.dagtagWaiters.push(this);
    else if (block.purpose === 'resync' && mayMissWrites) beginAfterWritesInFlight(this);
    else this.begin();
  }
  /** A connected Primary of which the requester has seen later writes than we have. */
  private get primaryAhead(): Connection | undefined {
    const { dagtag, dagtagNodeId } = this.block;
    const { resource, peerNodeId } = this.peerDevice;
    // The requester's own writes arrived before its request.
    if (dagtag === 0 || dagtagNodeId === resource.nodeId || dagtagNodeId === peerNodeId) return undefined;
    const primary = resource.connectionTo(dagtagNodeId);
    return primary !== undefined && isConnected(primary) && primary.lastDagtag < dagtag ? primary : undefined;
  }
  /** Starts the read: the writes that it depends on (its dagtag) have arrived, or never will. */
  begin(flushed?: Connection): void {
    const { connection } = this.peerDevice;
    this.isAfterFlush = flushed?.peerNodeId === this.block.dagtagNodeId;
    const { replacements, readUpTo } = connection.io;
    if (this.block.purpose !== 'resync' || readUpTo === replacements) return this.read();
    // Pings first, so that a P_PEERS_IN_SYNC sent before our blocks were replaced cannot arrive after the new data.
    requestPing(connection, () => {
      connection.io.readUpTo = Math.max(connection.io.readUpTo, replacements);
      this.read();
    });
  }
  private read(): void {
    const { device, connection } = this.peerDevice;
    if (this.scope.isOver) return this.end();
    const { backing } = device;
    if (backing === undefined || !this.mayServe(backing) || this.mayBeTooOld) {
      this.refuse(this.mayBeTooOld ? 'repairing' : 'failed');
      return this.end();
    }
    this.backing = backing;
    connection.io.beginDiskIo();
    device.io.intervals.insert(this);
    this.retryAfterConflict();
  }
  /**
   * True: the target has to ask again later. Our blocks would overwrite a write that it has and that is still on its way to us, and no
   * bit would show that. Or it would treat them as current, because it has not yet learned that our disk is no longer UpToDate.
   */
  private get mayBeTooOld(): boolean {
    const { peerDevice, block } = this;
    if (block.purpose !== 'resync' || peerDevice.device.now.disk < DiskState.Outdated) return false;
    return isTakenForUpToDate(peerDevice) || (this.primaryAhead !== undefined && !this.isAfterFlush);
  }
  private mayServe({ bitmap }: BackingDevice): boolean {
    const { device, now, bitmapSlot } = this.peerDevice;
    const { purpose } = this.block;
    if (purpose !== 'target-copy' || !isSyncTarget(now.repl))
      return device.now.disk >= (isOfSync(purpose) ? DiskState.Outdated : DiskState.UpToDate);
    // The sync source has already checked its own bitmap for this range (copies.ts).
    const hasCrashed = device.crashedPrimary || peerSays(this.peerDevice, UUID_FLAG.CRASHED_PRIMARY);
    return hasCrashed || !bitmap.anyInRange(bitmapSlot, this.sector, this.sectors);
  }
  retryAfterConflict(): void {
    const { device, connection } = this.peerDevice;
    const { backing } = this;
    // The connection is gone, so do not wait: the write ahead may itself wait for this connection's cleanup.
    if (this.scope.isOver) return this.conclude(true);
    if (device.io.intervals.mustWait(this, CONFLICTING)) return void device.io.conflicts.push(this);
    if (backing === undefined) return;
    // The disk was detached while this read waited for a write, or that write has failed.
    if (backing.scope.isOver || backing.closed || !this.mayServe(backing)) return this.conclude(true);
    backing.hold();
    if (this.isForHole) return this.lookForHole(backing);
    this.data = pooledMemory(this.sectors * 512);
    this.counted = this.data.length;
    takeBuffer(connection, this.counted, 'read');
    device.io.countRead(this.sectors);
    backing.readData(this.sector, this.data, this, ['verify', 'scrub'].includes(this.block.purpose));
  }
  private lookForHole(backing: BackingDevice): void {
    const end = (this.sector + this.sectors) * 512;
    backing.seekData(this.sector * 512, 'data', (nextData) => {
      if (nextData >= end) this.holeBehind = holeHint(end, nextData);
      this.finishRead(0);
    });
  }

  onDiskDone(error: number): void {
    const { backing, block, peerDevice } = this;
    if (error !== 0 || !block.thin || !isZero(this.data)) return this.finishRead(error);
    this.holeBehind = 0;
    if (backing !== undefined && knowsHoles(peerDevice)) this.lookForHole(backing);
    else this.finishRead(0);
  }
  private finishRead(error: number): void {
    const { device } = this.peerDevice;
    const { backing } = this;
    const failed = error !== 0 || backing?.aborted === true;
    this.conclude(failed, failed && backing ? handleServedReadError(device, backing, this) : 'failed');
    backing?.release();
  }
  private conclude(failed: boolean, outcome: ReadErrorOutcome = 'failed'): void {
    const { connection } = this.peerDevice;
    if (isStillConnected(connection, this.scope)) {
      if (failed) this.refuse(outcome);
      else this.reply();
    }
    this.end();
    if (!this.peerDevice.io.repliesOut.has(this)) this.release();
    connection.io.endDiskIo();
  }
  /**
   * Unlocks the range for writes: at once or, if resync data were sent, when the target has acknowledged them. Otherwise the ack would
   * clear the bit of a write that was made in between and only reported as out of sync.
   */
  release(): void {
    const { device } = this.peerDevice;
    device.io.intervals.remove(this);
    this.uncount();
    wakeConflicts(device);
  }
  private uncount(): void {
    if (this.counted > 0) releaseBuffer(this.peerDevice.connection, this.counted, 'read');
    this.counted = 0;
  }
  /** The target has the data: nothing needs the memory any more. */
  acknowledged(): void {
    this.release();
    giveBack(this.data);
  }
  private end(): void {
    this.peerDevice.io.countUnacked(-1);
  }

  private refuse(outcome: ReadErrorOutcome = 'failed'): void {
    const { peerDevice, block } = this;
    const { purpose } = block;
    // After `invalidate` the target also asks peers that stay Established. It pauses when it learns that we are Inconsistent.
    const { now, device } = peerDevice;
    const isInconsistent =
      now.repl === ReplicationState.Established && device.now.disk === DiskState.Inconsistent;
    const paused = isInconsistent || now.repl === ReplicationState.PausedSyncS;
    const mayTellWhy = purpose === 'resync' ? !paused && knowsBadBlocks(peerDevice) : purpose === 'copy';
    if (outcome === 'bad' && mayTellWhy) this.replyBad();
    else if (!isOfSync(purpose)) {
      logLine(peerDevice, 'error', "Can not satisfy peer's read request, no local data.");
      sendAck(peerDevice, 'P_NEG_DREPLY', block);
    } else if (purpose === 'verify' || paused || outcome === 'repairing')
      sendAck(peerDevice, 'P_RS_CANCEL', block);
    else sendAck(peerDevice, 'P_NEG_RS_DREPLY', block);
  }
  /** A resync then asks again block by block. The reply for a single block replaces its data, and is acknowledged like data. */
  private replyBad(): void {
    const { peerDevice, block } = this;
    if (block.purpose === 'resync' && block.sectors <= 8) this.awaitAck();
    const type = block.purpose === 'resync' ? 'P_RS_BAD_BLOCK' : 'P_BAD_BLOCK';
    peerDevice.connection.link.sendData({ type, ...fieldsOf(peerDevice, block) });
  }
  private awaitAck(): void {
    this.peerDevice.io.repliesOut.add(this);
    this.peerDevice.io.countPending(1);
  }
  private reply(): void {
    const { peerDevice, block, data, holeBehind } = this;
    const { purpose, sector, sectors, idHigh, idLow } = block;
    if (purpose === 'verify') return this.sendDigest();
    if (purpose !== 'resync')
      return sendDataPacket(peerDevice, 'P_DATA_REPLY', sector, idHigh, idLow, 0, 0, data);
    // The hole has been written to since the hint: the target asks again, in smaller pieces.
    if (this.isForHole && holeBehind === undefined) return sendAck(peerDevice, 'P_RS_CANCEL', block);
    if (this.isInSync()) {
      clearHeldByTarget(peerDevice, block);
      noteResynced(peerDevice.device, peerDevice.bitmapSlot, block);
      peerDevice.io.resync?.noteEqual(sectors);
      return sendAck(peerDevice, 'P_RS_IS_IN_SYNC', block);
    }
    this.awaitAck();
    if (holeBehind !== undefined) this.replyZeros(holeBehind);
    else sendDataPacket(peerDevice, 'P_RS_DATA_REPLY', sector, idHigh, idLow, 0, 0, data);
  }
  /** The target may collect thousands of these replies before it acknowledges one, so their buffers are released now. */
  private replyZeros(holeBehind: number): void {
    const { link, capabilities } = this.peerDevice.connection;
    const fields = fieldsOf(this.peerDevice, this.block);
    giveBack(this.data);
    this.data = NO_DATA;
    this.uncount();
    if (capabilities.hasBlockIds)
      link.sendData({ type: 'P_RS_DEALLOCATED_ID', ...fields, sequence: holeBehind });
    else link.sendData({ type: 'P_RS_DEALLOCATED', ...fields });
  }
  private isInSync(): boolean {
    const { digest } = this.block;
    const { connection, resource } = this.peerDevice;
    if (digest === undefined) return false;
    const hash = resource.host.ports.digests.hash(
      connection.options.csumsAlg || connection.options.verifyAlg,
    );
    return sameBytes(hash?.digest(this.data), digest);
  }
  private sendDigest(): void {
    const { peerDevice, block } = this;
    const { connection, device } = peerDevice;
    const hash = device.resource.host.ports.digests.hash(connection.options.verifyAlg);
    if (hash === undefined) return this.refuse();
    const digest = hash.digest(this.data);
    giveBack(this.data);
    this.verify?.peerAsked();
    const common = { ...fieldsOf(peerDevice, block), digest };
    const { nodeId, dagtag } = verifiedPosition(peerDevice);
    if (usesDagtags(peerDevice))
      connection.link.sendData({ type: 'P_OV_DAGTAG_REPLY', ...common, dagtagNodeId: nodeId, dagtag });
    else connection.link.sendData({ type: 'P_OV_REPLY', ...common });
  }
}

/** COPY.NEXT_DATA. Without an UpToDate disk there is no hole. */
export function serveNextData(peerDevice: PeerDevice, request: BlockRequest): void {
  const { device, connection } = peerDevice;
  const backing = upToDateBacking(device);
  const { sector } = request;
  const { scope } = connection.io;
  const reply = (offset: number): void => {
    const digest = new Uint8Array(8);
    new DataView(digest.buffer).setBigUint64(0, BigInt(offset));
    if (isStillConnected(connection, scope))
      connection.link.sendData({ type: 'P_OV_REPLY', ...fieldsOf(peerDevice, request), digest });
  };
  if (backing === undefined || sector >= device.size) return reply(0);
  backing.hold();
  backing.seekData(sector * 512, 'data', (offset) => {
    reply(offset);
    backing.release();
  });
}

/** The connection's stream of writes has advanced: reads that waited for that go on. */
export function dagtagReached(waiters: PeerRead[], dagtag: number): void {
  if (waiters.length === 0) return;
  for (const read of waiters.splice(0)) {
    if (read.awaitedDagtag <= dagtag) read.begin();
    else waiters.push(read);
  }
}

const getsWrites = (disk: DiskState): boolean =>
  disk === DiskState.UpToDate || disk === DiskState.Inconsistent;

/** A disk that gets no writes any more will never reach the position that its reads wait for. */
export function stopWaitingForWrites({ device, new: { disk } }: DeviceChange): void {
  if (!getsWrites(disk)) releaseReads(device.resource, (reader) => reader.device === device);
}

/** The reads of these peers wait for no dagtag any longer. */
export function releaseReads({ connections }: Resource, isMeant: (reader: PeerDevice) => boolean): void {
  for (const { io } of connections)
    for (const read of io.dagtagWaiters.splice(0)) {
      if (isMeant(read.peerDevice)) read.begin();
      else io.dagtagWaiters.push(read);
    }
}

/** A request of the peer for data: checks its state before anything is read. */
export function serveRead(peerDevice: PeerDevice, block: RequestedBlock): void {
  const { now, connection } = peerDevice;
  if (isOfSync(block.purpose) && now.repl === ReplicationState.Ahead)
    sendAck(peerDevice, connection.capabilities.speaks84 ? 'P_RS_CANCEL' : 'P_RS_CANCEL_AHEAD', block);
  else if (block.purpose === 'resync' && getsBitsOnly(now)) sendAck(peerDevice, 'P_RS_CANCEL', block);
  else new ServedRead(peerDevice, block).start();
}
