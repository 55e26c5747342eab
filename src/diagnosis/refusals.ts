/** The reason for which a connection or a disk was refused: as the engine recorded it, or else as its log tells. */
import { type JournalLine } from '../contract/journal';
import { type ConnectionRefusal, type DeviceRefusal } from '../contract/refusals';
import { type ConnectionSnapshot } from '../contract/snapshot';
import { Role } from '../contract/states';
import { type Case, isConnected } from './finding';
import { changed, CONNECTED, isLater, lastLine, lastRequest, sinceDown, tells } from './history';

type Reading = (found: RegExpExecArray, volume: number) => ConnectionRefusal;
const ofVolume =
  (kind: 'primary-is-older' | 'not-exposed-data' | 'client-has-disk'): Reading =>
  (_, volume) => ({ kind, volume });

/** Only the kernel module's log is read as text: the daemon records these reasons as facts. */
const lines: readonly (readonly [RegExp, Reading])[] = [
  [/^Split-Brain detected .*unresolved/, (_, volume) => ({ kind: 'split-brain', volume, peerUuid: '' })],
  [/^Unrelated data/, (_, volume) => ({ kind: 'unrelated-data', volume, peerUuid: '' })],
  [/^Authentication of peer failed/, () => ({ kind: 'wrong-secret' })],
  [/AuthChallenge|AuthResponse|P_AUTH_/, () => ({ kind: 'authentication-setup' })],
  [
    /^(?:incompatible|Different(?= csums)) (\S+) settings/,
    ([, option = '']) => ({ kind: 'setting', option }),
  ],
  [/^incompatible DRBD dialects.*/, ([text]) => ({ kind: 'protocol-version', text })],
  [
    /^Peer presented a node_id of (\d+) instead of (\d+)/,
    ([, one, two]) => ({ kind: 'peer-node-id', presented: Number(one), configured: Number(two) }),
  ],
  [
    /^Peer expects me to have a node_id of (\d+) instead of (\d+)/,
    ([, one, two]) => ({ kind: 'own-node-id', expected: Number(one), configured: Number(two) }),
  ],
  [
    /^(before-resync-\w+) handler returned (\d+), dropping connection/,
    ([, handler = '', code]) => ({ kind: 'resync-handler', handler, exitCode: Number(code) }),
  ],
  [/^TLS handshake failed.*/, ([text]) => ({ kind: 'tls', text })],
  [
    /^The peer's disk size is too small! \((\d+) < (\d+)/,
    ([, has, needs], volume) => ({
      kind: 'peer-disk-too-small',
      volume,
      available: Number(has),
      needed: Number(needs),
    }),
  ],
  [
    /^I shall become SyncTarget.*but I am primary|^Remote node has more recent data/,
    ofVolume('primary-is-older'),
  ],
  [/^Current UUID of peer does not match my exposed UUID/, ofVolume('not-exposed-data')],
  [/^The peer is configured to be diskless but presents/, ofVolume('client-has-disk')],
];
const DISK_ERROR = /^Local IO failed|failed to meet the disk-timeout/;
const REFUSED_THERE = changed('conn', { to: ['Disconnecting'], cause: 'receive-disconnect' });

export const isRefusalLine = (text: string): boolean => lines.some(([pattern]) => pattern.test(text));

function read({ text, volume = 0 }: JournalLine): ConnectionRefusal | undefined {
  for (const [pattern, reading] of lines) {
    const found = pattern.exec(text);
    if (found !== null) return reading(found, volume);
  }
  return undefined;
}

function refusalInLog(
  { resource, events: all }: Case,
  { name }: ConnectionSnapshot,
): ConnectionRefusal | undefined {
  const events = sinceDown(all);
  const connected = lastLine(events, CONNECTED, { peer: name });
  const recent = events
    .slice(connected === undefined ? 0 : events.lastIndexOf(connected))
    .filter((entry): entry is JournalLine => entry.kind === 'line' && entry.peer === name);
  const refusal = recent.map(read).findLast((one) => one !== undefined);
  if (refusal?.kind === 'primary-is-older' && resource.info.role !== Role.Primary) return undefined;
  if (refusal !== undefined) return refusal;
  return recent.some((line) => tells(line, REFUSED_THERE)) ? { kind: 'refused-by-peer' } : undefined;
}

export function connectionRefusal(
  subject: Case,
  connection: ConnectionSnapshot,
): ConnectionRefusal | undefined {
  if (isConnected(connection)) return undefined;
  if (subject.facts === undefined) return refusalInLog(subject, connection);
  return subject.facts.connections.find(({ peerNodeId }) => peerNodeId === connection.peerNodeId)?.refusal;
}

export function deviceRefusal({ facts, events }: Case, volume: number): DeviceRefusal | undefined {
  if (facts !== undefined) return facts.volumes.find((one) => one.volume === volume)?.refusal;
  const attached = lastLine(events, changed('disk', { from: 'Attaching' }), { volume });
  const refused = lastRequest(events, ['attach'], false);
  const failed = events.findLast(
    (one): one is JournalLine => one.kind === 'line' && one.volume === volume && DISK_ERROR.test(one.text),
  );
  if (refused !== undefined && isLater(events, refused, attached) && isLater(events, refused, failed))
    return { kind: 'attach-refused', code: refused.code, text: refused.infoTexts.join(' ') };
  if (failed === undefined || !isLater(events, failed, attached)) return undefined;
  return { kind: 'disk-error', place: /failed in (\w+)/.exec(failed.text)?.[1] ?? 'disk-timeout' };
}

/** The peer has the newer data, and this host may not take it while it is Primary. */
export const isSuperseded = (subject: Case): boolean =>
  subject.resource.connections.some((one) => connectionRefusal(subject, one)?.kind === 'primary-is-older');
