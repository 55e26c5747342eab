/** Commands that make labs and hosts, work on them, and end them. */
import { type Command, Option } from 'commander';
import { destroyLab, loadLab } from '../lab';
import { hostAddresses } from '../lab-host';
import { runThere } from '../lab-shell';
import { addHost, removeHost } from '../members';
import { MOST_HOSTS, newLab, type Wishes } from '../new-lab';
import { chosenDirectory, type LabChoice, labOption } from '../places';
import { runInLab, type RunWishes } from '../run-in-lab';
import { say } from '../../program/write-line';
import { parseSize } from '../size-text';
import { chosenLab, collect, hostOf, valueOf, withChoice } from './choice';

const SMALLEST_DISK = 4 * 1024 * 1024;

/** Their ports follow each other. */
const MOST_RESOURCES = 5000;

const count = (least: number, most = MOST_HOSTS): ((text: string) => number) =>
  valueOf((text) => {
    const value = Number(text);
    return /^\d+$/.test(text) && value >= least && value <= most ? value : undefined;
  }, `from ${least} to ${most}.`);
const diskSize = valueOf((text) => {
  const value = parseSize(text);
  return value === undefined || value < SMALLEST_DISK ? undefined : value - (value % 4096);
}, 'a size such as 64M, at least 4M.');

const withWishes = (command: Command): Command =>
  command
    .option('--hosts <number>', 'number of hosts with disks', count(1), 2)
    .option('--clients <number>', 'number of additional diskless hosts', count(0), 0)
    .option(
      '--resources <number>',
      'number of resources, named r0, r1 and so on; 0 for empty hosts',
      count(0, MOST_RESOURCES),
      1,
    )
    .option('--volumes <number>', 'number of volumes per resource', count(1), 1)
    .addOption(
      new Option('--size <size>', 'size of each disk').argParser(diskSize).default(64 * 1024 * 1024, '64M'),
    )
    .addOption(
      new Option('--option <name=value>', 'an option of drbd.conf, such as quorum=majority; may be repeated')
        .argParser(collect)
        .default([], 'none'),
    )
    .option('--slow-sync <rate>', 'limit resyncs to this many bytes a second, such as 1M')
    .option('--proxy', 'put a pair of drbd-proxy on each link, with a buffer of 100 MiB and zstd')
    .option('--block-devices', 'give each host its own directory of block devices (needs root)')
    .option(
      '--config <file>',
      'your own drbd.conf; the lab replaces its disks, its addresses, and handlers that would halt this machine',
    );

async function up(name: string | undefined, options: LabChoice & Wishes): Promise<void> {
  const directory = chosenDirectory({ lab: name, ...options }, process.env);
  const { hosts, configFile } = await newLab(directory, options);
  // With a configuration of the user's each host has one of its own: they name its disks.
  const files = hosts.map((host) => host.configFile).filter((file) => file !== undefined);
  say(
    1,
    `Hosts: ${hosts.map((host) => host.name).join(' ')}. Configuration: ${files.length > 0 ? files.join(' ') : configFile}`,
  );
  if (options.resources === 0) say(1, `Addresses: ${hostAddresses(hosts)}`);
  say(1, `Try: udrbd lab exec${labOption(directory, process.env)} ${hosts[0]?.name} -- drbdadm status`);
}

const withoutDashes = (words: readonly string[]): readonly string[] =>
  words[0] === '--' ? words.slice(1) : words;

export function addCommandsForHosts(lab: Command): void {
  withChoice(
    withWishes(lab.command('up [name]')).description(
      'create hosts with empty disks, connect them and leave them running',
    ),
  ).action(up);
  withChoice(
    lab.command('down [name]').description('stop the daemons and remove the lab, if it exists'),
  ).action(async (name: string | undefined, options: LabChoice) => {
    const there = loadLab(chosenDirectory({ lab: name, ...options }, process.env));
    if (there !== undefined) await destroyLab(there);
  });
  withChoice(
    lab
      .command('exec <host> [command...]')
      .description('run a command on a host, or a shell: udrbd lab exec alpha -- drbdadm status'),
  )
    .passThroughOptions()
    .action(async (name: string, words: readonly string[], options: LabChoice) => {
      const there = chosenLab(options);
      process.exitCode = await runThere(there, hostOf(there, name), withoutDashes(words));
    });
  withWishes(lab.command('run <command...>'))
    .description(
      'create a lab, run a command, always remove the lab, and exit with the status of the command',
    )
    .option('--artifacts <directory>', 'save logs, status, events and configuration in this directory')
    .passThroughOptions()
    .action(async (words: readonly string[], options: RunWishes) => {
      process.exitCode = await runInLab(withoutDashes(words), options);
    });
  withChoice(
    lab
      .command('add <host>')
      .description('add a host and sync its disks')
      .option('--client', 'make the host diskless'),
  ).action((name: string, options: LabChoice & { readonly client?: boolean }) =>
    addHost(chosenLab(options), name, options.client === true),
  );
  withChoice(lab.command('remove <host>').description('remove a host permanently')).action(
    (name: string, options: LabChoice) => {
      const there = chosenLab(options);
      return removeHost(there, hostOf(there, name));
    },
  );
}
