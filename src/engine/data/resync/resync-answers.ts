/** The sync target's handling of the replies to its requests (engine.md 12.3). */
import { ReplicationState } from '../../../contract/states';
import { type BackingDevice } from '../../disk/backing-device';
import { DiskBatch } from '../../disk/disk-batch';
import { AL_EXTENT_SECTORS } from '../../disk/extents';
import { writeKeepingHoles, zeroKeepingHoles } from '../../disk/keep-holes';
import { IntervalKind } from '../../model/interval-set';
import { writeBitmapLazily } from '../../model/meta-data';
import { logLine } from '../../model/object-log';
import { type PeerDevice } from '../../model/objects';
import { ResyncInterval, type ResyncRequest, type TargetRun, targetRunOf } from '../../model/resync-run';
import { type SectorRange, without } from '../../sector-range';
import { backingWithSlot } from '../../out-of-sync/bitmap-slot';
import { clearBroughtBySource } from '../../out-of-sync/clear-bits';
import { announceInSync } from '../../out-of-sync/peers-in-sync';
import { setBitsForOthers } from '../../out-of-sync/set-bits';
import { type DiskWaiter } from '../../ports';
import { setState } from '../../state/transaction';
import { type BlockFields, sendAck, withSyncId } from '../block-packets';
import { wakeConflicts } from '../conflicts';
import { noteUndoneWrites } from '../writes/logged-writes';
import { handleDiskError } from '../disk/disk-errors';
import { discardLocally } from '../disk/local-write';
import { watchBadBlocks } from '../reads/read-errors';
import { JoinedDiscards } from './joined-discards';
import { keepReceived, type ReceivedData } from './received-data';
import { checkPassEnd, mayRequest, scheduleTick, shortenPace, thinBlocks, tick } from './resync-target';
import { skipsHoles } from './source-holes';
import { noteDataFrom } from './source-stability';

/** Writes that the local disk does not have yet. */
const ACTIVE_WRITES = IntervalKind.AppWrite | IntervalKind.PeerWrite;

/** `lost`: the source has a bad block there, and no copy of it. */
type NoData = 'zeros' | 'lost';

/** The outstanding request that an answer belongs to. */
export function findRequest(peerDevice: PeerDevice, reply: BlockFields): ResyncRequest | undefined {
  const request = peerDevice.connection.capabilities.hasBlockIds
    ? peerDevice.io.resyncRequests.find(reply.idHigh, reply.idLow)
    : targetRunOf(peerDevice)?.bySector.get(reply.sector);
  return request?.sector === reply.sector && request.sectors * 512 === reply.size ? request : undefined;
}

/** False: nobody waits for the answer any more. */
function takeRequest(request: ResyncRequest): boolean {
  const { run, source } = request;
  source.io.resyncRequests.remove(request);
  if (request.abandoned) return false;
  forgetRequest(request);
  run.linkWindow?.noteAnswer(source.resource.time, request.askedAt, request.weight);
  return true;
}
/** The request no longer counts as in flight, and blocks no other request. */
function forgetRequest(request: ResyncRequest): void {
  const { run, source } = request;
  run.noteAnswered(request);
  source.device.io.intervals.remove(request);
  source.io.countPending(-1);
}

/** P_RS_DEALLOCATED. `holeBehind`: the hint of source-holes.ts. */
export function resyncZerosArrived(request: ResyncRequest, holeBehind: number): void {
  const { run, source } = request;
  if (!request.abandoned && skipsHoles(source, run.total)) {
    const from = (request.sector + request.sectors) / 8;
    if (holeBehind > 0 && from + holeBehind >= run.hole.end) run.hole = { from, end: from + holeBehind };
    // Zeros do not cross the network, so they do not count against the rate.
    shortenPace(run, request.weight);
  }
  resyncDataArrived(request, 'zeros');
}

/** P_RS_DATA_REPLY. */
export function resyncDataArrived(request: ResyncRequest, data: Uint8Array | NoData): void {
  const { run, source } = request;
  const { backing } = source.device;
  const isAwaited = takeRequest(request);
  if (isAwaited) noteDataFrom(run);
  source.io.countReceived(request.weight);
  if (backing === undefined || !isAwaited) return acknowledge(source, request, false);
  new ResyncWrite(request, backing, data).start();
  if (data === 'zeros') afterAnswer(run);
}

/** P_RS_IS_IN_SYNC. */
export function resyncBlockEqual(request: ResyncRequest): void {
  const { run, source } = request;
  if (!takeRequest(request)) return;
  run.noteEqual(request.sectors);
  if (request.lostWrites === source.device.io.lostWrites) setInSync(run, request);
  else run.askAgainFor(request);
  afterAnswer(run);
}

/** P_NEG_RS_DREPLY: the source cannot read the blocks. */
export function resyncBlockFailed(request: ResyncRequest): void {
  if (!takeRequest(request)) return;
  request.run.noteFailed(request.sectors);
  afterAnswer(request.run);
}

/** P_RS_BAD_BLOCK. */
export function resyncBlockBad(request: ResyncRequest): void {
  if (request.sectors <= 8) return resyncDataArrived(request, 'lost');
  if (!takeRequest(request)) return;
  request.run.askBlockByBlockFor(request);
  afterAnswer(request.run);
}

/** P_RS_CANCEL: the blocks are requested again later. */
export function resyncBlockCancelled(request: ResyncRequest): void {
  const { run } = request;
  if (!takeRequest(request)) return;
  if (request.isForHole) run.hole = { from: 0, end: 0 };
  run.askAgainFor(request);
  giveUpTurn(run);
}

function acknowledge(peerDevice: PeerDevice, request: ResyncRequest, ok: boolean): void {
  const refusal = peerDevice.connection.capabilities.hasBlockIds ? 'P_RS_NEG_ACK' : 'P_NEG_ACK';
  sendAck(peerDevice, ok ? 'P_RS_WRITE_ACK' : refusal, withSyncId(peerDevice, request));
}

class ResyncWrite extends ResyncInterval {
  intervalKind: IntervalKind = IntervalKind.ResyncWrite;
  serial = 0;
  readonly sector = this.request.sector;
  readonly sectors = this.request.sectors;
  readonly source = this.request.source;
  readonly setAgain = this.request.setAgain;
  readonly overwritten = this.request.overwritten;
  private readonly run = this.request.run;
  private readonly device = this.source.device;
  private readonly scope = this.source.connection.io.scope;
  private readonly data: ReceivedData | NoData;
  constructor(
    private readonly request: ResyncRequest,
    private readonly backing: BackingDevice,
    data: Uint8Array | NoData,
  ) {
    super();
    this.data = typeof data === 'string' ? data : keepReceived(this.source.resource.host.ports.network, data);
    this.run.countWork(1, request);
  }
  start(): void {
    this.source.connection.io.beginDiskIo();
    this.device.io.intervals.insert(this);
    this.retryAfterConflict();
  }
  /** Resync data wait for overlapping I/O, but not for a third node's queued write, which may itself wait for their acknowledgement. */
  private mustWait(): boolean {
    const { intervals } = this.device.io;
    let waits = intervals.mustWait(this, IntervalKind.ResyncWrite | IntervalKind.ResyncRead);
    intervals.forEach(this.sector, this.sectors, ACTIVE_WRITES, (write) => {
      // Writes that the source sent earlier are older than this data. Those of other nodes are newer, or included in it.
      const isOfSource = 'peerDevice' in write && write.peerDevice === this.source;
      if (!isOfSource) {
        if ('isWaiting' in write && write.isWaiting === true) return;
        this.overwritten.push({ sector: write.sector, sectors: write.sectors });
      }
      waits ||= write.serial < this.serial;
    });
    return waits;
  }
  retryAfterConflict(): void {
    const { sector, sectors } = this;
    if (this.scope.isOver) return this.finish(true, false);
    if (this.mustWait()) return void this.device.io.conflicts.push(this);
    // The disk was detached while the data were in transit, or waited for a write.
    if (this.backing.closed) return this.finish(false, false);
    this.intervalKind = IntervalKind.ResyncWriteOnDisk;
    const parts = without({ sector, sectors }, this.request.overwritten);
    const { data } = this;
    if (data === 'lost' && !this.backing.bad.addLost(parts)) return this.finish(false, false);
    if (parts.length > 0) setBitsForOthers(this.source, this.backing, sector, sectors);
    for (const part of parts) noteUndoneWrites(this.source, part);
    this.backing.hold();
    const batch = new DiskBatch((error) => this.written(error));
    if (data === 'lost') this.storeLoss(batch.add());
    else
      for (const part of parts) {
        this.device.io.countWritten(part.sectors, true);
        this.write(part, data, this.backing.healing(part.sector, part.sectors, batch.add()));
      }
    batch.started();
  }
  /** Records a block that the source has lost. Our old data stay on the disk, but are never read. */
  private storeLoss(waiter: DiskWaiter): void {
    const { backing, device, sector, sectors } = this;
    logLine(this.source, 'error', `Block lost, the sync source cannot read it: sector ${sector}+${sectors}`);
    watchBadBlocks(backing, device);
    backing.writeSuperblock((error) => waiter.onDiskDone(error));
  }
  private write(part: SectorRange, data: ReceivedData | 'zeros', waiter: DiskWaiter): void {
    const { backing, run } = this;
    const { dataDisk } = backing;
    const offset = part.sector * 512;
    const length = part.sectors * 512;
    if (data !== 'zeros') {
      const at = offset - this.sector * 512;
      writeKeepingHoles(dataDisk, offset, data.bytes.subarray(at, at + length), waiter);
    } else if (thinBlocks(run, backing) === 0) zeroKeepingHoles(dataDisk, offset, offset + length, waiter);
    else if (this.request.isForHole) discardLocally(this.device, backing, offset, length, waiter);
    else (run.discards ??= new JoinedDiscards(run)).add(backing, part, waiter);
  }
  private written(error: number): void {
    if (error !== 0 || this.backing.aborted) {
      handleDiskError(this.device, 'drbd_endio_write_sec_final', 'data');
      this.finish(false, false);
    } else this.finish(true, this.request.lostWrites === this.device.io.lostWrites);
    this.backing.release();
  }
  private finish(ok: boolean, inSync: boolean): void {
    const { run, request, source: peerDevice } = this;
    const { connection } = peerDevice;
    this.device.io.intervals.remove(this);
    run.countWork(-1, request);
    if (typeof this.data !== 'string') this.data.release();
    if (inSync) setInSync(run, request);
    else if (ok) run.askAgainFor(request);
    else run.noteFailed(request.sectors);
    const alive = !this.scope.isOver;
    if (alive) acknowledge(peerDevice, request, inSync);
    wakeConflicts(this.device);
    connection.io.endDiskIo();
    if (alive) afterAnswer(run);
  }
}

function setInSync(run: TargetRun, request: ResyncRequest): void {
  const { peerDevice } = run;
  const { device, bitmapSlot } = peerDevice;
  const bitmap = backingWithSlot(peerDevice)?.bitmap;
  if (bitmap === undefined || !clearBroughtBySource(peerDevice, bitmap, request)) return;
  writeBitmapLazily(device);
  const extent = Math.floor(request.sector / AL_EXTENT_SECTORS) * AL_EXTENT_SECTORS;
  const end = Math.ceil((request.sector + request.sectors) / AL_EXTENT_SECTORS) * AL_EXTENT_SECTORS;
  const length = Math.min(end, bitmap.sectors) - extent;
  if (!bitmap.anyInRange(bitmapSlot, extent, length)) announceInSync(peerDevice, extent, length);
}

/** A paused resync stays active (engine.md 1.3 resync_active) until its replies have arrived; then another source may take over. */
export function giveUpTurn(run: TargetRun): void {
  const { peerDevice } = run;
  const { repl, resyncActive } = peerDevice.now;
  const rests = repl === ReplicationState.PausedSyncT || repl === ReplicationState.Behind;
  if (!rests || !resyncActive || run.isUnderWay) return;
  setState(peerDevice, { resyncActive: false }, { tag: 'resync-inactive' });
}

/**
 * Once a quarter of the requests in flight are done, the next tick comes early, as far as c-max-rate allows, so that neither network nor
 * disks are ever idle.
 */
function afterAnswer(run: TargetRun): void {
  run.discards?.settle();
  giveUpTurn(run);
  if (!mayRequest(run) || checkPassEnd(run)) return;
  if (run.isUnderWay && (run.againFrom < Infinity || (run.inFlight + run.writing) * 4 > run.window * 3))
    return;
  const { resource } = run.peerDevice;
  const left = run.lastTick + run.pace - resource.time;
  if (left > 0 || resource.time === run.lastTick) scheduleTick(run, Math.max(0, left));
  else tick(run);
}

/** *In commit.* Another resync is about to begin on this connection: replies to the former one's requests will arrive, but are not used. */
export function abandonRequests({ io, device }: PeerDevice): void {
  if (io.resync === undefined) return;
  for (const request of io.resyncRequests.all()) if (!request.abandoned) forgetRequest(request);
  wakeConflicts(device);
}

/** The connection is lost, so no reply will arrive. */
export function dropRequests({ io, device }: PeerDevice): void {
  if (io.resync === undefined) return;
  for (const request of io.resyncRequests.all()) takeRequest(request);
  wakeConflicts(device);
}
