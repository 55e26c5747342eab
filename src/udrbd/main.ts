/** The program udrbd: what the real tools do not have. */
import fs from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { runNow } from '../program/run-to-end';
import { labCommand } from '../lab/commands/lab-command';
import { runDemo } from '../lab/demo/demo';
import { LabError } from '../lab/lab';
import { isEnding } from '../lab/run-on-host';
import { say } from '../program/write-line';
import { rehearseCommand } from '../rehearse/command';
import { dashboardCommand } from '../dashboard/dashboard-command';
import { placementCommands, placementHelpers } from '../placement/commands';
import { notifyCommand } from '../status/notify/notify-command';
import { statusCommand } from '../status/status-command';
import { ClusterError } from '../status/survey';
import { applyCommand } from '../setup/apply/apply-command';
import { nodeCommand } from '../setup/apply/node-command';
import { backupCommand } from '../backup/backup-command';
import { restoreCommand } from '../backup/restore/restore-command';
import { scratchCommand } from '../backup/scratch-process';
import { clearTextCommand } from './clear-text-command';
import { completeCommand } from './completion';
import { initCommand } from '../setup/init/init-command';
import { joinCommand } from '../setup/join/join-command';
import { removeCommand } from '../setup/remove/remove-command';
import { scrubCommand } from '../scrub/scrub-command';
import { recoverCommand } from './recover-command';
import { unitsCommand } from './units-command';
import { SetupError } from '../command/setup-error';
import { ControlError } from '../program/control-error';
import { writeReport } from '../drbdadm/report/write-report';
import { programDirectory } from '../lab/lab-host';
import { shadowWarning } from './shadowed-tools';

declare const __UDRBD_VERSION__: string | undefined;

function report(given: string | undefined): void {
  try {
    const { file, problems } = writeReport(given, programDirectory(), process.env);
    for (const problem of problems) say(2, `Not collected: ${problem}`);
    say(1, file);
  } catch (error) {
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    throw new LabError(`The report cannot be written: ${error.message}`);
  }
}

/** Folders and files that these commands make, also through other programs, do not depend on the caller's umask. */
const withUsualModes = (command: Command): Command =>
  command.hook('preAction', () => void process.umask(0o022));

function withOurOutput(command: Command): Command {
  command.commands.forEach(withOurOutput);
  return command.configureOutput({ writeOut: (text) => say(1, text.replace(/\n$/, '')) });
}

function describe(): Command {
  const program = new Command('udrbd')
    .description(
      'DRBD in user space: set up a cluster, or hosts for trying and testing. (The tools are drbdadm, drbdsetup and drbdmeta.)',
    )
    .version(typeof __UDRBD_VERSION__ === 'string' ? __UDRBD_VERSION__ : 'unknown')
    .enablePositionalOptions();
  for (const command of [initCommand(), applyCommand(), joinCommand(), removeCommand(), unitsCommand()])
    program.addCommand(withUsualModes(command));
  for (const command of [statusCommand(), dashboardCommand(), ...placementCommands(), notifyCommand()])
    program.addCommand(command);
  for (const command of placementHelpers()) program.addCommand(command, { hidden: true });
  program.addCommand(backupCommand()).addCommand(restoreCommand());
  program.addCommand(withUsualModes(recoverCommand())).addCommand(scrubCommand());
  program.addCommand(clearTextCommand());
  program
    .addCommand(withUsualModes(nodeCommand()), { hidden: true })
    .addCommand(scratchCommand(), { hidden: true });
  program
    .command('demo')
    .description('show two hosts on this machine that replicate, fail over and resync')
    .option('--tutorial', 'use the configuration and the commands of old tutorials for DRBD 8.3')
    .action(async (options: { readonly tutorial?: boolean }) => {
      process.exitCode = await runDemo(1, process.stdout.isTTY === true, options.tutorial === true);
    });
  program
    .command('top')
    .description('a live overview of all resources, problems first (drbdadm top)')
    .helpOption(false)
    .allowUnknownOption()
    .passThroughOptions()
    .argument('[arguments...]')
    .action((words: readonly string[]) => {
      const drbdadm = path.join(path.dirname(fs.realpathSync(process.argv[1] ?? '')), 'drbdadm');
      const { exitCode, signal, error } = runNow([drbdadm, 'top', ...words], { stdio: 'inherit' });
      process.exitCode = signal === undefined && error === undefined ? exitCode : 1;
    });
  program
    .command('report')
    .description(
      "write the state, configuration and logs of this host into one archive, for 'drbdadm why --from'",
    )
    .argument('[file]', 'default: udrbd-report-HOST-TIME.tar.gz')
    .action(report);
  program.addCommand(labCommand());
  program.addCommand(rehearseCommand());
  return withOurOutput(program.addCommand(completeCommand(program), { hidden: true }));
}

/** Only a fault of udrbd itself is worth a stack. */
function textOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return String(error);
  const isExpected = [ClusterError, ControlError, LabError, SetupError].some((kind) => error instanceof kind);
  return isExpected || 'syscall' in error ? error.message : error.stack;
}

const shadowed = shadowWarning(programDirectory(), process.env.PATH);
if (shadowed !== undefined) say(2, shadowed);

describe()
  .parseAsync()
  .catch((error: unknown) => {
    say(2, `udrbd: ${textOf(error)}`);
    process.exitCode = 1;
  })
  // Connections to daemons that are still open are no reason to stay.
  .finally(() => {
    if (!isEnding()) process.exit();
  });
