/** `[NAME.]FIELD=VALUE`, for any field of `lab status --json`, and whether all is well. */
import { LabError } from './lab-error';
import { diskText, type Json, type LabStatus, linkText } from './lab-status';

export interface Condition {
  /** Of a host, then of a resource or peer in it, as far as they are given. */
  readonly names: readonly string[];
  readonly field: string;
  readonly value: string;
  /** `!=`: anywhere it has another value. */
  readonly isNegated: boolean;
}

export function parseCondition(text: string, hosts: readonly string[]): Condition {
  const match = /^((?:[^.=!]+\.)*)([a-z][a-z0-9-]*)(!?=)(.*)$/i.exec(text);
  if (match === null) throw new LabError(`'${text}' is not a condition: write for example disk=UpToDate.`);
  const [, prefix = '', field = '', operator, value = ''] = match;
  const names = prefix.split('.').filter(Boolean);
  if (names.length > 0 && !hosts.some((host) => prefix.startsWith(`${host}.`)))
    throw new LabError(`'${text}' names no host of this lab. Its hosts are: ${hosts.join(' ')}`);
  return { names, field, value, isNegated: operator === '!=' };
}

interface Found {
  readonly host: string;
  readonly value: string;
}
/** What has no disk on purpose is not waited for. */
const isClient = (entries: readonly (readonly [string, Json])[], key: string): boolean =>
  entries.some(
    ([name, value]) => value === true && name === (key.startsWith('peer-') ? 'peer-client' : 'client'),
  );

/** Every value of that field below things with these names; `disk` stands for `disk-state`, too, and so on. */
function valuesOf(json: Json, field: string, names: readonly string[]): readonly string[] {
  if (typeof json !== 'object' || json === null) return [];
  if (isList(json)) return json.flatMap((one) => valuesOf(one, field, names));
  const entries = Object.entries(json);
  // A name may have dots of its own.
  const own = typeof json.name === 'string' ? json.name.split('.') : [];
  const left = own.every((part, index) => part === names[index]) ? names.slice(own.length) : names;
  return entries.flatMap(([key, value]) => {
    if (typeof value === 'object') return valuesOf(value, field, left);
    const isWanted = left.length === 0 && (key === field || key === `${field}-state`);
    return isWanted && !(key.endsWith('disk-state') && isClient(entries, key)) ? [String(value)] : [];
  });
}
const isList = (json: Json): json is readonly Json[] => Array.isArray(json);

function found({ hosts }: LabStatus, { names, field }: Pick<Condition, 'names' | 'field'>): readonly Found[] {
  return hosts.flatMap((host) => {
    const json = JSON.parse(JSON.stringify(host)) as Json;
    return valuesOf(
      json,
      field,
      names.flatMap((name) => name.split('.')),
    ).map((value) => ({ host: host.name, value }));
  });
}

/** Undefined if the condition holds; else what is there. */
export function whyNot(status: LabStatus, condition: Condition): string | undefined {
  const { field, value: wanted, isNegated } = condition;
  const values = found(status, condition);
  if (values.length === 0) return `nothing has a field '${field}'`;
  const others = values.filter(({ value }) => value !== wanted);
  if (isNegated) return others.length > 0 ? undefined : `${field} is ${wanted} everywhere`;
  if (others.length === 0) return undefined;
  return [...new Set(others.map(({ host, value }) => `${host} has ${field}=${value}`))].join(', ');
}

const HEALTHY: readonly (readonly [string, string])[] = [
  ['state', 'up'],
  ['connection', 'Connected'],
  ['disk', 'UpToDate'],
  ['peer-disk', 'UpToDate'],
  ['replication', 'Established'],
  ['suspended', 'false'],
];
/** Everything that is not as it should be. */
export function complaints(status: LabStatus): readonly string[] {
  const states = HEALTHY.flatMap(([field, value]) => {
    return found(status, { names: [], field })
      .filter((one) => one.value !== value)
      .map((one) => `${one.host}: ${field} is ${one.value}`);
  });
  const links = status.links.filter(({ link }) => link !== 'open').map(linkText);
  const disks = status.hosts.flatMap(({ name, disks: all }) =>
    all
      .map(diskText)
      .filter(Boolean)
      .map((text) => `${name}: ${text}`),
  );
  const empty = status.hosts
    .filter(({ state, resources }) => state === 'up' && resources.length === 0)
    .map(({ name }) => `${name}: no resource is up`);
  return [...new Set([...states, ...empty, ...links, ...disks])];
}
