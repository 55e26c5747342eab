/** The figures of all connections in the text format of Prometheus. */
import { type Connection, STATUSES } from '../connection';
import { ratioOf } from './reports';

type Metric = readonly [name: string, help: string, value: (connection: Connection) => number];

const METRICS: readonly Metric[] = [
  ['buffer_bytes', 'Memory that the buffer uses', ({ session }) => session?.held ?? 0],
  ['buffer_limit_bytes', 'The option memlimit', ({ settings }) => settings.memlimit],
  ['behind_bytes', 'Data that the far DRBD has not been given', ({ session }) => session?.backlog.bytes ?? 0],
  ['behind_seconds', 'Age of the oldest such data', ({ session }) => session?.backlog.seconds ?? 0],
  ['compression_ratio', 'Original by compressed size, since the connection was added', ratioOf],
  ['original_bytes_total', 'Data before compression', ({ counters }) => counters.original],
  ['compressed_bytes_total', 'The same data after compression', ({ counters }) => counters.compressed],
  ['sent_bytes_total', 'Sent to the far proxy', ({ counters }) => counters.linkSent],
  ['received_bytes_total', 'Received from the far proxy', ({ counters }) => counters.linkReceived],
  ['round_trip_seconds', 'Round trip to the far proxy', ({ link }) => (link?.roundTrip ?? 0) / 1000],
  ['links_lost_total', 'How often the link to the far proxy was lost', ({ counters }) => counters.linksLost],
];

function family(name: string, help: string, samples: readonly (readonly [string, number])[]): string {
  const full = `udrbd_proxy_${name}`;
  const lines = samples.map(([labels, value]) => `${full}{${labels}} ${Number(value.toFixed(6))}\n`);
  return `# HELP ${full} ${help}\n# TYPE ${full} ${name.endsWith('_total') ? 'counter' : 'gauge'}\n${lines.join('')}`;
}

const labelOf = ({ name }: Connection): string => `connection="${name.replace(/["\\]/g, '\\$&')}"`;

export function metricsText(connections: readonly Connection[]): string {
  const statuses = connections.flatMap((one) =>
    STATUSES.map((status) => [`${labelOf(one)},status="${status}"`, Number(one.status === status)] as const),
  );
  const figures = METRICS.map(([name, help, value]) =>
    family(
      name,
      help,
      connections.map((one) => [labelOf(one), value(one)]),
    ),
  );
  return family('status', '1 for the status that the connection has', statuses) + figures.join('');
}
