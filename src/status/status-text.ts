/** A `Report` for the terminal, and for Prometheus. */
import { durationText, sizeText } from '../diagnosis/quantities';
import { labelsOf } from '../metrics/metrics-text';
import { filled, printable, timeText } from '../drbdadm/why/why-text';
import { type Report, type ReportFinding, type ReportResource } from '../health/report';

const NAMED = 6;

const some = (names: readonly string[]): string =>
  names.slice(0, NAMED).join(', ') + (names.length > NAMED ? ` and ${names.length - NAMED} more` : '');
const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

export const headline = ({
  title,
  resources,
  hosts,
}: Pick<ReportFinding, 'title' | 'resources' | 'hosts'>): string =>
  `${some(resources)}${hosts.length === 0 ? '' : ` on ${some(hosts)}`}: ${title}`;

export function findingText(finding: ReportFinding, columns: number): string {
  const { status, meaning, since, steps } = finding;
  const commands = steps.slice(0, 2).map(({ host, first, command }) => {
    const before = first === undefined ? '' : filled(`${first}.`, '    First ', columns);
    return `${before}    ${host}$ ${command}\n`;
  });
  const time = since === undefined ? '' : `, since ${timeText(Date.parse(since))}`;
  return `${status.toUpperCase()} ${headline(finding)}${time}\n${filled(meaning, '    ', columns)}${commands.join('')}`;
}

function table(rows: readonly (readonly string[])[]): string {
  const widths = rows[0]?.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0))) ?? [];
  return rows
    .map(
      (row) =>
        `${row
          .map((cell, column) => cell.padEnd(widths[column] ?? 0))
          .join('  ')
          .trimEnd()}\n`,
    )
    .join('');
}

function resourceRow(resource: ReportResource, now: number): string[] {
  const { name, status, primaries, services, goodCopies, wantedCopies, sizeBytes, usedPercent } = resource;
  const age = (time: string | undefined, otherwise: string): string =>
    time === undefined
      ? otherwise
      : `${durationText((now - Date.parse(time)) / 1000)
          .split(' ', 2)
          .join(' ')} ago`;
  const serviceText = ({ name, runsOn }: ReportResource['services'][number]): string =>
    name.replace(/\.service$/, '') +
    (runsOn.length === 0
      ? ' (down)'
      : runsOn.join() === primaries.join()
        ? ''
        : ` (on ${runsOn.join(', ')})`);
  return [
    name,
    status,
    primaries.join(', ') || '-',
    `${goodCopies}/${wantedCopies}`,
    sizeBytes === 0 ? '-' : sizeText(sizeBytes / 512),
    usedPercent === undefined ? '-' : `${usedPercent} %`,
    age(resource.lastBackup, resource.backupFolder === undefined ? '-' : 'never'),
    age(resource.lastScrub, 'never'),
    services.map(serviceText).join(', ') || '-',
  ];
}

export function statusText({ problems, notes, nodes, resources, time }: Report, columns: number): string {
  const order = ['critical', 'warning', 'ok'];
  const rows = resources
    .toSorted((a, b) => order.indexOf(a.status) - order.indexOf(b.status))
    .map((resource) => resourceRow(resource, Date.parse(time)));
  const size = `${counted(resources.length, 'resource')} on ${counted(nodes.length, 'node')}`;
  const sections = [
    `${problems.length === 0 ? 'Healthy' : counted(problems.length, 'problem')}: ${size}.\n`,
    ...[...problems, ...notes].map((finding) => findingText(finding, columns)),
    table([
      ['NODE', 'STATE', 'PRIMARY OF'],
      ...nodes.map(({ name, state, primaryOf }) => [name, state, `${primaryOf}`]),
    ]),
    table([
      ['RESOURCE', 'STATE', 'PRIMARY', 'COPIES', 'SIZE', 'USED', 'BACKUP', 'SCRUB', 'SERVICES'],
      ...rows,
    ]),
  ];
  return printable(sections.join('\n'));
}

/** For the textfile collector of node_exporter: the daemon's own metrics cannot know of services and other nodes. */
export function statusMetrics({ problems, time }: Report): string {
  const series = problems.flatMap(({ id, status, resources }) =>
    resources.map((name) => `udrbd_cluster_problem{${labelsOf({ name, problem: id, severity: status })}} 1`),
  );
  return [
    "# HELP udrbd_cluster_problem 1 for each problem that 'udrbd status' shows",
    '# TYPE udrbd_cluster_problem gauge',
    ...new Set(series),
    '# HELP udrbd_cluster_checked_timestamp_seconds When the nodes were asked',
    '# TYPE udrbd_cluster_checked_timestamp_seconds gauge',
    `udrbd_cluster_checked_timestamp_seconds ${Date.parse(time) / 1000}\n`,
  ].join('\n');
}
