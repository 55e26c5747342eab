/** A history as text (docs/internals/simulation.md): how the cluster is set up, then one step a line. */
import { DEFAULT_LOAD, type Load, type ClusterSettings, type Layout, layoutOf } from '../cluster/layout';
import { OPTION_GROUPS, optionValue } from '../cluster/option-groups';

/** `change`: of the status of any node. `partial-write`: one that completes while a disk lacks it. */
const COUNTED = ['completion', 'partial-write', 'disk-operation', 'change'] as const;
export type Counted = (typeof COUNTED)[number];

/** `packet N`, counted among those of handshakes, UUID changes and two-phase commits; with `P_NAME from a to b`, among these. */
export interface PacketPause {
  readonly packet: number;
  readonly only?: { readonly name: string; readonly from: string; readonly to: string };
}

/** What passes after a step: milliseconds, the time to settle, until a condition is met, a packet is about to arrive, or a request has ended. */
export type Pause =
  | number
  | 'settle'
  | { readonly condition: string }
  | PacketPause
  | { readonly count: number; readonly of: Counted };
export interface Step {
  readonly verb: string;
  readonly words: readonly string[];
  readonly pause: Pause;
  /** `maybe STEP`: only a faulty engine need allow it, or do what it waits for. */
  readonly isOptional?: boolean;
}
export interface History {
  readonly layout: Layout;
  readonly steps: readonly Step[];
}

const plain: ClusterSettings = {
  hosts: 2,
  resource: { 'auto-promote': false },
  net: { protocol: 'C', 'connect-int': 1, 'verify-alg': 'crc32c' },
  disk: { 'al-extents': 67 },
  peerDevice: { 'resync-rate': 20000, 'c-min-rate': 0 },
  diskless: new Set(),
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

/** Those that are not in drbd.conf. */
function extraSetting(line: string): Partial<Layout> | undefined {
  const [name, ...words] = line.split(' ');
  if (line === 'promise availability') return { promisesAvailability: true };
  if (line === 'promise data') return { promisesAvailability: false };
  if (line === 'careful') return { isCareful: true };
  if (line === 'shared') return { isShared: true };
  if (line === 'garbage') return { hasGarbage: true };
  if (name === 'may-lose') return { mayLose: words.map(Number) };
  if (line === 'thin') return { isThin: true };
  if (name === 'spares') return { spares: words.map((word) => nodeIdOf(word)) };
  if (/^changes (healthy|degraded)( init)?$/.test(line))
    return {
      changes: { when: words[0] === 'healthy' ? 'healthy' : 'degraded', byInit: words[1] === 'init' },
    };
  if (line === 'no-take-over') return { awaitsPrimary: true };
  if (/^(luck|volumes|slots|blocks|wire) \d+$/.test(line)) return { [String(name)]: Number(words[0]) };
  return name === 'load' ? { load: loadOf(words) } : undefined;
}

/** These steps only look: no time passes, and the application does nothing. */
export const onlyLooks = (verb: string): boolean => verb === 'expect' || verb === 'reaches';

/** Of what follows the comma. */
function pauseOf(text: string): Pause | undefined {
  if (/^(\d+(\.\d+)? ms)?$/.test(text)) return Number(text.slice(0, -3));
  const [, condition] = /^until ([a-z]:? .+)$/.exec(text) ?? [];
  if (condition !== undefined) return { condition };
  const [, of, count, name, from = '', to = ''] =
    /^until (\S+) ([1-9]\d*)(?: (P_\w+) from (\w) to (\w))?$/.exec(text) ?? [];
  if (of === 'packet') return { packet: Number(count), ...(name && { only: { name, from, to } }) };
  const counted = COUNTED.find((one) => one === of && name === undefined);
  return counted && { of: counted, count: Number(count) };
}

export function parseStep(line: string): Step {
  if (line.startsWith('maybe ')) return { ...parseStep(line.slice('maybe '.length)), isOptional: true };
  // A line of a log may have commas.
  if (line.startsWith('reaches ')) return { verb: 'reaches', words: line.split(' ').slice(1), pause: 0 };
  const [, action = '', rest] = /^([^,]*)(?:, ?(.*))?$/.exec(line) ?? [];
  const [verb = '', ...words] = action.split(' ');
  const pause = rest === undefined && !onlyLooks(verb) ? 'settle' : pauseOf(rest ?? '');
  if (pause === undefined)
    throw new Error(
      `'${line}': after a comma comes nothing, 'N ms', 'until HOST: TEXT', 'until HOST FACT VALUE', 'until packet N P_NAME from HOST to HOST' or 'until packet|${COUNTED.join('|')} N', with N from 1`,
    );
  return { verb, words, pause };
}

function printAwaited(pause: Extract<Pause, object>): string {
  if ('condition' in pause) return pause.condition;
  if ('of' in pause) return `${pause.of} ${pause.count}`;
  const { packet, only } = pause;
  return `packet ${packet}${only ? ` ${only.name} from ${only.from} to ${only.to}` : ''}`;
}

export function printStep({ verb, words, pause, isOptional }: Step): string {
  const action = [...(isOptional === true ? ['maybe'] : []), verb, ...words].join(' ');
  if (pause === 'settle' || verb === 'reaches') return action;
  if (typeof pause === 'number') return pause === 0 ? `${action},` : `${action}, ${pause} ms`;
  return `${action}, until ${printAwaited(pause)}`;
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
    const [changed, extra] = [withSetting(settings, line), extraSetting(line)];
    if (changed !== undefined) settings = changed;
    else if (line.startsWith('manager ')) manager = nodeIdOf(line.split(' ')[1]);
    else if (extra !== undefined) extras = { ...extras, ...extra };
    else steps.push(parseStep(line));
  }
  settings = { ...settings, disk: { ...settings.disk, ...activityLogFor(extras.load) } };
  const byHand = manager === undefined && { isByHand: true, isCareful: true };
  return { layout: { ...layoutOf(settings, manager), ...byHand, ...extras }, steps };
}
