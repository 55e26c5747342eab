/** The step that ends the Primary role, also while a program has the device open or hangs on it. */
import { drbdadm } from './commands';
import { type Case, listed, type Step } from './finding';

export const isOpen = ({ resource }: Case): boolean =>
  resource.devices.some(({ info }) => info.open === true);

export const openerNames = ({ openers = [] }: Case): string =>
  listed([...new Set(openers.map(({ command, pid }) => `${command} (pid ${pid})`))]) || 'a program';

export function demoteStep(subject: Case): Step {
  const { name } = subject.resource;
  if (!isOpen(subject)) return { command: drbdadm('secondary', name), effect: 'gives up the Primary role' };
  return {
    command: drbdadm('secondary', '--force', name),
    effect:
      `gives up the Primary role although ${openerNames(subject)} has the device open. Pending writes and all ` +
      'later I/O fail. Stop that program or unmount the file system; do so before this step if it still responds',
  };
}
