/** The wording that the text, the page and the script have in common. */
import { type SyncAmount } from '../outcome';
import { type Report, type ReportedCase } from './report';

export const counted = (count: number, one: string, many = `${one}s`): string =>
  `${count} ${count === 1 ? one : many}`;

/** Names come from a file: they must not steer the terminal. */
export const printable = (text: string): string => text.replace(/\p{Cc}/gu, '?');

export function table(rows: readonly (readonly [string, readonly string[]])[], width: number): string[] {
  return rows.flatMap(([label, lines]) =>
    lines.map((line, index) => `  ${(index === 0 ? `${label}:` : '').padEnd(width)}${line}`),
  );
}

const SYNCED: Readonly<Record<SyncAmount, string>> = {
  nothing: 'nothing',
  'changed blocks': 'the changed blocks',
  'activity log': 'the changed blocks and the active extents (up to al-extents x 4 MiB)',
  'whole disk': 'the whole disk',
};

export const scopeText = ({ nodes, failures, histories }: Report): string =>
  `${nodes.map(({ name, diskless }) => (diskless ? `${name} (diskless)` : name)).join(', ')}; ` +
  `${counted(histories, 'history', 'histories')} with up to ${counted(failures, 'fault')}`;

export const headline = ({ survivesSingleFaults }: Pick<Report, 'survivesSingleFaults'>): string =>
  survivesSingleFaults
    ? 'No single fault loses data, splits the cluster or ends service.'
    : 'A single fault can lose data, split the cluster or end service.';

/** With `--try`, each value says what it was before. */
export function verdictRows(report: Report): [string, string][] {
  const { tried, cases } = report;
  type Found = Pick<Report, 'verdict' | 'failOverSeconds'>;
  const row = (label: string, text: (one: Found) => string, fewest?: number): [string, string] => {
    const former = tried && text(tried);
    const before = former === null ? '' : former === text(report) ? ' (as before)' : ` (before: ${former})`;
    const when = fewest === undefined || fewest === Infinity ? '' : `, with ${counted(fewest, 'fault')}`;
    return [label, `${text(report)}${when}${before}`];
  };
  const fewest = (field: 'splitBrain' | 'lostWrites'): number =>
    Math.min(...cases.filter((one) => one[field]).map(({ faults }) => faults));
  return [
    row('Nodes that may be lost at once', ({ verdict }) => String(verdict.tolerates)),
    row('Split brain', ({ verdict }) => (verdict.splitBrain ? 'possible' : 'no'), fewest('splitBrain')),
    row('Lost writes', ({ verdict }) => (verdict.lostWrites ? 'possible' : 'no'), fewest('lostWrites')),
    row("Fail-over, DRBD's share", ({ failOverSeconds: seconds }) =>
      seconds === null ? 'none' : `up to ${seconds} s`,
    ),
  ];
}

export const caseTitle = ({ problems }: ReportedCase): string =>
  problems.length === 0 ? 'no problem' : problems.join(', ');

export function serviceText({ serves, servedBy }: ReportedCase): string {
  if (servedBy.length > 1) return `${servedBy.join(' and ')}, each with its own data`;
  return servedBy.length === 0 ? serves : `${servedBy[0]}, ${serves}`;
}
export function stallText({ stallSeconds }: ReportedCase): string {
  if (stallSeconds === null) return 'until a fault ends';
  return stallSeconds === 0 ? 'under 0.1 s' : `up to ${stallSeconds} s`;
}
function preventionText({ prevention, problems }: ReportedCase): string | undefined {
  if (prevention === null) return problems.length === 0 ? undefined : 'none of the options that were tried';
  return (
    prevention.change +
    (prevention.remaining.length === 0 ? '' : ` (what remains: ${prevention.remaining.join(', ')})`)
  );
}

/** Labels, each with its lines; none is empty. */
export function caseRows(one: ReportedCase): [string, string[]][] {
  const readsAreStale = one.problems.includes('stale reads');
  const rows: [string, (string | undefined | null)[]][] = [
    ['History', [`(${one.primary} is Primary)`, ...one.history]],
    ['Also caused by', [...one.alsoAfter]],
    ['Who serves', [serviceText(one)]],
    ['I/O stands still', [stallText(one)]],
    ['Writes', [one.lostWrites ? 'acknowledged and flushed writes are lost' : undefined]],
    ['Reads', [readsAreStale ? 'the former Primary serves old data until its timeout' : undefined]],
    ['Policies', one.decisions.map(({ node, policy, effect }) => `${policy}: ${node} ${effect}`)],
    ['Operator', one.operator.map(({ node, command }) => `on ${node}: ${command}`)],
    ['Still wrong', [one.unresolved]],
    ['Synced', [SYNCED[one.synced]]],
    ['Prevented by', [preventionText(one)]],
  ];
  return rows
    .map(([label, lines]): [string, string[]] => [label, lines.filter((line) => typeof line === 'string')])
    .filter(([, lines]) => lines.length > 0);
}
