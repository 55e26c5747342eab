/** `udrbd lab`: its commands. */
import { Command } from 'commander';
import { addCommandsForFailures } from './failure-commands';
import { addCommandsForHosts } from './host-commands';
import { addCommandsForStatus } from './status-commands';

export function labCommand(): Command {
  const lab = new Command('lab')
    .description('run a DRBD cluster on this machine, without root, and inject failures')
    .enablePositionalOptions();
  addCommandsForHosts(lab);
  addCommandsForStatus(lab);
  addCommandsForFailures(lab);
  return lab;
}
