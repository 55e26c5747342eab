/** What `show` prints. */
import { usable } from '../codecs/choose';
import { codecOf, LIBRARIES } from '../codecs/codecs';
import { CODEC_NAMES, PLUGINS } from '../../options/proxy/plugins';
import { type Connection } from '../connection';
import { addressText } from '../sockets/address';

type Size = (bytes: number) => string;

export function humanSize(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return power === 0 ? `${bytes}B` : `${(bytes / 1024 ** power).toFixed(1)}${' KMGT'[power]}iB`;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const all = [head, ...rows];
  const widths = head.map((_, column) => Math.max(...all.map((row) => row[column]?.length ?? 0)));
  const line = (row: readonly string[]): string =>
    row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join('  ');
  return all.map((row) => `${line(row).trimEnd()}\n`).join('');
}

export const ratioOf = ({ counters }: Connection): number =>
  counters.compressed === 0 ? 1 : counters.original / counters.compressed;

function codecText({ settings: { compression }, link }: Connection): string {
  if (compression === undefined) return 'none';
  const { codec, level } = link === undefined ? compression : usable(compression, link.peer.codecs);
  return `${codec}-${level}`;
}

export const showAddresses = (connections: readonly Connection[]): string =>
  table(
    ['Name', 'Status', 'DRBD', 'Inside', 'Outside', 'FarOutside', 'Compression', 'TLS'],
    connections.map((one) => {
      const { drbd, inside, outside, far } = one.addresses;
      const tls =
        one.surroundings.tlsDirectory !== undefined || one.link?.peer.encryption === 'authenticated'
          ? 'yes'
          : 'no';
      return [one.name, one.status, ...[drbd, inside, outside, far].map(addressText), codecText(one), tls];
    }),
  );

export function showConnections(connections: readonly Connection[], size: Size): string {
  const rows = connections.map((one) => [
    one.name,
    one.status,
    ...[one.counters.linkSent, one.counters.linkReceived, one.session?.backlog.bytes ?? 0].map(size),
    (one.session?.backlog.seconds ?? 0).toFixed(1),
    ratioOf(one).toFixed(2),
  ]);
  const problems = connections.map(({ name, problem }) =>
    problem === undefined ? '' : `# ${name}: ${problem}\n`,
  );
  return (
    table(['Name', 'Status', 'Sent', 'Received', 'Behind', 'Seconds', 'Ratio'], rows) + problems.join('')
  );
}

export const showStreams = (connections: readonly Connection[], size: Size): string =>
  table(
    ['Name', 'Stream', 'FromDRBD', 'ToDRBD'],
    connections
      .filter(({ status }) => status === 'Connected')
      .flatMap(({ name, counters: { taken, given } }) =>
        (['data', 'control'] as const).map((stream) => [
          name,
          stream,
          size(taken[stream]),
          size(given[stream]),
        ]),
      ),
  );

export const showMemory = (connections: readonly Connection[]): string =>
  table(
    ['Name', 'Used', 'Limit', 'Percent'],
    connections.map(({ name, session, settings: { memlimit } }) => {
      const held = session?.held ?? 0;
      return [name, String(held), String(memlimit), ((100 * held) / memlimit).toFixed(0)];
    }),
  );

export const showPlugins = (): string =>
  CODEC_NAMES.map((name) => {
    const { summary, levels, level } = PLUGINS[name];
    const missing = codecOf(name) === undefined ? ` Not available: install ${LIBRARIES[name]}.` : '';
    const range = levels[0] === levels[1] ? '' : ` Levels ${levels.join(' to ')}, default ${level}.`;
    return `Plugin: ${name}\n  ${summary}.${range}${missing}\n`;
  }).join('\n');
