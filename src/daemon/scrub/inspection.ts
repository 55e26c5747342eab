/** A piece that was not equal at first sight: block by block, until each is equal, or known to be damaged, or too busy to tell. */
import { BLOCK, covering, type Damage, endOf, type Range } from '../../control/scrub/findings';
import { type OldData, type ScrubOrder } from '../../control/scrub/scrub-line';
import { type ErrnoCode, type Scheduler } from '../../engine/ports';
import { type Copies, type CopyWatch, type VolumeCopies } from '../../engine/volume-copies';
import { type Rewriter } from './rewriter';
import { Pending, sleep, type Steps, wait } from './steps';
import { type Verdict, verdictOn } from './verdict';

/** Looks at a block, and milliseconds between two: longer than a Secondary waits for a peer ack. */
const [LOOKS, PAUSE] = [30, 150];
/** Milliseconds. A kernel module's reply may overtake the writes in its transfer log. */
const KERNEL_SENDS_WITHIN = 200;

export interface Inspector {
  readonly volume: VolumeCopies;
  readonly scheduler: Scheduler;
  readonly order: Pick<ScrubOrder, 'repair' | 'keep' | 'known'>;
  readonly rewriter: Rewriter;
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
  outcome: 'open' | 'rewritten' | 'equal' | 'damaged';
}
interface Repair {
  readonly block: Block;
  readonly wrong: readonly string[];
  readonly copies: ReadonlyMap<string, Uint8Array>;
}

const damageOf = ({ offset, length, verdict }: Block): Damage[] =>
  verdict === undefined ? [] : [{ offset, length, blocks: 1, ...verdict }];

const overlaps =
  (one: Range) =>
  (two: Range): boolean =>
    one.offset < endOf(two) && two.offset < endOf(one);

export class Inspection {
  private readonly blocks: Block[] = [];

  constructor(
    private readonly inspector: Inspector,
    piece: Range,
  ) {
    for (let offset = piece.offset; offset < endOf(piece); offset += BLOCK)
      this.blocks.push({ offset, length: Math.min(BLOCK, endOf(piece) - offset), outcome: 'open' });
  }

  /** Also what the application has overwritten since it was found. */
  get repaired(): Damage[] {
    return this.having('equal', 'rewritten').flatMap(damageOf);
  }
  get damaged(): Damage[] {
    return this.having('damaged', 'open').flatMap(damageOf);
  }
  get busy(): Range[] {
    return covering(this.having('open').filter(({ verdict }) => verdict === undefined));
  }
  private having(...outcomes: readonly Block['outcome'][]): Block[] {
    return this.blocks.filter(({ outcome }) => outcomes.includes(outcome));
  }

  *run(): Steps {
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
    const copies = yield* wait<Copies>((done) => volume.readWhole(span, done));
    this.inspector.noteReads(span, copies);
    if (hosts.some((host) => copies.get(host) === undefined)) return false;
    if (volume.otherPrimaries.some(({ mayReorder }) => mayReorder))
      yield* sleep(scheduler, KERNEL_SENDS_WITHIN);
    const repairs = this.judge(watch, span, copies);
    // A promotion ends the quiet: the blocks are read again.
    if (repairs.some(({ wrong }) => !rewriter.reaches(wrong)) && (yield* rewriter.reachPeers())) return true;
    for (const { block, wrong } of repairs) if (!rewriter.reaches(wrong)) block.outcome = 'damaged';
    const possible = repairs.filter(({ block }) => block.outcome === 'open');
    if (possible.length > 0) yield* this.repair(watch, possible);
    return possible.length > 0;
  }
  private judge(watch: CopyWatch, span: Range, whole: Copies): Repair[] {
    const { volume, order } = this.inspector;
    const [isQuiet, disks] = [watch.quietness(), volume.diskful.length];
    const known = order.known?.filter(overlaps(span));
    return this.having('open', 'rewritten').flatMap((block) => {
      const at = block.offset - span.offset;
      const copies = new Map<string, Uint8Array>();
      for (const [host, data] of whole) if (data) copies.set(host, data.subarray(at, at + block.length));
      const verdict = verdictOn(copies, disks, known?.find(overlaps(block))?.hosts, order.keep);
      if (verdict === undefined) block.outcome = 'equal';
      if (verdict === undefined || !isQuiet(block)) return [];
      block.verdict = verdict;
      // A disk that has not kept what it was given gets it no second time.
      if (order.repair && verdict.wrong.length > 0 && block.outcome === 'open')
        return [{ block, wrong: verdict.wrong, copies }];
      block.outcome = 'damaged';
      return [];
    });
  }
  private *repair(watch: CopyWatch, repairs: readonly Repair[]): Steps {
    const { rewriter } = this.inspector;
    yield* this.inspector.save(
      repairs.flatMap(({ block: { offset }, wrong, copies }) =>
        [...copies]
          .filter(([host]) => wrong.includes(host))
          .map(([host, data]) => ({ host, offset, base64: Buffer.from(data).toString('base64') })),
      ),
    );
    const writes = repairs.flatMap(({ block, wrong, copies }) => {
      const [, data] = [...copies].find(([host]) => !wrong.includes(host)) ?? [];
      if (data === undefined) return [];
      return {
        block,
        error: new Pending<ErrnoCode>((done) => rewriter.write(watch, block, data, wrong, done)),
      };
    });
    for (const { block, error } of writes) if ((yield* error.value()) === 0) block.outcome = 'rewritten';
  }
}
