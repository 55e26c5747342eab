/** A program that the block device refused: all that it was told itself is "I/O error" or "not permitted". */
import { Role } from '../contract/states';
import { type Case, type Finding, Weight } from './finding';
import { isLater, isRecent, lastLine } from './history';

const REFUSED = /^Refused to let (.+ \(pid \d+\)) (read|write): (.+)$/;

export function refusedOpenFindings({ events, resource, at }: Case): readonly Finding[] {
  const line = lastLine(events, REFUSED);
  const [, program, verb, reason] = REFUSED.exec(line?.text ?? '') ?? [];
  // Whoever has changed a role since may have ended the cause.
  const roleChange = lastLine(events, /(role|peer)\( \w+ -> Primary \)|peer\( Primary -> /);
  if (resource.info.role === Role.Primary || !isLater(events, line, roleChange)) return [];
  if (line === undefined || !isRecent(line, at)) return [];
  return [
    {
      id: 'open-refused',
      weight: Weight.Note,
      title: 'refused a program',
      since: line.at,
      meaning: `${program} was not allowed to ${verb} the block device: ${reason}. Only a Primary can be written to or mounted.`,
      steps: [],
    },
  ];
}
