/** The command line of `udrbd rehearse`. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { type RehearsalRequest, runRehearsal } from './run-rehearsal';

const numberUpTo = (most: number) => (text: string) => {
  if (!/^\d+$/.test(text) || Number(text) < 1 || Number(text) > most)
    throw new InvalidArgumentError(`Give 1 to ${most}.`);
  return Number(text);
};

export function rehearseCommand(): Command {
  return new Command('rehearse')
    .description(
      'simulate what a drbd.conf does when nodes, links and disks fail; needs no daemon, disk or root',
    )
    .argument('[resource]', 'RESOURCE or RESOURCE/VOLUME (default: all)')
    .option('-c, --config <file>', 'the configuration (default: the one that drbdadm reads)')
    .option('--failures <number>', 'the maximum number of faults in one sequence', numberUpTo(20), 2)
    .addOption(
      new Option('--format <format>', 'of the report').choices(['text', 'json', 'html']).default('text'),
    )
    .option(
      '--try <option>',
      "rehearse with this option changed, such as 'quorum majority'; may be repeated",
      (text, before: readonly string[] = []) => [...before, text],
    )
    .option(
      '--script <number>',
      "print this case as a script for 'udrbd lab run --config FILE'",
      numberUpTo(9999),
    )
    .option('--anyway', 'run even if it takes more than an hour')
    .addHelpText(
      'after',
      '\nExit status: 0 if no single fault loses data, splits the cluster or ends service; 1 if one does;\n2 if the configuration or the request is wrong.',
    )
    // Status 1 is a verdict here.
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
    .action(async (resource: string | undefined, request: RehearsalRequest) => {
      process.exitCode = await runRehearsal(resource, request);
    });
}
