/** The table of all resources, with search and sorting. */
import { type ComponentChild, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import { type Report, type ReportResource } from '../../health/report';
import { Badge } from './findings';
import { ageText, bytesText, linkTo } from './format';

interface Column {
  readonly title: string;
  /** It is left out on a phone. */
  readonly isWide?: boolean;
  readonly order: (resource: ReportResource) => string | number;
  readonly cell: (resource: ReportResource, now: string) => ComponentChild;
}

function copiesCell({ goodCopies, wantedCopies, copies }: ReportResource): ComponentChild {
  const resync = copies.find((copy) => copy.resync !== undefined)?.resync;
  return (
    <>
      {goodCopies}/{wantedCopies}{' '}
      {resync && <progress max={100} value={resync.percent} aria-label="resync" />}
    </>
  );
}

const servicesText = ({ services }: ReportResource): string =>
  services
    .map(({ name, runsOn }) => name.replace(/\.service$/, '') + (runsOn.length === 0 ? ' (down)' : ''))
    .join(', ');

const COLUMNS: readonly Column[] = [
  { title: 'Resource', order: ({ name }) => name, cell: ({ name }) => <a href={linkTo(name)}>{name}</a> },
  {
    title: 'State',
    order: ({ status }) => ['critical', 'warning', 'ok'].indexOf(status),
    cell: ({ status }) => <Badge status={status} />,
  },
  {
    title: 'Primary',
    order: ({ primaries }) => primaries.join(),
    cell: ({ primaries }) => primaries.join(', ') || '–',
  },
  { title: 'Copies', order: ({ goodCopies }) => goodCopies, cell: copiesCell },
  {
    title: 'Size',
    isWide: true,
    order: ({ sizeBytes }) => sizeBytes,
    cell: ({ sizeBytes }) => (sizeBytes ? bytesText(sizeBytes) : '–'),
  },
  {
    title: 'Used',
    isWide: true,
    order: ({ usedPercent = -1 }) => usedPercent,
    cell: ({ usedPercent }) => (usedPercent === undefined ? '–' : `${usedPercent} %`),
  },
  {
    title: 'Backup',
    isWide: true,
    order: ({ lastBackup = '' }) => lastBackup,
    cell: (one, now) => ageText(one.lastBackup, now, one.backupFolder ? 'never' : '–'),
  },
  {
    title: 'Scrub',
    isWide: true,
    order: ({ lastScrub = '' }) => lastScrub,
    cell: (one, now) => ageText(one.lastScrub, now, 'never'),
  },
  { title: 'Services', isWide: true, order: servicesText, cell: (one) => servicesText(one) || '–' },
];

const collator = new Intl.Collator(undefined, { numeric: true });
const compare = (a: string | number, b: string | number): number =>
  typeof a === 'number' && typeof b === 'number' ? a - b : collator.compare(String(a), String(b));

export function Resources({ report }: { report: Report }): VNode {
  const [search, setSearch] = useState('');
  const [{ column, sign }, setOrder] = useState({ column: COLUMNS[1], sign: 1 });
  const words = search.toLowerCase().split(/\s+/);
  const matches = (one: ReportResource): boolean => {
    const text = [one.name, one.status, ...one.primaries, servicesText(one)].join(' ').toLowerCase();
    return words.every((word) => text.includes(word));
  };
  const shown = report.resources
    .filter(matches)
    .sort((a, b) => sign * compare(column?.order(a) ?? 0, column?.order(b) ?? 0));
  return (
    <section aria-labelledby="resources" class="whole">
      <div class="bar">
        <h2 id="resources">Resources</h2>
        <span class="dim">
          {shown.length} of {report.resources.length}
        </span>
        <input
          type="search"
          aria-label="Search resources"
          placeholder="Name, node, state or service"
          value={search}
          onInput={(event) => setSearch(event.currentTarget.value)}
        />
      </div>
      <table>
        <thead>
          <tr>
            {COLUMNS.map((one) => (
              <th
                key={one.title}
                class={one.isWide ? 'wide' : ''}
                aria-sort={one === column ? (sign > 0 ? 'ascending' : 'descending') : undefined}
              >
                <button onClick={() => setOrder({ column: one, sign: one === column ? -sign : 1 })}>
                  {one.title}
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((resource) => (
            <tr key={resource.name}>
              {COLUMNS.map(({ title, isWide, cell }) => (
                <td key={title} class={isWide ? 'wide' : ''}>
                  {cell(resource, report.time)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
