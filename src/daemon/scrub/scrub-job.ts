/** A scrub on the socket for long jobs (channel/scrub-line.ts). */
import { type ScrubNews } from '../../channel/scrub-line';
import { type JobContext, type JobKind } from '../jobs/job-server';
import { Scrub } from './scrub';
import { type ScrubNotes } from './scrub-notes';

export const scrubJobs =
  ({ host, log }: JobContext, notes: ScrubNotes): JobKind =>
  (order, line) => {
    if (order.type === 'share') {
      void notes.exchange(order.resource, order.volume).then(() => line.send({ type: 'done' }));
      return { take: () => false, end: () => undefined };
    }
    if (order.type !== 'scrub') return undefined;
    const scrub = new Scrub(host, order, (news: ScrubNews) => {
      line.send(news);
      if (news.type === 'stretch')
        for (const { offset, length, wrong, unreadable } of news.repaired)
          log.write(
            'warning',
            `drbd ${order.resource}/${order.volume}: scrub has repaired ${length} bytes at ${offset} on ${(wrong.length > 0 ? wrong : (unreadable ?? [])).join(', ')}`,
          );
    });
    return {
      // A scrub may have the device open, and may have promoted it.
      yieldsToReload: true,
      take: ({ type }) => {
        if (type === 'saved') scrub.saved();
        return type === 'saved';
      },
      end: () => scrub.cancel(),
    };
  };
