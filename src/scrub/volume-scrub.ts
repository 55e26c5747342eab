/** The scrub of one volume as the command follows it: into the records, the progress bar and the report. */
import { volumeName } from '../diagnosis/finding';
import { sizeText } from '../diagnosis/quantities';
import {
  advanced,
  BLOCK,
  finished,
  joined,
  knownDamage,
  type Stretch,
  union,
  withStretch,
} from '../host-files/scrub/findings';
import { type OldData, type ScrubOrder } from '../channel/scrub-line';
import { say } from '../program/write-line';
import { Progress } from '../command/progress';
import { type Subject } from '../command/subject';
import { carryOut, type Listener } from './ask-daemon';
import { type Ledger } from './ledger';
import { type Task } from './plan';
import { type VolumeReport } from './report';
import { type SavedBlocks } from './saved-blocks';

export class VolumeScrub implements Listener {
  readonly report: VolumeReport;
  private readonly progress: Progress;
  /** Bytes that an earlier command has compared. */
  private readonly before: number;
  private waitsFor = '';

  /** From now on the pass counts as begun. */
  constructor(
    private readonly subject: Subject,
    private readonly task: Task,
    private readonly ledger: Ledger,
    private readonly saved: SavedBlocks,
  ) {
    const { volume, size, ranges, pass } = task;
    const total = ranges.reduce((sum, { length }) => sum + length, 0);
    this.before = pass === undefined ? 0 : size - total;
    this.progress = new Progress(volumeName(subject, task), this.before + total, this.before);
    const lists = { compared: [], missing: pass?.missing ?? [], repaired: [], readErrors: [], commands: [] };
    this.report = {
      volume,
      size,
      bytesCompared: 0,
      ...lists,
      damaged: ledger.of(volume).damaged,
      busyBlocks: 0,
    };
    if (pass !== undefined) ledger.put({ ...ledger.of(volume), unfinished: pass });
  }

  async run(wishes: Pick<ScrubOrder, 'repair' | 'keep' | 'zeroLost' | 'rate'>): Promise<void> {
    const { subject, task, ledger } = this;
    const { volume, ranges, pass } = task;
    if (ranges.length === 0 && pass === undefined) return;
    if (this.before > 0)
      say(
        2,
        `${volumeName(subject, task)}: going on at ${sizeText(this.before / 512)}; --restart begins anew.`,
      );
    const [known, { suspects }] = [knownDamage(ledger.of(volume)), ledger.of(volume)];
    const order = {
      ...wishes,
      resource: subject.resource.name,
      volume,
      ranges,
      known,
      suspects,
      awaited: [],
    };
    await carryOut(subject.directory, order, this).finally(() => this.progress.end());
    const record = ledger.of(volume);
    if (pass !== undefined) ledger.put(finished(record, record.unfinished ?? pass, Date.now()));
  }

  onStretch(stretch: Stretch): void {
    const { report, ledger } = this;
    const record = withStretch(ledger.of(report.volume), stretch);
    const pass = this.task.pass && record.unfinished;
    ledger.put(pass === undefined ? record : { ...record, unfinished: advanced(pass, stretch) });
    report.bytesCompared += stretch.length;
    report.compared = union(report.compared, stretch.compared);
    report.missing = union(report.missing, stretch.missing);
    report.repaired = joined([...report.repaired, ...stretch.repaired]);
    report.readErrors = [...report.readErrors, ...stretch.readErrors];
    report.damaged = record.damaged;
    for (const { length } of stretch.busy) report.busyBlocks += Math.ceil(length / BLOCK);
    this.waitsFor = '';
    this.progress.reach(this.before + report.bytesCompared);
  }
  onWaiting(reason: string): void {
    if (reason === this.waitsFor) return;
    this.waitsFor = reason;
    this.progress.end();
    say(2, `${volumeName(this.subject, this.task)}: waiting for ${reason}.`);
  }
  save(old: readonly OldData[]): void {
    this.saved.add(this.task.volume, old);
  }
}
