/** The target of a resync asks for what it lacks, block by block (engine.md 12.3). */
import { ReplicationState } from '../../../contract/states';
import { FEATURE, maxBioSize } from '../../../wire/features';
import { type BackingDevice } from '../../disk/backing-device';
import { isZero } from '../../disk/keep-holes';
import { awaitsFlush, hasPrimaryPeer, isConnected } from '../../facts/derived';
import { APP_WRITES, IntervalKind } from '../../model/interval-set';
import { type Device, type PeerDevice } from '../../model/objects';
import { pauseReading } from '../../model/packet-handler';
import { decideRate, leastRequest, paceOf } from '../../model/rate-controller';
import { rateSettings, ResyncRequest, type TargetRun } from '../../model/resync-run';
import { backingWithSlot } from '../../out-of-sync/bitmap-slot';
import { noteDependency, overlapsUnnamedPrimary, usesDagtags } from '../../out-of-sync/dagtag-dependency';
import { takeNewBits } from '../../out-of-sync/set-bits';
import { fieldsOf, withSyncId } from '../block-packets';
import { isStillConnected } from '../peers';
import { passEnded } from './resync-end';
import { awaitsLargerResync } from './smaller-resync';
import { MOST_HOLE_BLOCKS, MOST_HOLE_REQUESTS, skipsHoles } from './source-holes';
import { checkSource, doubtSource } from './source-stability';
import { enableReplication, isWorthAnotherPass, lacksReplication } from './without-replication';

const TICK = 100;
/** Blocks of 4 KiB in the largest request. */
const MAX_BLOCKS = 256;
/** The disk counts as busy with other I/O if that exceeds this many sectors between two checks. */
const OTHER_SECTORS = 64;
const UNDER_WAY = APP_WRITES | IntervalKind.PeerWrite | IntervalKind.ResyncWrite | IntervalKind.ResyncRequest;

export function scheduleTick(run: TargetRun, delay: number): void {
  if (!run.stopped) run.setTimer(run.peerDevice.resource.after(delay, () => tick(run)));
}

/** A resync that another one has replaced is stopped (`initialiseResync`). */
const isRunning = ({ stopped, peerDevice }: TargetRun): boolean =>
  !stopped && peerDevice.now.repl === ReplicationState.SyncTarget && isConnected(peerDevice.connection);
export const mayRequest = (run: TargetRun): boolean => isRunning(run) && run.mayAsk;

export function tick(run: TargetRun): void {
  const { peerDevice } = run;
  const { device, connection, bitmapSlot } = peerDevice;
  const backing = backingWithSlot(peerDevice);
  if (!mayRequest(run) || backing === undefined) return;
  if (peerDevice.io.hasNewBits && storeBitsBeforePass(run)) return;
  run.setTimer(undefined);
  const now = device.resource.time;
  if (run.samples.advance(now, backing.bitmap.count(bitmapSlot) - run.failed))
    device.resource.host.notices.peerDeviceChanged(peerDevice);
  checkSource(run);
  const budget = isThrottled(run, backing) ? 0 : Math.min(sectorBudget(run, now), run.memory.sectorsOfRoom);
  const before = run.inFlight;
  if (budget > 0 && connection.link.queuedDataBytes < connection.options.maxBuffers * 2048)
    requestBlocks(run, backing, budget);
  // Requests are rounded to powers of two: the rate is that of what was asked for, not of what was planned.
  run.pace = paceOf(rateSettings(peerDevice), run.inFlight - before);
  run.window = run.inFlight + run.writing;
  if (!checkPassEnd(run) && !run.hasTimer) scheduleTick(run, Math.max(TICK, run.pace));
}

export function shortenPace(run: TargetRun, sectors: number): void {
  run.pace = Math.max(0, run.pace - paceOf(rateSettings(run.peerDevice), sectors));
}

function sectorBudget(run: TargetRun, now: number): number {
  // Else a slow disk's queue grows at the speed of the link, and application I/O waits behind it.
  if (run.writing >= run.peerDevice.connection.options.maxBuffers * 8) return 0;
  const { arrived, inFlight } = run;
  const input = { arrived, inFlight, elapsed: now - run.lastTick, linkWindow: run.linkWindow?.sectors };
  const decision = decideRate(rateSettings(run.peerDevice), run.plan, input);
  run.notePlan(decision);
  const isIdle = inFlight === 0 && run.writing === 0;
  return decision.request || (isIdle ? leastRequest(rateSettings(run.peerDevice)) : 0);
}
/**
 * c-min-rate: others use the disk, or wait for the activity log, and the resync is faster than it must be (12.4). In
 * whole seconds, at least one, as the kernel counts.
 */
function isThrottled(run: TargetRun, backing: BackingDevice): boolean {
  const now = run.peerDevice.resource.time;
  // Over a shorter interval, other I/O would be too little to detect.
  if (now - run.throttleTime < TICK) return run.throttled;
  run.throttleTime = now;
  return (run.throttled = mustGiveWay(run, backing, now));
}
function mustGiveWay(run: TargetRun, backing: BackingDevice, now: number): boolean {
  const { options } = run.peerDevice;
  const { io } = run.peerDevice.device;
  if (options.cMinRate === 0) return false;
  const others = io.readSectors + io.writtenSectors - io.resyncWrittenSectors;
  if (!backing.activityLog.contended && others - run.othersBefore <= OTHER_SECTORS) return false;
  run.othersBefore = others;
  const sample = run.samples.at(7);
  const seconds = Math.floor((now - sample.time) / 1000);
  const left = backing.bitmap.count(run.peerDevice.bitmapSlot) - run.failed;
  return ((sample.left - left) * 4) / Math.max(1, seconds) > options.cMinRate;
}

function requestBlocks(run: TargetRun, backing: BackingDevice, budget: number): void {
  const { peerDevice } = run;
  if (run.againFrom < Infinity) {
    // A request was refused: wait for those in flight, then continue from that block.
    if (run.isUnderWay) return;
    run.scanAgain();
  }
  const { bitmap } = backing;
  const thin = thinBlocks(run, backing);
  const skips = skipsHoles(peerDevice, run.total);
  let [end, blocks] = [-1, 0];
  for (let left = Math.max(budget / 8, thin); left > 0 && left >= thin; left -= blocks) {
    const bit = bitmap.findNext(peerDevice.bitmapSlot, run.nextBit);
    if (bit < 0) return run.scanFrom(bitmap.bits);
    if (holeBlocksAt(run, bit) > MAX_BLOCKS && requestHole(run, backing, bit)) return;
    // The rest of the budget is left unused, so that the next tick starts better aligned.
    if (bit === end && left < blocks) return;
    const sector = bitmap.sectorOfBit(bit);
    const setBits = bitmap.findNextClear(peerDevice.bitmapSlot, bit) - bit;
    const mostBlocks = run.hasBadBlockNear(bit) ? 1 : maxBioSize(peerDevice.connection.agreedProtocol) / 4096;
    blocks = requestSize(bit, Math.min(setBits, mostBlocks), left, thin);
    const sectors = Math.min(blocks * 8, bitmap.sectors - sector);
    end = bit + blocks;
    run.scanFrom(end);
    // Blocks that are being written now, or were asked for and then set out of sync again, are looked at in the next pass.
    if (isBusy(peerDevice, sector, sectors)) blocks = 0;
    else sendRequest(run, sector, sectors, skips || sectors === thin * 8);
  }
}

const isBusy = (peerDevice: PeerDevice, sector: number, sectors: number): boolean =>
  peerDevice.device.io.intervals.find(sector, sectors, UNDER_WAY) !== undefined ||
  overlapsUnnamedPrimary(peerDevice, sector, sectors);

/** The largest aligned piece of the source's hole that begins at `bit`. */
function holeBlocksAt({ hole }: TargetRun, bit: number): number {
  if (bit < hole.from) return 0;
  let blocks = MOST_HOLE_BLOCKS;
  while (blocks > MAX_BLOCKS && (bit % blocks !== 0 || bit + blocks > hole.end)) blocks /= 2;
  return blocks;
}
/** Asks for the source's hole from `first` on. False: its first piece is not all out of sync, or is being written. */
function requestHole(run: TargetRun, { bitmap }: BackingDevice, first: number): boolean {
  const { bitmapSlot } = run.peerDevice;
  for (let bit = first; run.holeRequests < MOST_HOLE_REQUESTS; bit = run.nextBit) {
    const blocks = holeBlocksAt(run, bit);
    const [sector, sectors] = [bitmap.sectorOfBit(bit), blocks * 8];
    const isWhole =
      blocks > MAX_BLOCKS &&
      sector + sectors <= bitmap.sectors &&
      bitmap.findNextClear(bitmapSlot, bit) >= bit + blocks;
    if (!isWhole || isBusy(run.peerDevice, sector, sectors)) return bit > first;
    run.scanFrom(bit + blocks);
    sendRequest(run, sector, sectors, true);
  }
  return true;
}
/**
 * Grows over adjacent set bits, up to the alignment of the start, the power of two nearest to the budget, and 1 MiB;
 * in a thin resync up to `thin`. In blocks.
 */
function requestSize(bit: number, setBits: number, budget: number, thin: number): number {
  const most = Math.min(MAX_BLOCKS, nearestPowerOfTwo(budget));
  let limit = 1;
  while (limit * 2 <= most && bit % (limit * 2) === 0) limit *= 2;
  return Math.max(1, Math.min(setBits, limit, thin > 0 ? thin : limit));
}
/** rs-discard-granularity in blocks: a thin request of this size that finds zeros is discarded here (12.3). 0: not agreed. */
export function thinBlocks({ peerDevice }: TargetRun, { dataDisk }: BackingDevice): number {
  const { connection, device } = peerDevice;
  const agreed = (connection.agreedFeatures & FEATURE.THIN_RESYNC) !== 0;
  if (!agreed || !dataDisk.canDiscard) return 0;
  return Math.min(MAX_BLOCKS, Math.ceil((device.diskOptions?.rsDiscardGranularity ?? 0) / 4096));
}
function nearestPowerOfTwo(value: number): number {
  const below = 2 ** Math.floor(Math.log2(Math.max(1, value)));
  return value - below < 2 * below - value ? below : 2 * below;
}

function sendRequest(run: TargetRun, sector: number, sectors: number, thin: boolean): void {
  const { peerDevice } = run;
  const request = new ResyncRequest(run, sector, sectors, peerDevice.device.io.lostWrites, thin);
  request.askedAt = peerDevice.resource.time;
  peerDevice.io.resyncRequests.add(request);
  run.noteAsked(request);
  peerDevice.device.io.intervals.insert(request);
  peerDevice.io.countPending(1);
  if (run.useChecksums && !request.isForHole) readForChecksum(run, request);
  else transmit(run, request, undefined);
}
function transmit(run: TargetRun, request: ResyncRequest, digest: Uint8Array | undefined): void {
  const { peerDevice } = run;
  const { link } = peerDevice.connection;
  const { nodeId: dagtagNodeId, dagtag } = noteDependency(request);
  const fields = fieldsOf(peerDevice, withSyncId(peerDevice, request));
  if (usesDagtags(peerDevice)) {
    const after = { ...fields, dagtagNodeId, dagtag };
    if (digest) link.sendData({ type: 'P_RS_CSUM_DAGTAG_REQ', ...after, digest });
    else link.sendData({ type: request.thin ? 'P_RS_THIN_DAGTAG_REQ' : 'P_RS_DAGTAG_REQ', ...after });
  } else if (digest) link.sendData({ type: 'P_CSUM_RS_REQUEST', ...fields, digest });
  else link.sendData({ type: request.thin ? 'P_RS_THIN_REQ' : 'P_RS_DATA_REQUEST', ...fields });
}

/** Sends the digest of our blocks with the request, so that the source skips equal ones. */
function readForChecksum(run: TargetRun, request: ResyncRequest): void {
  const { device, connection } = run.peerDevice;
  const { backing } = device;
  const hash = device.resource.host.ports.digests.hash(
    connection.options.csumsAlg || connection.options.verifyAlg,
  );
  if (backing === undefined || hash === undefined) return transmit(run, request, undefined);
  const data = new Uint8Array(request.sectors * 512);
  const { scope } = connection.io;
  run.countWork(1);
  const waiter = backing.holdUntil((error) => {
    run.countWork(-1);
    // Sent even if the resync was paused meanwhile: a request that counts as in flight needs a reply.
    if (!isStillConnected(connection, scope)) return;
    // Only a request without a digest is told of a hole.
    const isEmpty = skipsHoles(run.peerDevice, run.total) && isZero(data);
    transmit(run, request, error === 0 && !isEmpty ? hash.digest(data) : undefined);
  });
  backing.readData(request.sector, data, waiter);
}

/** While the source runs its handler, its writes reach us only as P_OUT_OF_SYNC. They all arrive before it reports that it has begun. */
const sourcePrepares = ({ session: { lastReplState } }: PeerDevice): boolean =>
  lastReplState === ReplicationState.WFBitMapS;

/** While we wait for another peer's bitmap, our disk is Outdated at best. A Primary would then create a new UUID and resync us again. */
const wouldEndOutdated = ({ resource, peerDevices }: Device): boolean =>
  hasPrimaryPeer(resource) && peerDevices.some(({ now }) => now.repl === ReplicationState.WFBitMapT);

/** True if the resync is over, or is being ended. */
export function checkPassEnd(run: TargetRun): boolean {
  const { device, bitmapSlot } = run.peerDevice;
  const backing = backingWithSlot(run.peerDevice);
  if (backing === undefined || run.isUnderWay) return false;
  const { bitmap } = backing;
  const left = bitmap.count(bitmapSlot);
  // A refused block may have been written by the application since. With no bits left, even a throttled resync can end.
  if (run.againFrom < Infinity && left > 0) return false;
  if (awaitsFlush(device.resource) || sourcePrepares(run.peerDevice)) return false;
  if (awaitsLargerResync(run.peerDevice)) return false;
  if (bitmap.findNext(bitmapSlot, run.nextBit) >= 0) return false;
  if (lacksReplication(device) && !isWorthAnotherPass(run, left)) {
    enableReplication(run, () => scheduleTick(run, 0));
    return true;
  }
  if (left > 0 && run.failed === 0) {
    run.lastPassBits = left;
    run.scanFrom(0);
    return storeBitsBeforePass(run);
  }
  if (wouldEndOutdated(device)) return false;
  passEnded(run, backing, () => scheduleTick(run, 0));
  return true;
}

/**
 * Stores the bits that were set since the last pass, or during another resync's turn, before their blocks are overwritten: as at the start,
 * they must be set for the other nodes, and survive our crash. True if they are being written; the resync then continues by itself.
 */
function storeBitsBeforePass(run: TargetRun): boolean {
  const { peerDevice } = run;
  const { backing } = peerDevice.device;
  if (backing === undefined || !takeNewBits(peerDevice, backing.bitmap)) return false;
  const release = run.holdForMetaData();
  // Without replication new bits arrive constantly. Reading pauses, or the bitmap would never be fully stored before a request.
  const readOn = peerDevice.now.peerReplication ? undefined : pauseReading(peerDevice.connection);
  backing.writeAll((error) => {
    release();
    if (error === 0) {
      if (readOn) tick(run);
      else if (isRunning(run)) scheduleTick(run, 0);
    }
    readOn?.();
  });
  return true;
}
/** *In commit.* The target's turn has come, or come again. */
export function continueAsTarget(run: TargetRun): void {
  doubtSource(run);
  storeBitsBeforePass(run);
}
