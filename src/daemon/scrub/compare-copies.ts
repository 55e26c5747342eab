/**
 * A disk that was filled from one of several good disks is compared with all of them afterwards, at the pace of a scrub. Until then it is no
 * vote of its own (engine/uuid/copy-record.ts).
 */
import { BLOCK } from '../../host-files/scrub/findings';
import { type ScrubNews } from '../../channel/scrub-line';
import { type Host } from '../../engine/host';
import { type Log } from '../../engine/ports';
import { type VolumeCopies } from '../../engine/volume-copies';
import { type JobContext } from '../jobs/job-server';
import { whyNotHere } from './disks';
import { Scrub } from './scrub';

const canCompareAll = (copies: VolumeCopies): boolean =>
  copies.running === undefined &&
  copies.upToDate.length === copies.diskful.length &&
  whyNotHere(copies, false) === undefined;

export class CopyComparisons {
  /** By volume: its comparison runs, or has ended at a difference behind this byte. */
  private readonly begun = new Map<string, 'running' | number | undefined>();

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
    if (last === 'running' || last === from) return;
    this.begun.delete(name);
    if (copies === undefined || from === undefined || !canCompareAll(copies)) return;
    this.begun.set(name, 'running');
    const offset = from - (from % BLOCK);
    const ranges = [{ offset, length: copies.exported.size - offset }];
    let hasEnded = false;
    const end = (differs: boolean): void => {
      if (hasEnded) return;
      hasEnded = true;
      waiter.remove();
      // A scrub cannot be cancelled from within its own report.
      this.host.ports.scheduler.soon({ run: () => scrub.cancel() });
      if (!differs) return void this.begun.delete(name);
      this.begun.set(name, copies.uncomparedFrom);
      const text = `the disks differ, so this one may have copied damage: run 'udrbd scrub ${resource}'`;
      this.log.write('error', `drbd ${name}: ${text}`);
    };
    const take = (news: ScrubNews): void => {
      if (news.type === 'done' || news.type === 'failed') end(false);
      else if (news.type === 'stretch' && news.damaged.length + news.missing.length > 0)
        end(news.damaged.length > 0);
    };
    // Somebody's scrub may be faster.
    const waiter = copies.onStateChange(() => copies.uncomparedFrom === undefined && end(false));
    const scrub = new Scrub(this.host, { resource, volume, ranges, repair: false, awaited: [] }, take);
  }
}

export function compareCopies({ host, queue, log }: JobContext): void {
  const comparisons = new CopyComparisons(host, log);
  host.subscribe((event) => {
    if (event.kind === 'peer-device' || event.kind === 'device')
      queue.later(() => comparisons.review(event.resource, event.volume));
  });
}
