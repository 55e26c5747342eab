/** One line a resource, problems first. Pure: state in, lines out. */
import { type DeviceOpener } from '../../contract/openers';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { ConnectionState, diskStateName, Role, roleName } from '../../contract/states';
import { diagnoseHost } from '../../diagnosis/diagnose';
import { type Case, type Finding, peerName, Weight } from '../../diagnosis/finding';
import { durationText, sizeText } from '../../diagnosis/quantities';
import { progressOf } from '../../diagnosis/resync-speed';
import { openersInShort } from './openers';
import { caseOf, type HostState } from '../../diagnosis/host-state';

export interface Row {
  /** Stays with the resource when the order changes. */
  readonly key: string;
  readonly host: string;
  readonly resource: ResourceSnapshot;
  /** Empty, too, where only is known that somebody has it open. */
  readonly openers: readonly DeviceOpener[];
  readonly findings: readonly Finding[];
  /** -1: nothing is to say. */
  readonly weight: number;
}

function rowOf(subject: Case & HostState): Row {
  const { host, resource, openers = [] } = subject;
  const findings = diagnoseHost(subject);
  const key = `${host}/${resource.name}`;
  return { key, host, resource, openers, findings, weight: findings[0]?.weight ?? -1 };
}

export const rowsOf = (states: readonly HostState[]): readonly Row[] =>
  states.flatMap((state) => {
    const subject = caseOf(state);
    return subject === undefined ? [] : [rowOf({ ...state, ...subject })];
  });

export const orders = ['problems', 'name', 'out of sync', 'size'] as const;
export type Order = (typeof orders)[number];

const outOfSync = ({ resource }: Row): number =>
  resource.connections.reduce(
    (sum, { peerDevices }) =>
      sum + peerDevices.reduce((part, one) => part + (one.statistics?.outOfSync ?? 0), 0),
    0,
  );
const size = ({ resource }: Row): number =>
  resource.devices.reduce((sum, { statistics }) => sum + (statistics?.size ?? 0), 0);

const names = new Intl.Collator('en', { numeric: true });
const byName = (a: Row, b: Row): number =>
  names.compare(a.resource.name, b.resource.name) || names.compare(a.host, b.host);

export function sorted(rows: readonly Row[], order: Order): readonly Row[] {
  const value = { problems: ({ weight }: Row) => weight, name: () => 0, 'out of sync': outOfSync, size }[
    order
  ];
  const values = new Map(rows.map((row) => [row, value(row)]));
  return [...rows].sort((a, b) => (values.get(b) ?? 0) - (values.get(a) ?? 0) || byName(a, b));
}

/** The worst disk of a resource. */
function diskText({ devices }: ResourceSnapshot): string {
  const states = devices.map(({ info }) => (info.intentionalDiskless === true ? 'client' : info.disk));
  const disks = states.filter((state) => state !== 'client');
  if (disks.length === 0) return devices.length === 0 ? '-' : 'client';
  return diskStateName(Math.min(...disks));
}

function peersText({ connections }: ResourceSnapshot): string {
  if (connections.length === 0) return 'none';
  const connected = connections.filter(({ info }) => info.connection === ConnectionState.Connected);
  const primary = connections.find(({ info }) => info.role === Role.Primary);
  const count = `${connected.length}/${connections.length}`;
  return primary === undefined ? count : `${count} ${peerName(primary)}`;
}

/** Speed and time left, while something is copied. */
function progressText({ connections }: ResourceSnapshot): string {
  for (const { peerDevices } of connections)
    for (const { statistics } of peerDevices) {
      const progress = progressOf(statistics);
      if (progress === undefined) continue;
      const time = progress.secondsLeft === undefined ? '' : `, ${durationText(progress.secondsLeft)}`;
      return ` ${progress.percent.toFixed(1)} % ${sizeText(progress.speed)}/s${time}`;
    }
  return '';
}

export function stateText({ findings, resource }: Row): string {
  const progress = progressText(resource);
  const titles = findings.map((finding) =>
    finding.id === 'resync' ? `${finding.title}${progress}` : finding.title,
  );
  return titles.join('; ') || 'ok';
}

interface Column {
  readonly title: string;
  readonly text: (row: Row) => string;
  readonly width: number;
}

const openText = ({ resource }: Row): string =>
  resource.devices.some(({ info }) => info.open === true) ? 'yes' : '';
const cut = (text: string, width: number): string =>
  text.length > width ? `${text.slice(0, Math.max(0, width - 1))}~` : text.padEnd(width);

/** Most important first: what does not fit is left out. */
function columnsFor(width: number, rows: readonly Row[], withHost: boolean): readonly Column[] {
  const longest = (text: (row: Row) => string, title: string, most: number): number =>
    Math.min(
      most,
      rows.reduce((length, row) => Math.max(length, text(row).length), title.length),
    );
  const isWide = width >= 120;
  const named = (title: string, text: (row: Row) => string, most: number): Column => ({
    title,
    text,
    width: longest(text, title, most),
  });
  return [
    ...(withHost ? [named('HOST', ({ host }) => host, isWide ? 24 : 10)] : []),
    named('RESOURCE', ({ resource }) => resource.name, isWide ? 48 : 20),
    { title: 'ROLE', width: 9, text: ({ resource }) => roleName(resource.info.role) },
    isWide
      ? named('OPEN', (row) => openersInShort(row.openers) || openText(row), 24)
      : { title: 'OPEN', width: 4, text: openText },
    { title: 'DISK', width: 12, text: ({ resource }) => diskText(resource) },
    named('PEERS', ({ resource }) => peersText(resource), isWide ? 24 : 12),
    ...(isWide
      ? [
          {
            title: 'QUORUM',
            width: 6,
            text: ({ resource }: Row) =>
              resource.devices.every(({ info }) => info.hasQuorum) ? 'yes' : 'NO',
          },
          { title: 'SIZE', width: 9, text: (row: Row) => sizeText(size(row)) },
          {
            title: 'OUT OF SYNC',
            width: 11,
            text: (row: Row) => (outOfSync(row) === 0 ? '' : sizeText(outOfSync(row))),
          },
        ]
      : []),
  ];
}

export const marks: Readonly<Record<number, string>> = {
  [Weight.Broken]: '!!',
  [Weight.Degraded]: ' !',
  [Weight.Working]: ' ~',
  [Weight.Note]: ' .',
};

export interface Table {
  readonly head: string;
  line(row: Row): string;
}

export function tableOf(rows: readonly Row[], width: number, withHost: boolean): Table {
  const columns = columnsFor(width, rows, withHost);
  const used = columns.reduce((sum, column) => sum + column.width + 1, 3);
  const rest = Math.max(8, width - used);
  const join = (mark: string, cells: readonly string[], last: string): string =>
    cut(`${mark} ${cells.join(' ')} ${cut(last, rest)}`, width).trimEnd();
  return {
    head: join(
      '  ',
      columns.map(({ title, width: wide }) => cut(title, wide)),
      'STATE',
    ),
    line: (row) =>
      join(
        marks[row.weight] ?? '  ',
        columns.map(({ text, width: wide }) => cut(text(row), wide)),
        stateText(row),
      ),
  };
}

export const isMatch = (row: Row, filter: string): boolean =>
  filter === '' ||
  `${row.host} ${row.resource.name} ${roleName(row.resource.info.role)} ${diskText(row.resource)} ${stateText(row)}`
    .toLowerCase()
    .includes(filter.toLowerCase());
