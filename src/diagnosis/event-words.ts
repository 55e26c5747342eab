/** Entries of the journal as sentences. */
import { type Changed } from '../contract/logged-events';
import { type JournalEntry, type JournalLine, type JournalRequest } from '../contract/journal';
import { isSuccess, stateCodeText } from '../contract/codes';
import { type ResourceSnapshot } from '../contract/snapshot';

type Words = (from: string, to: string, peer: string) => string | undefined;

/** What changed, by its name in the log; undefined: that says nothing by itself. */
const changes: Partial<Record<Changed, Words>> = {
  role: (_, to) => `this host became ${to}`,
  'susp-io': (_, to) => (to === 'no' ? 'I/O resumed' : `I/O suspended: ${to}`),
  conn: (from, to, peer) => {
    if (to === 'Connected') return `connected to ${peer}`;
    if (from === 'Connected') return `connection to ${peer} ended (${to})`;
    return to === 'StandAlone' ? `stopped trying to connect to ${peer} (StandAlone)` : undefined;
  },
  peer: (_, to, peer) => (to === 'Unknown' ? undefined : `${peer} is ${to}`),
  disk: (from, to) => (to === 'Attaching' || to === 'Detaching' ? undefined : `disk is ${to}, was ${from}`),
  quorum: (_, to) => (to === 'no' ? 'quorum lost' : 'quorum regained'),
  pdsk: (_, to, peer) => (to === 'DUnknown' ? undefined : `disk of ${peer} is ${to}`),
  repl: (from, to, peer) => {
    if (to === 'SyncTarget') return `resync from ${peer} started`;
    if (to === 'SyncSource') return `resync to ${peer} started`;
    if (to === 'Ahead') return `the link is congested: writes are not sent to ${peer}`;
    if (to === 'Behind') return `the link is congested: ${peer} does not send its writes`;
    if (to.startsWith('PausedSync')) return `resync with ${peer} paused`;
    return to === 'Established' && from.includes('Sync') ? `resync with ${peer} ended` : undefined;
  },
  'resync-susp': (_, to) => (to === 'no' ? 'resync no longer suspended' : `resync suspended: ${to}`),
};

/** The log names the functions of the kernel module, as people search for them. */
const inPlainWords = (text: string): string =>
  text.replace(/^Local IO failed in [^.]+\./, 'An I/O error occurred on the local disk.');

function lineWords(
  { text, peer = '', volume, isComplaint, event }: JournalLine,
  volumes: number,
): string | undefined {
  const of = volume === undefined || volumes < 2 ? '' : `volume ${volume}: `;
  if (isComplaint || event?.kind === 'change-refused')
    return `${of}${peer === '' ? '' : `${peer}: `}${inPlainWords(text)}`;
  const all = event?.kind === 'change' ? event.changes : [];
  const told = all.flatMap(({ what, from, to }) => changes[what]?.(from, to, peer) ?? []);
  return told.length === 0 ? undefined : `${of}${told.join(', ')}`;
}

function requestWords(entry: JournalRequest, resource: ResourceSnapshot | undefined): string {
  const { command, peerNodeId, code, infoTexts } = entry;
  const connection = resource?.connections.find((candidate) => candidate.peerNodeId === peerNodeId);
  const peer = peerNodeId === undefined ? '' : ` ${connection?.name ?? `node ${peerNodeId}`}`;
  const why = isSuccess(code)
    ? ''
    : `, refused: ${[stateCodeText(code) ?? `error ${code}`, ...infoTexts].join('; ')}`;
  return `asked for: ${command}${peer}${why}`;
}

/** Undefined for what only matters to the log. */
export function eventWords(entry: JournalEntry, resource: ResourceSnapshot | undefined): string | undefined {
  const words =
    entry.kind === 'request'
      ? requestWords(entry, resource)
      : lineWords(entry, resource?.devices.length ?? 1);
  return words === undefined || entry.times < 2 ? words : `${words} (${entry.times} times)`;
}
