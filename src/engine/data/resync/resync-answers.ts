/** What the target of a resync gets for its requests, and writes (engine.md 12.3). */
import { ReplicationState } from '../../../control/contract/states';
import { ID_SYNCER_HALF } from '../../../wire/packets';
import { AL_EXTENT_SECTORS } from '../../disk/activity-log';
import { type BackingDevice } from '../../disk/backing-device';
import { DiskBatch } from '../../disk/disk-batch';
import { writeKeepingHoles, zeroKeepingHoles } from '../../disk/keep-holes';
import { IntervalKind } from '../../model/interval-set';
import { type Device, type PeerDevice } from '../../model/objects';
import { paceOf } from '../../model/rate-controller';
import { rateSettings, ResyncInterval, type ResyncRequest, type ResyncRun } from '../../model/resync-run';
import { type SectorRange, without } from '../../model/sector-range';
import { clearBroughtBySource } from '../../out-of-sync/clear-bits';
import { writeBitmapLazily } from '../../out-of-sync/lazy-bitmap';
import { announceInSync } from '../../out-of-sync/peers-in-sync';
import { setBitsForOthers } from '../../out-of-sync/set-bits';
import { sendBlockAck } from '../../send/packet-sender';
import { changeState } from '../../state/transaction';
import { wakeConflicts } from '../conflicts';
import { handleDiskError } from '../disk/disk-errors';
import { discardLocally } from '../disk/local-write';
import { JoinedDiscards } from './joined-discards';
import { keepReceived, type ReceivedData } from './received-data';
import { checkPassEnd, isRunning, scheduleTick, thinBlocks, tick } from './resync-target';
import { skipsHoles } from './source-holes';

/** Writes that the local disk does not have yet. */
const ACTIVE_WRITES = IntervalKind.AppWrite | IntervalKind.PeerWrite;

/** The outstanding request that an answer belongs to. */
export function findRequest(
  peerDevice: PeerDevice,
  sector: number,
  bytes: number,
  idHigh: number,
  idLow: number,
): ResyncRequest | undefined {
  const run = peerDevice.io.resync;
  if (run === undefined) return undefined;
  const request = peerDevice.connection.capabilities.hasBlockIds
    ? run.requests.find(idHigh, idLow)
    : run.bySector.get(sector);
  return request?.sector === sector && request.sectors * 512 === bytes ? request : undefined;
}

function takeRequest(run: ResyncRun, request: ResyncRequest): void {
  run.requests.remove(request);
  if (request.abandoned) return;
  forgetRequest(run, request);
  run.linkWindow?.noteAnswer(
    run.peerDevice.resource.host.ports.scheduler.now(),
    request.askedAt,
    request.weight,
  );
}
/** It does not hold up anything any more. */
function forgetRequest(run: ResyncRun, request: ResyncRequest): void {
  const { peerDevice } = run;
  if (run.bySector.get(request.sector) === request) run.bySector.delete(request.sector);
  peerDevice.device.io.intervals.remove(request);
  run.inFlight -= request.weight;
  run.arrived += request.weight;
  if (request.isForHole) run.holeRequests--;
  peerDevice.io.pending--;
}

/** P_RS_DEALLOCATED. `holeBehind`: the hint of source-holes.ts. */
export function resyncZerosArrived(peerDevice: PeerDevice, request: ResyncRequest, holeBehind: number): void {
  const run = peerDevice.io.resync;
  if (run !== undefined && !request.abandoned && skipsHoles(peerDevice, run.total)) {
    const from = (request.sector + request.sectors) / 8;
    if (holeBehind > 0 && from + holeBehind >= run.hole.end) run.hole = { from, end: from + holeBehind };
    // Nothing has crossed the network.
    run.pace = Math.max(0, run.pace - paceOf(rateSettings(peerDevice), request.weight));
  }
  resyncDataArrived(peerDevice, request, 'zeros');
}

/** P_RS_DATA_REPLY. */
export function resyncDataArrived(
  peerDevice: PeerDevice,
  request: ResyncRequest,
  data: Uint8Array | 'zeros',
): void {
  const run = peerDevice.io.resync;
  const { backing } = peerDevice.device;
  if (run === undefined) return;
  takeRequest(run, request);
  if (run.isSourceUnstable && !request.abandoned) peerDevice.device.stableResync = false;
  peerDevice.io.receivedSectors += request.weight;
  if (backing === undefined || request.abandoned) {
    acknowledge(peerDevice, request, false);
    return;
  }
  run.working++;
  new ResyncWrite(run, backing, request, data).start();
  if (data === 'zeros') afterAnswer(run);
}

/** P_RS_IS_IN_SYNC. */
export function resyncBlockEqual(peerDevice: PeerDevice, request: ResyncRequest): void {
  const run = peerDevice.io.resync;
  if (run === undefined) return;
  takeRequest(run, request);
  if (request.abandoned) return;
  run.sameChecksum += request.sectors / 8;
  if (request.lostWrites === peerDevice.device.io.lostWrites) setInSync(run, request);
  else run.againFrom = Math.min(run.againFrom, Math.floor(request.sector / 8));
  afterAnswer(run);
}
/** P_NEG_RS_DREPLY: the source cannot read it. */
export function resyncBlockFailed(peerDevice: PeerDevice, request: ResyncRequest): void {
  const run = peerDevice.io.resync;
  if (run === undefined) return;
  takeRequest(run, request);
  if (request.abandoned) return;
  run.failed += Math.ceil(request.sectors / 8);
  afterAnswer(run);
}
/** P_RS_CANCEL: asked again later. */
export function resyncBlockCancelled(peerDevice: PeerDevice, request: ResyncRequest): void {
  const run = peerDevice.io.resync;
  if (run === undefined) return;
  takeRequest(run, request);
  if (request.abandoned) return;
  if (request.isForHole) run.hole = { from: 0, end: 0 };
  run.againFrom = Math.min(run.againFrom, Math.floor(request.sector / 8));
  giveUpTurn(run);
}

function acknowledge(peerDevice: PeerDevice, request: ResyncRequest, ok: boolean): void {
  const ids = peerDevice.connection.capabilities.hasBlockIds;
  sendBlockAck(
    peerDevice,
    ok ? 'P_RS_WRITE_ACK' : ids ? 'P_RS_NEG_ACK' : 'P_NEG_ACK',
    request.sector,
    ids ? request.idHigh : ID_SYNCER_HALF,
    ids ? request.idLow : ID_SYNCER_HALF,
    request.sectors * 512,
  );
}

class ResyncWrite extends ResyncInterval {
  readonly intervalKind = IntervalKind.ResyncWrite;
  serial = 0;
  readonly sector: number;
  readonly sectors: number;
  private readonly life: number;
  private readonly data: ReceivedData | 'zeros';
  constructor(
    private readonly run: ResyncRun,
    private readonly backing: BackingDevice,
    private readonly request: ResyncRequest,
    data: Uint8Array | 'zeros',
  ) {
    super();
    this.data = data === 'zeros' ? data : keepReceived(run.peerDevice.resource.host.ports.network, data);
    run.writing += request.weight;
    if (request.isForHole) run.holeRequests++;
    this.sector = request.sector;
    this.sectors = request.sectors;
    this.life = run.peerDevice.connection.io.life;
  }
  private get device(): Device {
    return this.run.peerDevice.device;
  }
  get source(): PeerDevice {
    return this.run.peerDevice;
  }
  get setAgain(): SectorRange[] {
    return this.request.setAgain;
  }
  start(): void {
    this.run.peerDevice.connection.io.activeDiskIo++;
    this.device.io.intervals.insert(this);
    this.retryAfterConflict();
  }
  retryAfterConflict(): boolean {
    const { intervals } = this.device.io;
    const { sector, sectors } = this;
    if (this.life !== this.run.peerDevice.connection.io.life) {
      this.finish(true, false);
      return true;
    }
    const kinds = ACTIVE_WRITES | IntervalKind.ResyncWrite | IntervalKind.ResyncRead;
    if (intervals.mustWait(this, kinds)) {
      // Those writes are newer than this data, or it has them already; what the source sent before it is older.
      intervals.forEach(sector, sectors, ACTIVE_WRITES, (write) => {
        if (!('peerDevice' in write) || write.peerDevice !== this.run.peerDevice)
          this.request.overwritten.push({ sector: write.sector, sectors: write.sectors });
      });
      this.device.io.conflicts.push(this);
      return false;
    }
    if (this.backing.closed) {
      // The disk went while the data was on its way, or waited for a write.
      this.finish(false, false);
      return true;
    }
    const parts = without({ sector, sectors }, this.request.overwritten);
    if (parts.length > 0) setBitsForOthers(this.run.peerDevice, this.backing, sector, sectors);
    this.backing.hold();
    const batch = new DiskBatch((error) => this.written(error));
    for (const part of parts) {
      this.device.io.writtenSectors += part.sectors;
      this.device.io.resyncWrittenSectors += part.sectors;
      this.write(part, batch);
    }
    batch.started();
    return true;
  }
  private write(part: SectorRange, batch: DiskBatch): void {
    const { data, backing, run } = this;
    const { dataDisk } = backing;
    const offset = part.sector * 512;
    const length = part.sectors * 512;
    if (data !== 'zeros') {
      const at = offset - this.sector * 512;
      writeKeepingHoles(dataDisk, offset, data.bytes.subarray(at, at + length), batch.add());
    } else if (thinBlocks(run, backing) === 0)
      zeroKeepingHoles(dataDisk, offset, offset + length, batch.add());
    else if (this.request.isForHole) discardLocally(this.device, backing, offset, length, batch.add());
    else (run.discards ??= new JoinedDiscards(run)).add(backing, part, batch.add());
  }
  private written(error: number): void {
    const failed = error !== 0 || this.backing.aborted;
    if (failed) handleDiskError(this.device, 'drbd_endio_write_sec_final', 'data');
    this.finish(!failed, !failed && this.request.lostWrites === this.device.io.lostWrites);
    this.backing.release();
  }
  private finish(ok: boolean, inSync: boolean): void {
    const { run, request } = this;
    const { peerDevice } = run;
    const { connection } = peerDevice;
    this.device.io.intervals.remove(this);
    run.working--;
    run.writing -= request.weight;
    if (request.isForHole) run.holeRequests--;
    if (this.data !== 'zeros') this.data.release();
    if (inSync) setInSync(run, request);
    else if (ok) run.againFrom = Math.min(run.againFrom, Math.floor(request.sector / 8));
    else run.failed += Math.ceil(request.sectors / 8);
    const alive = this.life === connection.io.life;
    if (alive) acknowledge(peerDevice, request, inSync);
    wakeConflicts(this.device);
    connection.io.activeDiskIo--;
    if (connection.io.activeDiskIo === 0) connection.io.idleWaiter?.();
    if (alive) afterAnswer(run);
  }
}

function setInSync(run: ResyncRun, request: ResyncRequest): void {
  const { peerDevice } = run;
  const { device, bitmapSlot } = peerDevice;
  const bitmap = device.backing?.bitmap;
  if (bitmap === undefined || bitmapSlot < 0) return;
  if (!clearBroughtBySource(peerDevice, bitmap, request)) return;
  writeBitmapLazily(device);
  const extent = Math.floor(request.sector / AL_EXTENT_SECTORS) * AL_EXTENT_SECTORS;
  const end = Math.ceil((request.sector + request.sectors) / AL_EXTENT_SECTORS) * AL_EXTENT_SECTORS;
  const length = Math.min(end, bitmap.sectors) - extent;
  if (!bitmap.anyInRange(bitmapSlot, extent, length)) announceInSync(peerDevice, extent, length);
}

/** A paused resync keeps its turn while replies are on their way (engine.md 1.3 resync_active); then another may run. */
export function giveUpTurn(run: ResyncRun): void {
  const { peerDevice } = run;
  const { repl, resyncActive } = peerDevice.now;
  const rests = repl === ReplicationState.PausedSyncT || repl === ReplicationState.Behind;
  if (!rests || !resyncActive || run.inFlight > 0 || run.working > 0) return;
  changeState(peerDevice.resource, { tag: 'resync-inactive' }, () => {
    peerDevice.next.resyncActive = false;
  });
}

/**
 * When a quarter of what was under way is done the next tick need not wait for its time (pace: c-max-rate), so that neither network nor
 * disks are ever idle.
 */
function afterAnswer(run: ResyncRun): void {
  run.discards?.settle();
  giveUpTurn(run);
  if (!isRunning(run) || run.finishing || run.persisting > 0 || checkPassEnd(run)) return;
  const isUnderWay = run.inFlight > 0 || run.working > 0;
  if (isUnderWay && (run.againFrom < Infinity || (run.inFlight + run.writing) * 4 > run.window * 3)) return;
  const { scheduler } = run.peerDevice.resource.host.ports;
  const left = run.lastTick + run.pace - scheduler.now();
  if (left > 0 || scheduler.now() === run.lastTick) scheduleTick(run, Math.max(0, left));
  else tick(run);
}

/** *In commit.* Another resync begins on the same connection: what the former one asked for is answered, and not used. */
export function abandonRequests(peerDevice: PeerDevice): void {
  const run = peerDevice.io.resync;
  if (run === undefined) return;
  for (const request of run.requests.all()) {
    if (request.abandoned) continue;
    forgetRequest(run, request);
    request.abandoned = true;
  }
  wakeConflicts(peerDevice.device);
}

/** Everything on its way is forgotten: the connection is gone, or the resync was stopped. */
export function dropRequests(peerDevice: PeerDevice): void {
  const run = peerDevice.io.resync;
  if (run === undefined) return;
  for (const request of run.requests.all()) {
    run.againFrom = Math.min(run.againFrom, Math.floor(request.sector / 8));
    takeRequest(run, request);
  }
  run.arrived = 0;
  wakeConflicts(peerDevice.device);
}
