/** The program udrbd: what the real tools do not have. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { labCommand } from '../lab/commands/lab-command';
import { runDemo } from '../lab/demo/demo';
import { LabError } from '../lab/lab';
import { isEnding } from '../lab/run-on-host';
import { say } from '../lab/say';
import { rehearseCommand } from '../rehearse/command';
import { initCommand } from './init/init-command';
import { joinCommand } from './join/join-command';
import { SetupError } from './setup-error';

declare const __UDRBD_VERSION__: string | undefined;

function describe(): Command {
  const program = new Command('udrbd')
    .description(
      'DRBD in user space: set up a cluster, or hosts for trying and testing. (The tools are drbdadm, drbdsetup and drbdmeta.)',
    )
    .version(typeof __UDRBD_VERSION__ === 'string' ? __UDRBD_VERSION__ : 'unknown')
    .enablePositionalOptions();
  program.addCommand(initCommand());
  program.addCommand(joinCommand());
  program
    .command('demo')
    .description('two hosts replicate, fail over and agree to the byte, before your eyes')
    .option('--tutorial', 'with the configuration and the commands of old tutorials for DRBD 8.3')
    .action(async (options: { readonly tutorial?: boolean }) => {
      process.exitCode = await runDemo(1, process.stdout.isTTY === true, options.tutorial === true);
    });
  program
    .command('top')
    .description('all resources, problems first: drbdadm top')
    .helpOption(false)
    .allowUnknownOption()
    .passThroughOptions()
    .argument('[arguments...]')
    .action((words: readonly string[]) => {
      const drbdadm = path.join(path.dirname(fs.realpathSync(process.argv[1] ?? '')), 'drbdadm');
      const { status } = spawnSync(drbdadm, ['top', ...words], { stdio: 'inherit' });
      process.exitCode = status ?? 1;
    });
  program.addCommand(labCommand());
  program.addCommand(rehearseCommand());
  return program;
}

describe()
  .parseAsync()
  .catch((error: unknown) => {
    say(
      2,
      error instanceof LabError || error instanceof SetupError
        ? `udrbd: ${error.message}`
        : `udrbd: ${error instanceof Error ? error.stack : String(error)}`,
    );
    process.exitCode = 1;
  })
  // Connections to daemons that are still open are no reason to stay.
  .finally(() => {
    if (!isEnding()) process.exit();
  });
