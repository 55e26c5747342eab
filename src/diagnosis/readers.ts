/** Programs that read the device on a Secondary, and have kept a Primary out. */
import { StateCode } from '../contract/codes';
import { Role } from '../contract/states';
import { drbdadm } from './commands';
import { hasReaders, openerNames, stopReaders } from './demote';
import { type Case, type Finding, type Step, Weight } from './finding';
import { lastLine, type Wanted } from './history';

const DECLINED: Wanted = (event) => event.kind === 'change-refused' && event.code === StateCode.PrimaryReader;

export const keepsPrimaryOut = (subject: Case): boolean =>
  subject.resource.info.role !== Role.Primary && hasReaders(subject);

export const stopReadersStep = (subject: Case): Step => ({
  first: stopReaders(subject),
  command: drbdadm('status', subject.resource.name),
  effect: 'should no longer show open:yes',
});

export function readerFindings(subject: Case): readonly Finding[] {
  const declined = lastLine(subject.events, DECLINED);
  if (declined === undefined || !keepsPrimaryOut(subject)) return [];
  if (!subject.openers?.some(({ since }) => since <= declined.at)) return [];
  return [
    {
      id: 'reader-blocks',
      weight: Weight.Degraded,
      title: 'a reader blocks promotions',
      since: declined.at,
      meaning: `${openerNames(subject)} has the device open for reading on ${subject.host}, which has therefore declined another host as Primary.`,
      data: 'No other host can take over until the device is closed here.',
      steps: [stopReadersStep(subject)],
    },
  ];
}
