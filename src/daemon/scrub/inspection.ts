/** A piece that was not equal at first sight: block by block, until each is equal, or known to be damaged, or too busy to tell. */
import {
  BLOCK,
  covering,
  type Damage,
  endOf,
  joined,
  overlaps,
  type Range,
  type Suspect,
  unpacked,
} from '../../host-files/scrub/findings';
import { type OldData, type ScrubOrder } from '../../channel/scrub-line';
import { type ErrnoCode, type Scheduler } from '../../engine/ports';
import { type Copies, type CopyWatch, type VolumeCopies } from '../../engine/volume-copies';
import { type Rewriter } from './rewriter';
import { Pending, sleep, type Steps, wait } from './steps';
import { type Suspects } from './suspects';
import { type Verdict, verdictOn } from './verdict';

/** Looks at a block, and milliseconds between two: longer than a Secondary waits for a peer ack. */
const [LOOKS, PAUSE] = [30, 150];
/** Looks after which a range with a read error is read block by block, and after which such a block counts as unreadable. */
const [WHOLE_LOOKS, FAILED_LOOKS] = [2, 6];
/** Milliseconds. A kernel module's reply may overtake the writes in its transfer log. */
const KERNEL_SENDS_WITHIN = 200;

export interface Inspector {
  readonly volume: VolumeCopies;
  readonly scheduler: Scheduler;
  readonly order: Pick<ScrubOrder, 'repair' | 'keep' | 'zeroLost' | 'known'>;
  readonly rewriter: Rewriter;
  readonly suspects: Suspects;
  /** Waits until differences mean something; then the hosts to compare. */
  awaitJudgement(): Steps<readonly string[]>;
  /** All copies that were asked for: some may have failed. */
  noteReads(range: Range, copies: Copies): void;
  /** Returns when they are on stable storage. */
  save(old: readonly OldData[]): Steps;
}

interface Block extends Range {
  /** At the last look at which it was quiet. */
  verdict?: Verdict;
  suspects?: readonly Suspect[];
  /** Looks in a row at which a disk could not read it. Until then that disk may still repair it by itself. */
  failures: number;
  outcome: 'open' | 'rewritten' | 'equal' | 'damaged';
}
interface Repair {
  readonly block: Block;
  readonly wrong: readonly string[];
  readonly copies: Copies;
  readonly data: Uint8Array;
}

const damageOf = ({ offset, length, verdict }: Block): Damage[] =>
  verdict === undefined ? [] : [{ offset, length, blocks: 1, ...verdict }];

export class Inspection {
  private readonly blocks: Block[] = [];
  private failedLooks = 0;

  constructor(
    private readonly inspector: Inspector,
    piece: Range,
  ) {
    for (let offset = piece.offset; offset < endOf(piece); offset += BLOCK)
      this.blocks.push({
        offset,
        length: Math.min(BLOCK, endOf(piece) - offset),
        outcome: 'open',
        failures: 0,
      });
  }

  /** Also what the application has overwritten since it was found. */
  get repaired(): Damage[] {
    return this.having('equal', 'rewritten').flatMap(damageOf);
  }
  get damaged(): Damage[] {
    // A choice that was not carried out has shown no disk to be wrong.
    return this.having('damaged', 'open')
      .flatMap(damageOf)
      .map((one) => (one.kept === undefined ? one : { ...one, wrong: [] }));
  }
  get suspects(): Suspect[] {
    return this.having('damaged', 'open').flatMap(({ suspects = [] }) => suspects);
  }
  get busy(): Range[] {
    return covering(this.having('open').filter(({ verdict }) => verdict === undefined));
  }
  private having(...outcomes: readonly Block['outcome'][]): Block[] {
    return this.blocks.filter(({ outcome }) => outcomes.includes(outcome));
  }

  *run(): Steps {
    yield* this.inspect();
    this.shutOutDamage();
  }
  /** What the majority has shown to be wrong, and is not repaired, must not be read or copied from now on. Without one, all versions stay. */
  private shutOutDamage(): void {
    const { volume, order } = this.inspector;
    for (const { wrong, unreadable, offset, length } of joined(this.damaged).flatMap(unpacked))
      if (wrong.length === 0) volume.noteDisputed({ offset, length });
      else
        volume.noteDamaged(
          { offset, length },
          wrong.filter((host) => host !== order.keep && !unreadable?.includes(host)),
        );
  }
  private *inspect(): Steps {
    const { volume, scheduler } = this.inspector;
    for (let looks = 0, pause = 0; looks < LOOKS; looks++) {
      const [span] = covering(this.having('open', 'rewritten'), 1);
      if (span === undefined) return;
      if (pause > 0) yield* sleep(scheduler, pause);
      const hosts = yield* this.inspector.awaitJudgement();
      if (endOf(span) > volume.exported.size) return;
      const watch = volume.watch(span);
      try {
        // A block that is written at a steady rate must not be met at the same point each time.
        pause = (yield* this.look(watch, span, hosts)) ? 0 : looks === 0 ? 1 : PAUSE + looks;
      } finally {
        watch.close();
      }
    }
  }
  /** True if it has done something that is to be looked at at once. */
  private *look(watch: CopyWatch, span: Range, hosts: readonly string[]): Steps<boolean> {
    const { volume, scheduler, rewriter } = this.inspector;
    const read = yield* this.failedLooks < WHOLE_LOOKS ? this.readWhole(span, hosts) : this.readSingly();
    if (read.size === 0) return false;
    if (volume.otherPrimaries.some(({ mayReorder }) => mayReorder))
      yield* sleep(scheduler, KERNEL_SENDS_WITHIN);
    const repairs = this.judge(watch, span, hosts, read);
    // A promotion ends the quiet: the blocks are read again.
    if (repairs.some(({ wrong }) => !rewriter.reaches(wrong)) && (yield* rewriter.reachPeers())) return true;
    for (const { block, wrong } of repairs) if (!rewriter.reaches(wrong)) block.outcome = 'damaged';
    const possible = repairs.filter(({ block }) => block.outcome === 'open');
    if (possible.length > 0) yield* this.repair(watch, possible);
    return possible.length > 0;
  }
  /** Empty if a disk could not read all of it. */
  private *readWhole(span: Range, hosts: readonly string[]): Steps<ReadonlyMap<Block, Copies>> {
    const whole = yield* wait<Copies>((done) => this.inspector.volume.readWhole(span, done));
    this.inspector.noteReads(span, whole);
    const isRead = hosts.every((host) => whole.get(host) !== undefined);
    if (!isRead) this.failedLooks++;
    const partOf = ({ offset, length }: Block): Copies =>
      new Map(
        [...whole].map(([host, data]) => [host, data?.subarray(offset - span.offset).subarray(0, length)]),
      );
    return new Map((isRead ? this.having('open', 'rewritten') : []).map((block) => [block, partOf(block)]));
  }
  private *readSingly(): Steps<ReadonlyMap<Block, Copies>> {
    const reads = this.having('open', 'rewritten').map(
      (block) =>
        [block, new Pending<Copies>((done) => this.inspector.volume.readWhole(block, done))] as const,
    );
    const read = new Map<Block, Copies>();
    for (const [block, pending] of reads) {
      const copies = yield* pending.value();
      this.inspector.noteReads({ offset: block.offset, length: block.length }, copies);
      read.set(block, copies);
    }
    return read;
  }
  private judge(
    watch: CopyWatch,
    span: Range,
    hosts: readonly string[],
    read: ReadonlyMap<Block, Copies>,
  ): Repair[] {
    const { volume, order, suspects } = this.inspector;
    const [isQuiet, disks] = [watch.quietness(), volume.diskful.length];
    const known = order.known?.filter(overlaps(span));
    return [...read].flatMap(([block, copies]) => {
      if (hosts.some((host) => !copies.has(host))) return [];
      const wasWrong = known?.find(overlaps(block))?.hosts;
      const verdict =
        verdictOn(copies, disks, wasWrong, order.keep, volume.copiedAt(block.offset)) ??
        this.copiedDamage(block, copies, wasWrong);
      if (verdict === undefined) block.outcome = 'equal';
      block.failures = verdict?.unreadable !== undefined && isQuiet(block) ? block.failures + 1 : 0;
      if (verdict === undefined || !isQuiet(block) || (verdict.unreadable && block.failures < FAILED_LOOKS))
        return [];
      block.verdict = verdict;
      block.suspects = suspects.after(block.offset, copies, verdict);
      // A disk that has not kept what it was given gets it no second time.
      const repair = block.outcome === 'open' ? this.repairOf(block, verdict, copies) : undefined;
      if (repair === undefined) block.outcome = 'damaged';
      return repair ?? [];
    });
  }
  /** Of equal copies. If `keep` names a host that had these data, they are right. */
  private copiedDamage(block: Block, copies: Copies, wasWrong: Verdict['wasWrong']): Verdict | undefined {
    const { suspects, order, volume } = this.inspector;
    const copiedFrom = block.outcome === 'open' ? suspects.find(block.offset, copies)?.hosts : undefined;
    const isChosen = copies.size === volume.diskful.length && copiedFrom?.some((host) => host === order.keep);
    if (copiedFrom === undefined || isChosen === true) return undefined;
    return { groups: [[...copies.keys()].sort()], wrong: [], wasWrong, copiedFrom };
  }
  private repairOf(
    block: Block,
    { groups, wrong, unreadable = [] }: Verdict,
    copies: Copies,
  ): Repair | undefined {
    const { order, volume } = this.inspector;
    const right = groups.flat().filter((host) => wrong.length > 0 && !wrong.includes(host));
    // Also a disk that is missing now would get the write, with its next resync.
    if (!order.repair || (order.keep !== undefined && !right.includes(order.keep))) return undefined;
    const data = copies.get(right[0] ?? '');
    if (data !== undefined) return { block, wrong, copies, data };
    const without = unreadable.length + volume.lacking(block).length;
    const isZeroed = order.zeroLost === true && groups.length === 0 && without === volume.diskful.length;
    return isZeroed ? { block, wrong: unreadable, copies, data: new Uint8Array(block.length) } : undefined;
  }
  private *repair(watch: CopyWatch, repairs: readonly Repair[]): Steps {
    const { rewriter } = this.inspector;
    const old = repairs.flatMap(({ block: { offset }, wrong, copies }) =>
      [...copies].flatMap(([host, data]) =>
        data && wrong.includes(host) ? { host, offset, base64: Buffer.from(data).toString('base64') } : [],
      ),
    );
    if (old.length > 0) yield* this.inspector.save(old);
    const writes = repairs.map(({ block, wrong, data }) => ({
      block,
      error: new Pending<ErrnoCode>((done) => rewriter.write(watch, block, data, wrong, done)),
    }));
    for (const { block, error } of writes) if ((yield* error.value()) === 0) block.outcome = 'rewritten';
  }
}
