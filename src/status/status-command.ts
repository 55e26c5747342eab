/** `udrbd status`: the whole cluster, compared with what is configured. */
import { Command, Option } from 'commander';
import { widthFor } from '../drbdadm/why/why-text';
import { type LabChoice } from '../lab/places';
import { say } from '../program/write-line';
import { makeReport } from './make-report';
import { statusMetrics, statusText } from './status-text';
import { labOf, survey } from './survey';

interface StatusOptions extends LabChoice {
  readonly json?: boolean;
  readonly metrics?: boolean;
  readonly check?: boolean;
}

export const withLabOptions = (command: Command): Command =>
  command
    .option(
      '--lab <name>',
      'a lab in place of this machine (default: $UDRBD_LAB, else the unnamed lab if this machine has no resource)',
    )
    .option('--dir <directory>', 'the lab in this folder');

async function status(names: readonly string[], options: StatusOptions): Promise<void> {
  const report = makeReport(await survey(labOf(options), names), Date.now());
  const text = options.json
    ? JSON.stringify(report, null, 2)
    : options.metrics
      ? statusMetrics(report)
      : statusText(report, widthFor(process.stdout.columns));
  say(1, text.trimEnd());
  if (options.check === true && report.status !== 'ok') process.exitCode = 1;
}

export const statusCommand = (): Command =>
  withLabOptions(
    new Command('status')
      .description('show the whole cluster: problems first, then each node and resource')
      .argument('[resource...]', 'default: all')
      .option('--check', 'exit with 1 if there is a problem')
      .option('--json', 'print JSON')
      .addOption(new Option('--metrics', 'print the problems in the format of Prometheus').conflicts('json')),
  ).action(status);
