/** A program that the block device refused: all that it was told itself is "I/O error" or "not permitted". */
import { Role } from '../contract/states';
import { type Case, type Finding, Weight } from './finding';
import { anyOf, happened, isLater, isRecent, lastLine, PEER_DEMOTED, PROMOTED } from './history';

export function refusedOpenFindings({ events, resource, at }: Case): readonly Finding[] {
  const line = lastLine(events, happened('open-refused'));
  // Whoever has changed a role since may have ended the cause.
  const roleChange = lastLine(events, anyOf(PROMOTED, PEER_DEMOTED));
  if (resource.info.role === Role.Primary || !isLater(events, line, roleChange)) return [];
  if (line?.event?.kind !== 'open-refused' || !isRecent(line, at)) return [];
  const { program, isWrite, reason } = line.event;
  return [
    {
      id: 'open-refused',
      weight: Weight.Note,
      title: 'refused a program',
      since: line.at,
      meaning: `${program} was not allowed to ${isWrite ? 'write' : 'read'} the block device: ${reason}. Only a Primary can be written to or mounted.`,
      steps: [],
    },
  ];
}
