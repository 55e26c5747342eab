/** Programs that have the device open, and the step that ends the Primary role all the same. */
import { openerName } from '../contract/openers';
import { drbdadm } from './commands';
import { type Case, listed, type Step } from './finding';

export const isOpen = ({ resource }: Case): boolean =>
  resource.devices.some(({ info }) => info.open === true);

export const openerNames = ({ openers = [] }: Pick<Case, 'openers'>): string =>
  listed([...new Set(openers.map(openerName))]) || 'a program';

/** A Secondary with a volume that is open for reading only lets no peer be Primary, unless two Primaries are allowed. */
export function hasReaders({ resource, openers = [] }: Case): boolean {
  const written = new Set(openers.filter(({ writable }) => writable).map(({ volume }) => volume));
  return (
    openers.some(({ volume }) => !written.has(volume)) &&
    resource.connections.some(({ options }) => options['allow-two-primaries'] !== true)
  );
}

export const stopReaders = (subject: Case): string =>
  `stop ${openerNames(subject)} on ${subject.host}, or unmount: a Secondary whose device is open for reading accepts no Primary`;

export function demoteStep(subject: Case): Step {
  const { name } = subject.resource;
  if (!isOpen(subject)) return { command: drbdadm('secondary', name), effect: 'gives up the Primary role' };
  const command = drbdadm('secondary', '--force', name);
  if (hasReaders(subject))
    return { first: stopReaders(subject), command, effect: 'gives up the Primary role' };
  return {
    command,
    effect:
      `gives up the Primary role although ${openerNames(subject)} has the device open. Pending writes and all ` +
      'later I/O fail. Stop that program or unmount the file system; do so before this step if it still responds',
  };
}
