/** One resync of a peer device, as source or target: its counters (engine.md 12.2, 12.8) and outstanding requests. */
import { UUID_FLAG } from '../../wire/uuids110';
import { type BackingDevice } from '../disk/backing-device';
import { type DiskWaiter, type TimerHandle } from '../ports';
import { type Interval, IntervalKind } from './interval-set';
import { LinkWindow } from './link-window';
import { type PeerDevice } from './objects';
import { emptyPlan, type RatePlan, type RateSettings } from './rate-controller';
import { RequestTable } from './request-lists';
import { addRange, type SectorRange } from './sector-range';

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
}

/** A request of a target on its way to the source. */
export class ResyncRequest extends ResyncInterval {
  readonly intervalKind = IntervalKind.ResyncRequest;
  serial = 0;
  idLow = 0;
  idHigh = 0;
  /** Scheduler time, where a `LinkWindow` needs it. */
  askedAt = 0;
  /** Newer writes went to these places since: what the reply says of them is not to be written. */
  readonly overwritten: SectorRange[] = [];
  readonly setAgain: SectorRange[] = [];
  /** Of a resync that is over: the source answers it all the same. */
  abandoned = false;
  constructor(
    readonly source: PeerDevice,
    readonly sector: number,
    readonly sectors: number,
    /** `DeviceIo.lostWrites` when it was made. */
    readonly lostWrites: number,
    /** Zeros need not be sent. */
    readonly thin: boolean,
  ) {
    super();
  }
  /** For a hole of the source (source-holes.ts): too large to be answered with data. */
  get isForHole(): boolean {
    return this.sectors > MOST_DATA_SECTORS;
  }
  /** The sectors that it counts as for the rate. */
  get weight(): number {
    return this.isForHole ? 8 : this.sectors;
  }
}

export interface ProgressMark {
  /** Milliseconds of the scheduler. */
  readonly time: number;
  /** Bits left. */
  readonly left: number;
}
const MARKS = 8;
const MARK_MILLISECONDS = 3000;

/** Eight samples in a ring, a new one every 3 s: the rates that `status` shows come from them. */
export class ProgressMarks {
  private marks: ProgressMark[];
  private last = 0;
  constructor(time: number, left: number) {
    this.marks = new Array<ProgressMark>(MARKS).fill({ time, left });
  }
  reset(time: number, left: number): void {
    this.marks = new Array<ProgressMark>(MARKS).fill({ time, left });
    this.last = 0;
  }
  /** True if a mark was made: a progress notification is due. */
  advance(time: number, left: number): boolean {
    const newest = this.marks[this.last];
    if (newest === undefined || time - newest.time < MARK_MILLISECONDS || newest.left === left) return false;
    this.last = (this.last + 1) % MARKS;
    this.marks[this.last] = { time, left };
    return true;
  }
  /** The sample that rates are computed against: the oldest (offset 2) or the one before the newest (offset 7). */
  at(offset: number): ProgressMark {
    return this.marks[(this.last + offset) % MARKS] ?? { time: 0, left: 0 };
  }
}

export class ResyncRun {
  /** Bits set at the start. */
  total: number;
  /** Blocks. */
  failed = 0;
  sameChecksum = 0;
  readonly startTime: number;
  pausedMilliseconds = 0;
  pausedSince: number | undefined;
  readonly marks: ProgressMarks;
  /** Sectors that others had read and written on this disk at the last look. */
  othersBefore = 0;

  // --- source
  /** What the target has taken from us, and we are to get anew from somebody else: nobody else can say that both are in sync there. */
  outdatedReplies: readonly SectorRange[] = [];

  // --- target
  nextBit = 0;
  lastPassBits: number;
  readonly requests: RequestTable<ResyncRequest>;
  /** By sector: peers below protocol 122 do not echo block ids. */
  readonly bySector = new Map<number, ResyncRequest>();
  /** Sectors asked for whose reply is not here. */
  inFlight = 0;
  /** Replies being written, local reads for checksums. */
  working = 0;
  arrived = 0;
  /** Sectors that are being written. */
  writing = 0;
  /** The blocks of the source that were a hole when it last said so, and the requests for holes that are not finished. */
  hole = { from: 0, end: 0 };
  holeRequests = 0;
  /** From the first discard on (data/resync/joined-discards.ts). */
  discards:
    { add(backing: BackingDevice, range: SectorRange, waiter: DiskWaiter): void; settle(): void } | undefined;
  /** Sectors under way when something was asked for last: with half of them left it is time for more. */
  window = 0;
  /** Whether others had to go first, and when that was looked at. */
  throttled = false;
  throttleTime = -Infinity;
  /** Smallest bit that has to be asked for again. */
  againFrom = Infinity;
  plan: RatePlan;
  /** On a connection that expects congestion. */
  readonly linkWindow: LinkWindow | undefined;
  wantedRate = 0;
  lastTick: number;
  /** Milliseconds that what the last tick asked for takes at the rate allowed. */
  pace = 0;
  timer: TimerHandle | undefined;
  useChecksums = false;
  /** The source was looked at, before the first block was asked for. */
  isSourceChecked = false;
  /** It follows a Primary that we do not see, and may be overtaken (engine.md 5.11). */
  isSourceUnstable = false;
  /** As it said when the resync began. */
  readonly isSourceCrashedPrimary: boolean;
  finishing = false;
  /** Passes that came to their end. */
  passes = 0;
  /** Writes of meta-data under way that the next request relies on. */
  persisting = 0;
  stopped = false;

  constructor(
    readonly peerDevice: PeerDevice,
    bits: number,
    now: number,
    /** The run before this one, with requests that are not answered yet. */
    former?: ResyncRun,
  ) {
    this.requests = former?.requests ?? new RequestTable();
    this.isSourceCrashedPrimary = ((peerDevice.uuids?.flags ?? 0n) & UUID_FLAG.CRASHED_PRIMARY) !== 0n;
    this.total = bits;
    this.lastPassBits = bits;
    this.startTime = now;
    this.lastTick = now;
    this.marks = new ProgressMarks(now, bits);
    this.linkWindow =
      peerDevice.connection.options.onCongestion === 'block' ? undefined : new LinkWindow(now);
    this.plan = emptyPlan(rateSettings(peerDevice));
  }
  noteOutdatedReply(reply: SectorRange): void {
    this.outdatedReplies = addRange(this.outdatedReplies, reply);
  }
  stop(): void {
    this.stopped = true;
    this.timer?.cancel();
    this.timer = undefined;
  }
}

export const rateSettings = ({ options, connection }: PeerDevice): RateSettings => ({
  resyncRate: options.resyncRate,
  planAhead: options.cPlanAhead,
  delayTarget: options.cDelayTarget,
  fillTarget: options.cFillTarget,
  maxRate: options.cMaxRate,
  maxBuffers: connection.options.maxBuffers,
});
