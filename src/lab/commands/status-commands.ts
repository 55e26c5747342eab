/** Commands that look, and wait. */
import fs from 'node:fs';
import { type Command, Option } from 'commander';
import { logFilePath } from '../../host-files/run-directory';
import { askDaemon } from '../in-this-process';
import { complaints, parseCondition, whyNot } from '../conditions';
import { type Lab, LabError } from '../lab';
import { disksOf, type LabHost } from '../lab-host';
import { diskText, type HostStatus, labStatus, type LabStatus, linkText } from '../lab-status';
import { type LabChoice, labName, usualLabs } from '../places';
import { durationText, parseDuration } from '../quantities';
import { say } from '../../program/write-line';
import { hostState } from '../daemons';
import { loadLab } from '../lab';
import { chosenLab, collect, hostsOf, valueOf, withChoice } from './choice';
import { causes } from '../causes';

const SHORTEST_WAIT = 10;
const LONGEST_WAIT = 200;

const stateText = ({ state, pid }: HostStatus): string => {
  if (state === 'down') return 'no daemon';
  return state === 'off' ? 'off' : `daemon ${pid}${state === 'stopped' ? ', stopped' : ''}`;
};

async function showHost(lab: Lab, host: LabHost, status: HostStatus): Promise<void> {
  const port = host.configFile === undefined ? `:${host.port}` : '';
  say(1, `${host.name} ${host.address}${port} ${stateText(status)}`);
  for (const text of status.disks.map(diskText).filter(Boolean)) say(1, `  ${text}`);
  if (status.state !== 'up') return;
  const { stdout, stderr } = await askDaemon(lab, host, 'status');
  const text = `${stdout}${stderr}`.trimEnd();
  if (text !== '') say(1, text.replaceAll(/^(?=.)/gm, '  '));
}

interface StatusOptions extends LabChoice {
  readonly json?: boolean;
  readonly check?: boolean;
}
async function showStatus(name: string | undefined, options: StatusOptions): Promise<void> {
  const lab = chosenLab({ lab: name, ...options });
  const status = await labStatus(lab);
  if (options.json === true) say(1, JSON.stringify(status, null, 2));
  else if (options.check !== true) {
    for (const [index, host] of lab.hosts.entries()) {
      const seen = status.hosts[index];
      if (seen !== undefined) await showHost(lab, host, seen);
    }
    for (const link of status.links) if (link.link !== 'open') say(1, linkText(link));
  }
  if (options.check !== true) return;
  const wrong = complaints(status, lab.shape?.resources === 0);
  if (wrong.length === 0) return;
  for (const text of [...(await causes(lab)), ...wrong]) say(2, text);
  process.exitCode = 1;
}

interface WaitOptions extends LabChoice {
  readonly for: readonly string[];
  readonly timeout: number;
}
async function waitFor(options: WaitOptions): Promise<void> {
  const lab = chosenLab(options);
  const names = lab.hosts.map(({ name }) => name);
  const conditions = options.for.map((text) => parseCondition(text, names));
  const missing = (status: LabStatus): readonly string[] =>
    conditions.map((condition) => whyNot(status, condition)).filter((text) => text !== undefined);
  const deadline = performance.now() + options.timeout;
  for (let wait = SHORTEST_WAIT; ; wait = Math.min(2 * wait, LONGEST_WAIT)) {
    const left = missing(await labStatus(lab));
    if (left.length === 0) return;
    if (performance.now() > deadline)
      throw new LabError(`After ${durationText(options.timeout)} ${left.join('; ')}.`);
    await new Promise((resolve) => setTimeout(resolve, wait));
  }
}

function listLabs({ json }: { readonly json?: boolean }): void {
  const labs = usualLabs(process.env).flatMap((directory) => {
    const hosts = loadLab(directory)?.hosts ?? [];
    const name = labName(directory, process.env) ?? null;
    return hosts.length === 0 ? [] : [{ name, directory, hosts }];
  });
  if (json === true) {
    const brief = (host: LabHost): object => ({
      name: host.name,
      address: host.address,
      state: hostState(host),
    });
    return say(
      1,
      JSON.stringify(
        labs.map((lab) => ({ ...lab, hosts: lab.hosts.map(brief) })),
        null,
        2,
      ),
    );
  }
  for (const { name, directory, hosts } of labs) {
    const up = hosts.filter((host) => hostState(host) === 'up').length;
    const clients = hosts.filter((host) => disksOf(host).length === 0).length;
    const names = hosts.map((host) => host.name).join(' ');
    say(
      1,
      `${name ?? '(no name)'}  ${names}  ${up} of ${hosts.length} up${clients > 0 ? `, ${clients} without disks` : ''}  ${directory}`,
    );
  }
}

/** A line of a log begins with its time; one that does not belongs to the line before. */
function showLogs(names: readonly string[], choice: LabChoice): void {
  const lab = chosenLab(choice);
  const entries = (names.length === 0 ? lab.hosts : hostsOf(lab, names)).flatMap(({ name, runDirectory }) => {
    const file = logFilePath(runDirectory);
    const text = fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trimEnd() : '';
    return text === '' ? [] : text.split(/\n(?=\d{4}-\d\d-\d\dT)/).map((entry) => ({ name, entry }));
  });
  const timeOf = ({ entry }: { readonly entry: string }): number =>
    Date.parse(entry.split(' ', 1)[0] ?? '') || 0;
  for (const { name, entry } of entries.toSorted((a, b) => timeOf(a) - timeOf(b)))
    say(1, `${name}: ${entry}`);
}

export function addCommandsForStatus(lab: Command): void {
  lab.command('list').description('list your labs').option('--json', 'print JSON').action(listLabs);
  withChoice(
    lab.command('logs [host...]').description("print the daemons' logs, merged in the order of time"),
  ).action(showLogs);
  withChoice(
    lab
      .command('status [name]')
      .description('show hosts, their DRBD status, links, disks and active failures')
      .option('--json', 'print JSON')
      .option('--check', 'list only problems; exit with 0 if there are none'),
  ).action(showStatus);
  withChoice(
    lab
      .command('wait')
      .description(
        'wait until a field of the status has a value everywhere: --for disk=UpToDate, --for beta.role=Primary',
      )
      .requiredOption('--for <condition>', '[HOST.]FIELD=VALUE or !=; may be repeated', collect)
      .addOption(
        new Option('--timeout <time>', 'how long to wait')
          .argParser(valueOf(parseDuration, 'a time such as 30s.'))
          .default(60_000, '60s'),
      ),
  ).action(waitFor);
}
