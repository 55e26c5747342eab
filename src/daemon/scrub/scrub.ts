/**
 * One order of `udrbd scrub`. It compares digests of large pieces, and inspects those that differ. It changes no state of the
 * resource and uses only packets of reads and writes, so it can end at any moment. It does no I/O but the engine's.
 */
import { listed } from '../../diagnosis/finding';
import { BLOCK, endOf, joined, overlaps, type Range, type ReadError } from '../../host-files/scrub/findings';
import { type OldData, type ScrubNews, type ScrubOrder } from '../../channel/scrub-line';
import { type Host } from '../../engine/host';
import { type Scheduler } from '../../engine/ports';
import { type Copies, type VolumeCopies } from '../../engine/volume-copies';
import { Pace } from '../jobs/pace';
import { whyNotHere } from './disks';
import { Inspection, type Inspector } from './inspection';
import { Rewriter } from './rewriter';
import { Suspects } from './suspects';
import { Pending, runSteps, sleep, type Steps, wait } from './steps';

/** Milliseconds: of a stretch; between two looks while it waits; for a disk to return; for the command to save blocks. */
const [STRETCH, LOOK, RETURN_PATIENCE, SAVE_PATIENCE] = [500, 100, 20_000, 60_000];
/** Pieces that differ, after which a stretch ends. */
const MOST_DOUBTS = 16;

/** Bytes of a piece, and pieces under way. */
const ALONE = { piece: 1 << 20, depth: 8 };
const BESIDE_APPLICATION = { piece: 512 << 10, depth: 1 };

class Stop extends Error {}

/** Its methods are called within inputs. */
export class Scrub {
  private readonly stop: () => void;
  private run: Run | undefined;

  /** `tell` gets `done` or `failed` last, unless it is cancelled. */
  constructor(host: Host, order: ScrubOrder, tell: (news: ScrubNews) => void) {
    const volume = host.copies(order.resource, order.volume);
    if (volume === undefined) tell({ type: 'failed', reason: 'it is not up on this node' });
    else this.run = new Run(host, volume, order, tell);
    this.stop = this.run === undefined ? () => undefined : runSteps(this.run.steps());
  }
  /** The answer to `save`. */
  saved(): void {
    this.run?.onSaved?.(true);
  }
  cancel(): void {
    this.stop();
  }
}

class Run implements Inspector {
  readonly scheduler: Scheduler;
  readonly rewriter: Rewriter;
  readonly suspects: Suspects;
  onSaved: ((isSaved: boolean) => void) | undefined;
  private readonly pace: Pace;
  /** The disks of the last piece. */
  private hosts: readonly string[];
  /** Of the stretch. */
  private missing = new Set<string>();
  private changedAt: number;
  /** Reads that have failed. A disk that goes away refuses them too: it was a read error if the next one succeeds in the same state. */
  private refused: ReadError[] = [];
  private readErrors: ReadError[] = [];

  constructor(
    host: Host,
    readonly volume: VolumeCopies,
    readonly order: ScrubOrder,
    private readonly tell: (news: ScrubNews) => void,
  ) {
    this.scheduler = host.ports.scheduler;
    this.rewriter = new Rewriter(volume);
    this.suspects = new Suspects(order.suspects);
    this.pace = new Pace(this.scheduler, () => (volume.traffic - this.rewriter.traffic) / BLOCK, {
      mostRest: 9,
      mostBytes: ALONE.piece * ALONE.depth,
      rate: order.rate,
    });
    this.hosts = order.awaited;
    this.changedAt = this.scheduler.now();
  }

  *steps(): Steps {
    const { volume } = this;
    const waiter = volume.onStateChange(() => {
      [this.changedAt, this.refused] = [this.scheduler.now(), []];
    });
    try {
      volume.dropCache();
      yield* this.awaitDisks();
      for (const range of this.order.ranges) {
        const end = (): number => Math.min(Math.ceil(endOf(range) / BLOCK) * BLOCK, volume.exported.size);
        for (let at = range.offset; at < end();) at = yield* this.stretch(at, end);
      }
      this.tell({ type: 'done' });
    } catch (error) {
      if (!(error instanceof Stop)) throw error;
      this.tell({ type: 'failed', reason: error.message });
    } finally {
      waiter.remove();
      this.rewriter.release();
    }
  }

  /** Returns where it has ended. */
  private *stretch(offset: number, end: () => number): Steps<number> {
    this.missing = new Set();
    yield* this.awaitDisks();
    const { reached, doubts } = yield* this.sweep(offset, end);
    const inspections = doubts.map((piece) => new Inspection(this, piece));
    for (const [index, inspection] of inspections.entries()) {
      const ended = yield* this.turn(doubts[index]?.length ?? 0);
      yield* inspection.run();
      ended();
    }
    this.rewriter.release();
    const repaired = joined(inspections.flatMap((one) => one.repaired));
    const damaged = joined(inspections.flatMap((one) => one.damaged));
    const unreadable = [...repaired, ...damaged].filter((one) => one.unreadable !== undefined);
    const hasPassed = (error: ReadError): boolean =>
      !unreadable.some((one) => overlaps(one)(error) && one.unreadable?.includes(error.host) === true);
    if (damaged.length === 0 && this.missing.size === 0)
      this.volume.noteEqual({ offset, length: reached - offset });
    this.tell({
      type: 'stretch',
      offset,
      length: reached - offset,
      compared: this.hosts,
      missing: [...this.missing].sort(),
      repaired,
      damaged,
      suspects: inspections.flatMap((one) => one.suspects),
      readErrors: this.readErrors.splice(0).filter(hasPassed),
      busy: inspections.flatMap(({ busy }) => busy),
    });
    this.refused = [];
    return reached;
  }
  /** Equal copies need no second look, whatever was being written. */
  private *sweep(from: number, end: () => number): Steps<{ reached: number; doubts: Range[] }> {
    const { volume, pace, scheduler, suspects } = this;
    const deadline = scheduler.now() + STRETCH;
    const underWay: Pending<void>[] = [];
    const doubts: Range[] = [];
    let offset = from;
    /** All disks have a hole up to here; undefined while they are being asked. */
    let dataAt: number | undefined = from;
    do {
      const { piece: usual, depth } = pace.isAlone ? ALONE : BESIDE_APPLICATION;
      const most = Math.min(usual, volume.largestRequest, (this.order.rate ?? Infinity) / 4);
      const length = Math.max(BLOCK, most - (most % BLOCK));
      const ended = yield* this.turn(length);
      const piece = { offset, length: Math.min(length, end() - offset) };
      if (piece.length <= 0 || !this.hasSameDisks) {
        ended();
        break;
      }
      const compare = (copies: Copies): void => {
        this.noteReads(piece, copies);
        if (!areEqual([...copies.values()]) || suspects.next(piece.offset) < endOf(piece)) doubts.push(piece);
        ended();
      };
      underWay.push(new Pending((done) => volume.readFingerprints(piece, (copies) => done(compare(copies)))));
      offset += piece.length;
      // Beside the reads, so that a disk without holes is not slowed down.
      if (dataAt !== undefined && dataAt <= offset && offset < end()) {
        dataAt = undefined;
        volume.findData(offset, (found) => (dataAt = found - (found % BLOCK)));
      }
      while (underWay.length >= depth) yield* underWay.shift()?.value() ?? [];
      offset = Math.max(offset, Math.min(dataAt ?? 0, end(), suspects.next(offset)));
    } while (offset < end() && doubts.length < MOST_DOUBTS && scheduler.now() < deadline);
    for (const piece of underWay) yield* piece.value();
    return { reached: offset, doubts };
  }
  /** Waits until the next piece is due. Returns what to call when that is done. */
  private turn(length: number): Steps<() => void> {
    return wait((done) => this.pace.whenDue(length, done));
  }
  private get hasSameDisks(): boolean {
    const { volume } = this;
    const isFree = !volume.isDown && volume.running === undefined;
    return isFree && volume.upToDate.join('\n') === this.hosts.join('\n');
  }

  /** A disk that was compared gets time to return, as after a reload of its daemon. Then it goes on without. */
  private *awaitDisks(): Steps {
    const { volume, scheduler } = this;
    for (let since = scheduler.now(), told = ''; ; yield* this.pause(LOOK)) {
      if (volume.isDown) throw new Stop('it was taken down');
      const { upToDate: hosts, running } = volume;
      const [copy, problem] = [
        running && `the ${running.kind} with ${running.peer}`,
        whyNotHere(volume, this.order.zeroLost === true),
      ];
      const gone = this.hosts.filter((host) => !hosts.includes(host));
      if (copy !== undefined) since = scheduler.now();
      const isPatient = this.hosts.length > 0 && scheduler.now() - since < RETURN_PATIENCE;
      const awaited = copy ?? (isPatient && gone.length > 0 ? `the disk of ${listed(gone)}` : undefined);
      if (awaited === undefined) {
        if (problem !== undefined) throw new Stop(problem);
        for (const host of volume.diskful) if (!hosts.includes(host)) this.missing.add(host);
        this.hosts = hosts;
        return;
      }
      if (awaited !== told) this.tell({ type: 'waiting', reason: (told = awaited) });
    }
  }
  private *pause(milliseconds: number): Steps {
    this.rewriter.release();
    yield* sleep(this.scheduler, milliseconds);
  }

  *awaitJudgement(): Steps<readonly string[]> {
    for (;;) {
      yield* this.awaitDisks();
      const left = this.changedAt + this.volume.lostPrimaryDoubt - this.scheduler.now();
      if (left <= 0) return this.hosts;
      this.tell({ type: 'waiting', reason: 'news of the Primary that was lost' });
      yield* this.pause(left);
    }
  }
  noteReads(range: Range, copies: Copies): void {
    const isRead = ({ host, ...failed }: ReadError): boolean =>
      copies.get(host) !== undefined && failed.offset < endOf(range) && range.offset < endOf(failed);
    const isKnown = (host: string): boolean =>
      this.refused.some(
        (one) => one.host === host && one.offset <= range.offset && endOf(range) <= endOf(one),
      );
    this.readErrors.push(...this.refused.filter(isRead));
    this.refused = this.refused.filter((one) => !isRead(one));
    const present = this.volume.upToDate;
    for (const [host, bytes] of copies)
      if (bytes === undefined && present.includes(host) && !isKnown(host))
        this.refused.push({ host, ...range });
  }
  *save(old: readonly OldData[]): Steps {
    const timer = this.scheduler.after(SAVE_PATIENCE, { onTimer: () => this.onSaved?.(false) });
    try {
      const isSaved = yield* wait<boolean>((done) => {
        this.onSaved = done;
        this.tell({ type: 'save', old });
      });
      if (!isSaved) throw new Stop(`the old blocks were not saved within ${SAVE_PATIENCE / 1000} s`);
    } finally {
      this.onSaved = undefined;
      timer.cancel();
    }
  }
}

const areEqual = (copies: readonly (Uint8Array | undefined)[]): boolean =>
  copies.every((copy, at) => {
    const [first] = copies;
    return copy !== undefined && first !== undefined && (at === 0 || Buffer.compare(first, copy) === 0);
  });
