/** What `why` says, as text. */
import { type JournalEntry } from '../../contract/journal';
import { type LinkEncryption, type ResourceSnapshot } from '../../contract/snapshot';
import { eventWords } from '../../diagnosis/event-words';
import { diagnoseHost } from '../../diagnosis/diagnose';
import { type Finding, isConnected, listed, peerName, type Step } from '../../diagnosis/finding';
import { type HostState } from '../../diagnosis/host-state';

const EVENTS = 12;
const PLAIN_COLUMNS = 80;
const MOST_COLUMNS = 110;

export const widthFor = (columns: number | undefined): number =>
  Math.min(columns ?? PLAIN_COLUMNS, MOST_COLUMNS) - 1;

/** Names and log lines of other hosts do not get to control the terminal. */
export const printable = (text: string): string => text.replaceAll(/[^\P{Cc}\n]/gu, '?');

/** Local time without what is the same for all: `2026-12-22 01:29:43`. */
export const timeText = (at: number): string => new Date(at).toLocaleString('sv-SE');

/** Fills lines up to the width; the first begins with `first`, which counts as part of the indentation. */
export function filled(text: string, first: string, columns: number): string {
  const indentation = ' '.repeat(first.length);
  const lines: string[] = [];
  let line = first;
  for (const word of text.split(' ')) {
    if (line.length > first.length && line.length + 1 + word.length > columns) {
      lines.push(line);
      line = indentation;
    }
    line += line.length > first.length ? ` ${word}` : word;
  }
  return [...lines, line].map((each) => `${each}\n`).join('');
}

/** Before the step and its heading: it is no step that has to be taken. */
export const saveText = ({ saveFirst = [] }: Step, indentation: string): string =>
  saveFirst
    .map(({ host, command }) => `${indentation}To keep a copy first, on ${host}: ${command}\n`)
    .join('');

/** A command is copied: it stays on one line. */
export function stepText({ first, command, effect, loses }: Step, columns: number): string {
  return [
    first === undefined ? '' : filled(`${first}.`, '    First ', columns),
    `    $ ${command}\n`,
    filled(effect, '        ', columns),
    loses === undefined ? '' : filled(loses, '        LOST: ', columns),
  ].join('');
}

/** Where some are for another host each says where it is to be typed: on the wrong host it may cost data. */
function stepsText(steps: Finding['steps'], here: string, columns: number): readonly string[] {
  const isLocal = steps.every(({ where }) => where === undefined);
  let place = '';
  return steps.map((step) => {
    const { where = here } = step;
    const heading = isLocal || where === place ? '' : `    on ${where}:\n`;
    place = where;
    return saveText(step, '    ') + heading + stepText(step, columns);
  });
}

export function findingText(finding: Finding, here: string, columns: number): string {
  const since = finding.since === undefined ? '' : `, since ${timeText(finding.since)}`;
  const steps = stepsText(finding.steps, here, columns);
  return [
    `* ${finding.title}${since}\n`,
    filled(finding.meaning, '  ', columns),
    finding.data === undefined ? '' : filled(finding.data, '  Data: ', columns),
    steps.length === 0 ? '' : `  What helps:\n${steps.join('')}`,
  ].join('');
}

function eventsText(
  events: readonly JournalEntry[],
  resource: ResourceSnapshot | undefined,
  columns: number,
): string {
  const told = events.flatMap((entry) => {
    const words = eventWords(entry, resource);
    return words === undefined ? [] : [filled(words, `  ${timeText(entry.at)}  `, columns)];
  });
  return told.length === 0 ? '' : `\nHow it came about:\n${told.slice(-EVENTS).join('')}`;
}

function devicesText({ facts }: HostState): string {
  const lines = (facts?.volumes ?? []).flatMap(({ blockDevice: one }) =>
    one === undefined ? [] : `${printable(one.node)} is a ${printable(one.driver)} device.\n`,
  );
  return lines.length === 0 ? '' : `\n${lines.join('')}`;
}

const ENCRYPTIONS: Readonly<Record<LinkEncryption | 'none', string>> = {
  'shared-secret': 'Encrypted with the shared-secret',
  certificates: 'Encrypted with certificates',
  proxies: 'Encrypted between the proxies',
  unauthenticated: 'Encrypted, but not authenticated until both nodes have the same shared-secret',
  none: 'Not encrypted',
};

/** Nothing for a resource without a secret or certificates: `check` says that. */
function linksText({ resource }: HostState): string {
  const links = resource?.connections.filter(isConnected) ?? [];
  const isMeantToAuthenticate = links.some(
    ({ encryption = 'unauthenticated', options }) =>
      encryption !== 'unauthenticated' || options['cram-hmac-alg'],
  );
  if (!isMeantToAuthenticate) return '';
  const kinds = Map.groupBy(
    links,
    ({ encryption, options }) => encryption ?? (options.tls === true ? 'certificates' : 'none'),
  );
  const lines = [...kinds].map(
    ([kind, some]) => `${ENCRYPTIONS[kind]}: replication with ${printable(listed(some.map(peerName)))}.\n`,
  );
  return `\n${lines.join('')}`;
}

export function whyText(state: HostState, columns: number): string {
  const { name, host, events, resource } = state;
  const findings = diagnoseHost(state);
  const title = `${name} on ${host}:`;
  const rest = devicesText(state) + linksText(state) + eventsText(events, resource, columns);
  if (findings.length === 0) return `${title} all is as it should be.\n${rest}`;
  const texts = findings.map((finding) => findingText(finding, host, columns));
  return `${title}\n\n${texts.join('\n')}${rest}`;
}
