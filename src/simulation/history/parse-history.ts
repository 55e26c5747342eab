/** A history as text (docs/internals/simulation.md): how the cluster is set up, then one step a line. */
import { type NetOptions, type ResourceOptions } from '../../options/option-values';
import { type ClusterSettings } from '../cluster/cluster-settings';

/** What passes after a deed: milliseconds, the time to settle, until a host logs a text, or until a packet is about to arrive. */
export type Pause =
  number | 'settle' | { readonly host: string; readonly text: string } | { readonly packet: number };
export interface Step {
  readonly verb: string;
  readonly words: readonly string[];
  readonly pause: Pause;
}
export interface History {
  readonly settings: ClusterSettings;
  /** `manager a`: a cluster manager runs an application, at first on the host with this node id. */
  readonly manager?: number;
  readonly steps: readonly Step[];
}

/** Milliseconds in which hosts connect, sync and calm down. */
export const USUAL_PAUSE = 4000;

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
  quorum: false,
  copies: false,
  grows: false,
  reopens: false,
};

const netOptions = new Map<string, NetOptions>([
  ['protocol A', { protocol: 'A' }],
  ['protocol B', { protocol: 'B' }],
  ['csums-alg crc32c', { 'csums-alg': 'crc32c' }],
  ['connect-int 10', { 'connect-int': 10 }],
  ['rr-conflict retry-connect', { 'rr-conflict': 'retry-connect' }],
]);
const resourceOptions = new Map<string, ResourceOptions>([
  ['quorum majority', { quorum: 'majority' }],
  ['quorum all', { quorum: 'all' }],
  ['quorum-minimum-redundancy majority', { 'quorum-minimum-redundancy': 'majority' }],
  ['quorum-minimum-redundancy 1', { 'quorum-minimum-redundancy': 1 }],
  ['quorum-minimum-redundancy 2', { 'quorum-minimum-redundancy': 2 }],
  ['on-suspended-primary-outdated force-secondary', { 'on-suspended-primary-outdated': 'force-secondary' }],
  ['on-no-quorum io-error', { 'on-no-quorum': 'io-error' }],
  ['on-no-data-accessible suspend-io', { 'on-no-data-accessible': 'suspend-io' }],
  ['on-no-data-accessible io-error', { 'on-no-data-accessible': 'io-error' }],
]);

/** Hosts are a, b, c, ... */
export const nodeIdOf = (name = ''): number => (/^[a-z]$/.test(name) ? name.charCodeAt(0) - 97 : -1);

/** Undefined: the line is a step. */
function withSetting(settings: ClusterSettings, line: string): ClusterSettings | undefined {
  const [name, value] = line.split(' ');
  if (name === 'hosts') return { ...settings, hosts: Number(value) };
  if (name === 'diskless') return { ...settings, diskless: new Set([...settings.diskless, nodeIdOf(value)]) };
  if (!netOptions.has(line) && !resourceOptions.has(line)) return undefined;
  const resource = { ...settings.resource, ...resourceOptions.get(line) };
  return {
    ...settings,
    net: { ...settings.net, ...netOptions.get(line) },
    resource,
    quorum: 'quorum' in resource,
    copies: 'quorum-minimum-redundancy' in resource,
  };
}

export const letterOf = (nodeId: number): string => String.fromCharCode(97 + nodeId);

export function parseStep(line: string): Step {
  const parts = /^([^,]+)(,(?: ([\d.]+) ms| until (\w): (.+)| until packet (\d+))?)?$/.exec(line);
  if (parts === null)
    throw new Error(`'${line}': after a comma comes nothing, 'N ms', 'until HOST: TEXT' or 'until packet N'`);
  const [, deed = '', comma, milliseconds = '0', host, text = '', packet] = parts;
  const [verb = '', ...words] = deed.split(' ');
  if (host !== undefined) return { verb, words, pause: { host, text } };
  if (packet !== undefined) return { verb, words, pause: { packet: Number(packet) } };
  return { verb, words, pause: comma === undefined && verb !== 'expect' ? 'settle' : Number(milliseconds) };
}

export function printStep({ verb, words, pause }: Step): string {
  const deed = [verb, ...words].join(' ');
  if (pause === 'settle') return deed;
  if (typeof pause === 'number') return pause === 0 ? `${deed},` : `${deed}, ${pause} ms`;
  return `${deed}, until ${'packet' in pause ? `packet ${pause.packet}` : `${pause.host}: ${pause.text}`}`;
}

/** Lines end with a newline or with `;`. */
export function parseHistory(text: string): History {
  let settings = plain;
  let manager: number | undefined;
  const steps: Step[] = [];
  for (const whole of text.replace(/#.*/g, '').split(/[\n;]/)) {
    const line = whole.trim().replace(/\s+/g, ' ');
    if (line === '') continue;
    const changed = withSetting(settings, line);
    if (changed !== undefined) settings = changed;
    else if (line.startsWith('manager ')) manager = nodeIdOf(line.split(' ')[1]);
    else steps.push(parseStep(line));
  }
  return { settings, steps, ...(manager !== undefined && { manager }) };
}
