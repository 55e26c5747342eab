/** The kernel's log as a journal: the module's lines are those that the daemon writes. */
import { Journal } from '../../host-files/journal';
import { isRefusalLine } from '../../diagnosis/refusals';
import { eventInText } from './event-in-text';

/** `<3>[  94.658632] drbd r0 b: ...`; the level is there with `dmesg --raw`. */
const LINE = /^(?:<(\d+)>)?\[ *(\d+\.\d+)\] (drbd .*?: (.*))$/;
const WARNING = 4;

export function kernelJournal(log: string, booted: number): Journal {
  let at = booted;
  const journal = new Journal(() => at);
  for (const each of log.split(/\r?\n/)) {
    const [, priority, seconds, line, text = ''] = LINE.exec(each) ?? [];
    if (line === undefined) continue;
    at = booted + Math.round(Number(seconds) * 1000);
    const isComplaint = (priority !== undefined && Number(priority) % 8 <= WARNING) || isRefusalLine(text);
    // What a refused state change would have changed.
    if (!text.startsWith('Failed: '))
      journal.addLine(isComplaint ? 'warning' : 'info', line, eventInText(text));
  }
  return journal;
}
