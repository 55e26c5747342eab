/**
 * A disk that was filled from one of several good disks is compared with all of them afterwards, at the pace of a scrub. Until then it is no
 * vote of its own (engine/uuid/copy-record.ts).
 */
import { BLOCK } from '../../control/scrub/findings';
import { type ScrubNews } from '../../control/scrub/scrub-line';
import { type Host } from '../../engine/host';
import { type Log } from '../../engine/ports';
import { type JobContext } from '../jobs/job-server';
import { whyNotHere } from './disks';
import { Scrub } from './scrub';

export class CopyComparisons {
  /** By volume: the comparison that runs, or that has ended at a difference. */
  private readonly begun = new Map<string, { scrub: Scrub; endedAt?: number | undefined }>();

  constructor(
    private readonly host: Host,
    private readonly log: Log,
  ) {}

  /** Called within an input, after a disk or a peer of this volume has changed its state. */
  review(resource: string, volume: number): void {
    const name = `${resource}/${volume}`;
    const copies = this.host.copies(resource, volume);
    const from = copies?.uncomparedFrom;
    const last = this.begun.get(name);
    if (last !== undefined && (last.endedAt === undefined || last.endedAt === from)) return;
    this.begun.delete(name);
    if (copies === undefined || from === undefined || copies.running !== undefined) return;
    if (copies.upToDate.length < copies.diskful.length || whyNotHere(copies, false) !== undefined) return;
    const offset = from - (from % BLOCK);
    const order = {
      resource,
      volume,
      ranges: [{ offset, length: copies.exported.size - offset }],
      repair: false,
      awaited: [],
    };
    const take = (news: ScrubNews): void => {
      const run = this.begun.get(name);
      if (run === undefined || run.endedAt !== undefined || news.type === 'waiting' || news.type === 'save')
        return;
      if (news.type === 'stretch' && news.damaged.length === 0 && news.missing.length === 0) return;
      // A scrub cannot be cancelled from within its own report.
      this.host.ports.scheduler.soon({ run: () => run.scrub.cancel() });
      if (news.type !== 'stretch' || news.damaged.length === 0) return void this.begun.delete(name);
      run.endedAt = copies.uncomparedFrom ?? -1;
      this.log.write(
        'error',
        `drbd ${name}: the disks differ, so this one may have copied damage: run 'udrbd scrub ${resource}'`,
      );
    };
    this.begun.set(name, { scrub: new Scrub(this.host, order, take) });
  }
}

export function compareCopies({ host, queue, log }: JobContext): void {
  const comparisons = new CopyComparisons(host, log);
  host.subscribe((event) => {
    if (event.kind === 'peer-device' || event.kind === 'device')
      queue.later(() => comparisons.review(event.resource, event.volume));
  });
}
