/** One resync of a peer device, as source or target: its counters (engine.md 12.2, 12.8) and outstanding requests. */
import { UUID_FLAG } from '../../wire/uuids110';
import { type BackingDevice } from '../disk/backing-device';
import { type DiskWaiter, type TimerHandle } from '../ports';
import { type Interval, IntervalKind } from './interval-set';
import { type PeerDevice } from './objects';
import { emptyPlan, LinkWindow, type RatePlan, type RateSettings } from './rate-controller';
import { addRange, type SectorRange } from '../sector-range';
import { MemoryShare } from '../memory-budget';

const MOST_DATA_SECTORS = 2048;

/** Blocks that were asked for and are not written yet. */
export abstract class ResyncInterval implements Interval {
  abstract readonly intervalKind: IntervalKind;
  abstract serial: number;
  abstract readonly source: PeerDevice;
  abstract readonly sector: number;
  abstract readonly sectors: number;
  /** Set out of sync again since they were requested: written, but not in sync. */
  abstract readonly setAgain: SectorRange[];
  abstract readonly overwritten: SectorRange[];
}

/** A sync target's request that the source has not answered yet. */
export class ResyncRequest extends ResyncInterval {
  readonly intervalKind = IntervalKind.ResyncRequest;
  serial = 0;
  idLow = 0;
  idHigh = 0;
  /** Scheduler time, where a `LinkWindow` needs it. */
  askedAt = 0;
  /** Ranges that were written since the request: the reply's data for them must not be written. */
  readonly overwritten: SectorRange[] = [];
  readonly setAgain: SectorRange[] = [];
  constructor(
    readonly run: TargetRun,
    readonly sector: number,
    readonly sectors: number,
    /** `DeviceIo.lostWrites` when the request was made. */
    readonly lostWrites: number,
    /** Zeros need not be sent. */
    readonly thin: boolean,
  ) {
    super();
  }
  get source(): PeerDevice {
    return this.run.peerDevice;
  }
  /** Another resync has begun since; the source still answers this request. */
  get abandoned(): boolean {
    return this.source.io.resync !== this.run;
  }
  /** For a hole of the source (source-holes.ts): too large to be answered with data. */
  get isForHole(): boolean {
    return this.sectors > MOST_DATA_SECTORS;
  }
  /** The sectors that the request counts as for the resync rate. */
  get weight(): number {
    return this.isForHole ? 8 : this.sectors;
  }
}

export interface ProgressSample {
  /** Milliseconds of the scheduler. */
  readonly time: number;
  /** Bits left. */
  readonly left: number;
}
const SAMPLES = 8;
const SAMPLE_MILLISECONDS = 3000;

/** Eight samples in a ring, a new one every 3 s: the rates that `status` shows come from them. */
export class ProgressSamples {
  private readonly samples: ProgressSample[];
  private last = 0;
  constructor(time: number, left: number) {
    this.samples = new Array<ProgressSample>(SAMPLES).fill({ time, left });
  }
  /** True if a sample was made: a progress notification is due. */
  advance(time: number, left: number): boolean {
    const newest = this.at(0);
    if (time - newest.time < SAMPLE_MILLISECONDS || newest.left === left) return false;
    this.last = (this.last + 1) % SAMPLES;
    this.samples[this.last] = { time, left };
    return true;
  }
  /** The sample that rates are computed against: the oldest (offset 2) or the one before the newest (offset 7). */
  at(offset: number): ProgressSample {
    return this.samples[(this.last + offset) % SAMPLES] ?? { time: 0, left: 0 };
  }
}

export type ResyncRun = SourceRun | TargetRun;

/** What `status` and the log show of a resync on both sides. */
abstract class CountedRun {
  /** Blocks that could not be resynced. */
  failed = 0;
  sameChecksum = 0;
  readonly startTime = this.now;
  pausedMilliseconds = 0;
  pausedSince: number | undefined;
  samples = new ProgressSamples(this.startTime, this.total);

  constructor(
    readonly peerDevice: PeerDevice,
    /** Bits set at the start. */
    readonly total: number,
    readonly useChecksums: boolean,
  ) {}
  protected get now(): number {
    return this.peerDevice.resource.time;
  }
  noteFailed(sectors: number): void {
    this.failed += Math.ceil(sectors / 8);
  }
  noteEqual(sectors: number): void {
    this.sameChecksum += sectors / 8;
  }
  pause(): void {
    this.pausedSince = this.now;
  }
  resume(bitsLeft: number): void {
    if (this.pausedSince !== undefined) this.pausedMilliseconds += this.now - this.pausedSince;
    this.pausedSince = undefined;
    this.samples = new ProgressSamples(this.now, bitsLeft);
  }
}

function uuidSharedWithCrashedPrimary(peer: PeerDevice): bigint | undefined {
  const { CRASHED_PRIMARY, INCONSISTENT, DISCARD_MY_DATA } = UUID_FLAG;
  const hasCrashed = (peer.peerFlags & CRASHED_PRIMARY) !== 0n || peer.device.crashedPrimary;
  const isConsistent = (peer.peerFlags & (INCONSISTENT | DISCARD_MY_DATA)) === 0n;
  const isUnchanged = peer.session.writtenBefore === peer.device.io.writtenSectors;
  return hasCrashed && isConsistent && isUnchanged ? peer.peerUuid : undefined;
}

/** The sync source only replies to the target's requests. */
export class SourceRun extends CountedRun {
  readonly side = 'source';
  /** Blocks that the target got from us, but that another node will resync to us: no third node's report may clear their bits. */
  outdatedReplies: readonly SectorRange[] = [];

  /**
   * Set if one side is a crashed Primary, the target's disk was consistent under this current UUID, and nothing was written
   * here since the handshake. While the UUID stays ours, the blocks to resync differ at most in writes that were not flushed.
   */
  readonly sharedUuid = uuidSharedWithCrashedPrimary(this.peerDevice);

  noteOutdatedReply(reply: SectorRange): void {
    this.outdatedReplies = addRange(this.outdatedReplies, reply);
  }
}

/** `finishing`: nothing is left to ask for, and what was written is being made durable. Each attempt is an object of its own. */
export type TargetStage = { readonly kind: 'asking' | 'finishing' | 'stopped' };

export class TargetRun extends CountedRun {
  readonly side = 'target';
  stage: TargetStage = { kind: 'asking' };
  /** Meta-data writes in flight that the next request has to wait for. */
  private persisting = 0;
  private timer: TimerHandle | undefined;

  // --- the scan
  nextBit = 0;
  /** Smallest bit that has to be asked for again. */
  againFrom = Infinity;
  lastPassBits = this.total;
  /** The blocks that the source last reported as a hole. */
  hole = { from: 0, end: 0 };
  /** The indexes of the MiB units in which the source has a bad block. No request crosses a MiB boundary. */
  private readonly badMebibytes = new Set<number>();

  // --- under way
  /** Peers below protocol 122 do not echo block ids. */
  readonly bySector = new Map<number, ResyncRequest>();
  /** Sectors: asked for, answered since the last tick, and being written. */
  inFlight = 0;
  arrived = 0;
  writing = 0;
  /** What is asked for or being written. */
  readonly memory = new MemoryShare(this.peerDevice.resource.host.memory);
  /** Replies being written, local reads for checksums. */
  working = 0;
  /** Requests for holes that are not finished. */
  holeRequests = 0;
  /** From the first discard on (data/resync/joined-discards.ts). */
  discards:
    | { add(backing: BackingDevice, range: SectorRange, waiter: DiskWaiter): void; settle(): void }
    | undefined;

  // --- the rate
  plan = emptyPlan(rateSettings(this.peerDevice));
  /** Set on a connection whose `on-congestion` is not `block`. */
  readonly linkWindow =
    this.peerDevice.connection.options.onCongestion === 'block' ? undefined : new LinkWindow(this.now);
  wantedRate = 0;
  lastTick = this.now;
  /** Milliseconds that the last tick's requests take at the allowed rate. */
  pace = 0;
  /** Sectors in flight after the last request; more are requested when half of them are left. */
  window = 0;
  /** Whether the resync yields to other I/O, when that was last checked, and the sectors of other I/O at that time. */
  throttled = false;
  throttleTime = -Infinity;
  othersBefore = 0;

  // --- the source
  /** The source's stability was checked, before the first block was requested. */
  isSourceChecked = false;
  /** The source gets the writes of a Primary that we do not see, so its data may change during the resync (engine.md 5.11). */
  isSourceUnstable = false;
  /** As the source reported when the resync began. */
  readonly isSourceCrashedPrimary = (this.peerDevice.peerFlags & UUID_FLAG.CRASHED_PRIMARY) !== 0n;

  get stopped(): boolean {
    return this.stage.kind === 'stopped';
  }
  get mayAsk(): boolean {
    return this.stage.kind === 'asking' && this.persisting === 0;
  }
  get isUnderWay(): boolean {
    return this.inFlight > 0 || this.working > 0;
  }
  get hasTimer(): boolean {
    return this.timer !== undefined;
  }
  /** A stopped resync stays stopped. */
  enter(kind: TargetStage['kind']): TargetStage {
    if (!this.stopped) this.stage = { kind };
    if (kind === 'stopped') this.setTimer(undefined);
    this.countMemory();
    return this.stage;
  }
  override pause(): void {
    super.pause();
    this.setTimer(undefined);
  }
  override resume(bitsLeft: number): void {
    super.resume(bitsLeft);
    this.scanFrom(0);
    this.lastTick = this.now;
    this.enter('asking');
  }
  /** Replaces the running timer. */
  setTimer(timer: TimerHandle | undefined): void {
    this.timer?.cancel();
    this.timer = timer;
  }
  /** No blocks are requested until the returned function is called. */
  holdForMetaData(): () => void {
    this.persisting++;
    return () => void this.persisting--;
  }

  scanFrom(bit: number): void {
    this.nextBit = bit;
  }
  askAgainFor({ sector }: SectorRange): void {
    this.againFrom = Math.min(this.againFrom, Math.floor(sector / 8));
  }
  askBlockByBlockFor(range: SectorRange): void {
    this.badMebibytes.add(Math.floor(range.sector / MOST_DATA_SECTORS));
    this.askAgainFor(range);
  }
  hasBadBlockNear(bit: number): boolean {
    return this.badMebibytes.has(Math.floor((bit * 8) / MOST_DATA_SECTORS));
  }
  /** With nothing in flight, rewinds the scan to the first block that has to be requested again. */
  scanAgain(): void {
    [this.nextBit, this.againFrom] = [this.againFrom, Infinity];
  }
  notePlan({ plan, wantedRate }: { readonly plan: RatePlan; readonly wantedRate: number }): void {
    [this.plan, this.wantedRate, this.arrived, this.lastTick] = [plan, wantedRate, 0, this.now];
  }

  noteAsked(request: ResyncRequest): void {
    this.bySector.set(request.sector, request);
    this.inFlight += request.weight;
    this.countMemory();
    if (request.isForHole) this.holeRequests++;
  }
  noteAnswered(request: ResyncRequest): void {
    if (this.bySector.get(request.sector) === request) this.bySector.delete(request.sector);
    this.inFlight -= request.weight;
    this.countMemory();
    this.arrived += request.weight;
    if (request.isForHole) this.holeRequests--;
  }
  /** Work on our own disk begins (1) or ends (-1): the write of a reply, or else a read for a checksum. */
  countWork(step: 1 | -1, written?: ResyncRequest): void {
    this.working += step;
    this.countWriting(step * (written?.weight ?? 0));
    if (written?.isForHole === true) this.holeRequests += step;
  }
  countWriting(sectors: number): void {
    this.writing += sectors;
    this.countMemory();
  }
  private countMemory(): void {
    this.memory.hold(this.stopped ? 0 : (this.inFlight + this.writing) * 512);
  }
}

/** The resync in which we are this peer's target, or the last one if we were. */
export const targetRunOf = ({ io: { resync } }: PeerDevice): TargetRun | undefined =>
  resync?.side === 'target' ? resync : undefined;
export const sourceRunOf = ({ io: { resync } }: PeerDevice): SourceRun | undefined =>
  resync?.side === 'source' ? resync : undefined;

export const rateSettings = ({ options, connection }: PeerDevice): RateSettings => ({
  resyncRate: options.resyncRate,
  planAhead: options.cPlanAhead,
  delayTarget: options.cDelayTarget,
  fillTarget: options.cFillTarget,
  maxRate: options.cMaxRate,
  maxBuffers: connection.options.maxBuffers,
});
