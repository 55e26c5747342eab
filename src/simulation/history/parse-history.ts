/** A history as text (docs/internals/simulation.md): how the cluster is set up, then one step a line. */
import { DEFAULT_LOAD, type Load, type ClusterSettings, type Layout, layoutOf } from '../cluster/layout';
import { OPTION_GROUPS, optionValue } from '../cluster/option-groups';

/** `change`: of the status of any node. `partial-write`: one that completes while a disk lacks it. */
const COUNTED = ['completion', 'partial-write', 'disk-operation', 'change'] as const;
export type Counted = (typeof COUNTED)[number];

/** What passes after a step: milliseconds, the time to settle, until a host logs a text, a packet is about to arrive, or a request has ended. */
export type Pause =
  | number
  | 'settle'
  | { readonly host: string; readonly text: string }
  | { readonly packet: number }
  | { readonly count: number; readonly of: Counted };
export interface Step {
  readonly verb: string;
  readonly words: readonly string[];
  readonly pause: Pause;
}
export interface History {
  readonly settings: ClusterSettings;
  /** `manager a`: a cluster manager runs an application, at first on that host. */
  readonly managed: Layout | undefined;
  readonly steps: readonly Step[];
}

const plain: ClusterSettings = {
  hosts: 2,
  dataSectors: 128,
  garbage: false,
  hotSectors: [0],
  resource: { 'auto-promote': false },
  net: { protocol: 'C', 'connect-int': 1, 'verify-alg': 'crc32c' },
  disk: { 'al-extents': 67 },
  peerDevice: { 'resync-rate': 20000, 'c-min-rate': 0 },
  diskless: new Set(),
  grows: false,
  reopens: false,
};

function activityLogFor({ scatter, cold }: Load = DEFAULT_LOAD): ClusterSettings['disk'] {
  // Less than drbd.conf allows, so that a device of two extents fills the activity log.
  if (scatter > 0) return { 'al-extents': 1 };
  return cold > 0 ? { 'al-extents': 1237 } : {};
}

/** Hosts are a, b, c, ... */
export const nodeIdOf = (name = ''): number => (/^[a-z]$/.test(name) ? name.charCodeAt(0) - 97 : -1);

/** `hosts`, `diskless`, or an option of drbd.conf. Undefined: the line is a step. */
function withSetting(settings: ClusterSettings, line: string): ClusterSettings | undefined {
  const [name = '', value = ''] = line.split(' ');
  if (name === 'hosts') return { ...settings, hosts: Number(value) };
  if (name === 'diskless') return { ...settings, diskless: new Set([...settings.diskless, nodeIdOf(value)]) };
  const group = OPTION_GROUPS.find((one) => optionValue(one, name, value) !== undefined);
  return group && { ...settings, [group]: { ...settings[group], [name]: optionValue(group, name, value) } };
}

function loadOf(words: readonly string[]): Load {
  const entries = words.map((word) => {
    const [, name = '', value] = /^(\w+)=([\d.]+)$/.exec(word) ?? [];
    if (!Object.hasOwn(DEFAULT_LOAD, name))
      throw new Error(
        `'load ${word}': expected NAME=NUMBER, with one of ${Object.keys(DEFAULT_LOAD).join(', ')}`,
      );
    return [name, Number(value)] as const;
  });
  return { ...DEFAULT_LOAD, ...Object.fromEntries(entries) };
}

/** Those that only a history with `manager` has. */
function managedSetting(line: string): Partial<Layout> | undefined {
  const [name, ...words] = line.split(' ');
  if (line === 'promise availability') return { promisesAvailability: true };
  if (line === 'no-take-over') return { awaitsPrimary: true };
  if (line === 'await-restarts') return { awaitsRestarts: true };
  if (/^(luck|volumes) \d+$/.test(line)) return { [String(name)]: Number(words[0]) };
  return name === 'load' ? { load: loadOf(words) } : undefined;
}

export function parseStep(line: string): Step {
  const parts =
    /^([^,]+)(,(?: ([\d.]+) ms| until (\w): (.+)| until (packet|completion|partial-write|disk-operation|change) (\d+))?)?$/.exec(
      line,
    );
  if (parts === null)
    throw new Error(
      `'${line}': after a comma comes nothing, 'N ms', 'until HOST: TEXT' or 'until packet|${COUNTED.join('|')} N'`,
    );
  const [, action = '', comma, milliseconds = '0', host, text = '', of, count] = parts;
  const [verb = '', ...words] = action.split(' ');
  if (host !== undefined) return { verb, words, pause: { host, text } };
  if (of === 'packet') return { verb, words, pause: { packet: Number(count) } };
  const counted = COUNTED.find((one) => one === of);
  if (counted !== undefined) return { verb, words, pause: { of: counted, count: Number(count) } };
  return { verb, words, pause: comma === undefined && verb !== 'expect' ? 'settle' : Number(milliseconds) };
}

export function printStep({ verb, words, pause }: Step): string {
  const action = [verb, ...words].join(' ');
  if (pause === 'settle') return action;
  if (typeof pause === 'number') return pause === 0 ? `${action},` : `${action}, ${pause} ms`;
  if ('of' in pause) return `${action}, until ${pause.of} ${pause.count}`;
  return `${action}, until ${'packet' in pause ? `packet ${pause.packet}` : `${pause.host}: ${pause.text}`}`;
}

/** The last of these steps, if there is one, lets the cluster settle. */
export const endsSettled = (steps: readonly Step[]): boolean =>
  (steps.at(-1)?.pause ?? 'settle') === 'settle';

/** Lines end with a newline or with `;`. */
export function parseHistory(text: string): History {
  let settings = plain;
  let manager: number | undefined;
  let extras: Partial<Layout> = {};
  const steps: Step[] = [];
  for (const whole of text.replace(/#.*/g, '').split(/[\n;]/)) {
    const line = whole.trim().replace(/\s+/g, ' ');
    if (line === '') continue;
    const [changed, extra] = [withSetting(settings, line), managedSetting(line)];
    if (changed !== undefined) settings = changed;
    else if (line.startsWith('manager ')) manager = nodeIdOf(line.split(' ')[1]);
    else if (extra !== undefined) extras = { ...extras, ...extra };
    else steps.push(parseStep(line));
  }
  settings = { ...settings, disk: { ...settings.disk, ...activityLogFor(extras.load) } };
  const managed = manager === undefined ? undefined : { ...layoutOf(settings, manager), ...extras };
  return { settings, steps, managed };
}
