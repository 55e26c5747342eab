/** `[NAME.]FIELD=VALUE`, for any field of `lab status --json`, and whether all is well. */
import { nearestWord } from '../config/nearest-word';
import { LabError } from './lab-error';
import { diskText, type Json, type LabStatus, linkText } from './lab-status';
import { isList, type JsonObject } from './resource-members';
import { fieldName, matcher, statusFields, SUSPENSIONS, valuesText } from './status-fields';

export interface Condition {
  /** Of a host, then of a resource or peer in it, as far as they are given. */
  readonly names: readonly string[];
  readonly field: string;
  readonly value: string;
  /** `!=`: anywhere it has another value. */
  readonly isNegated: boolean;
}

/** Throws for what cannot occur: with `!=` that would always hold. */
function matcherOf({ field, value }: Condition): (value: string) => boolean {
  const values = statusFields.get(field);
  if (values === undefined) {
    const near = nearestWord(field, [...statusFields.keys()]);
    const hint =
      near === undefined ? "'udrbd lab status --json' shows the fields." : `Did you mean '${near}'?`;
    throw new LabError(`The status has no field '${field}'. ${hint}`);
  }
  const matches = matcher(values, value);
  if (matches === undefined)
    throw new LabError(`${field} is never '${value}'. It can be ${valuesText(values)}.`);
  return matches;
}

export function parseCondition(text: string, hosts: readonly string[]): Condition {
  const match = /^((?:[^.=!]+\.)*)([a-z][\w-]*)(!?=)(.*)$/i.exec(text);
  if (match === null) throw new LabError(`'${text}' is not a condition: write for example disk=UpToDate.`);
  const [, prefix = '', field = '', operator, value = ''] = match;
  const names = prefix.split('.').filter(Boolean);
  if (names.length > 0 && !hosts.some((host) => prefix.startsWith(`${host}.`)))
    throw new LabError(`'${text}' names no host of this lab. Its hosts are: ${hosts.join(' ')}`);
  const condition = { names, field: fieldName(field), value, isNegated: operator === '!=' };
  matcherOf(condition);
  return condition;
}

interface Found {
  readonly host: string;
  readonly value: string;
}

/** The value of a field as the text of the status has it; none for the disk of what has no disk on purpose. */
function wordsOf(json: JsonObject, key: string): readonly string[] {
  if (key.endsWith('disk-state') && (json.client ?? json['peer-client']) === true) return [];
  if (key === 'suspended')
    return [SUSPENSIONS.filter((why) => json[`suspended-${why}`] === true).join() || 'no'];
  const value = json[key];
  return [typeof value === 'boolean' ? (value ? 'yes' : 'no') : String(value)];
}

/** Every value of that field below things with these names. */
function valuesOf(json: Json, field: string, names: readonly string[]): readonly string[] {
  if (typeof json !== 'object' || json === null) return [];
  if (isList(json)) return json.flatMap((one) => valuesOf(one, field, names));
  // A name may have dots of its own.
  const own = typeof json.name === 'string' ? json.name.split('.') : [];
  const left = own.every((part, index) => part === names[index]) ? names.slice(own.length) : names;
  // In the line of a peer, the text has `role` for `peer-role`.
  const wanted = left.length < names.length && `peer-${field}` in json ? `peer-${field}` : field;
  return Object.entries(json).flatMap(([key, value]) => {
    if (typeof value === 'object') return valuesOf(value, field, left);
    return left.length === 0 && fieldName(key) === wanted ? wordsOf(json, key) : [];
  });
}

/** The first name is a host's, though a peer of that name exists, too. */
const hostsNamed = ({ hosts }: LabStatus, names: readonly string[]): LabStatus['hosts'] =>
  hosts.filter(({ name }) => names.length === 0 || `${names.join('.')}.`.startsWith(`${name}.`));

function found(status: LabStatus, { names, field }: Pick<Condition, 'names' | 'field'>): readonly Found[] {
  return hostsNamed(status, names).flatMap((host) => {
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
  const { names, field, value: wanted, isNegated } = condition;
  const values = found(status, condition);
  const matches = matcherOf(condition);
  const others = values.filter(({ value }) => !matches(value));
  if (isNegated && others.length > 0) return undefined;
  const unasked = hostsNamed(status, names)
    .filter(({ name, state }) => state !== 'up' && !values.some(({ host }) => host === name))
    .map(({ name, state }) => `${name} is ${state}, so its ${field} is unknown`);
  const wrong = [...others.map(({ host, value }) => `${host} has ${field}=${value}`), ...unasked];
  if (wrong.length > 0) return [...new Set(wrong)].join(', ');
  if (values.length === 0)
    return `nothing ${names.length === 0 ? '' : `named ${names.join('.')} `}has a field '${field}'`;
  return isNegated ? `${field} is ${wanted} everywhere` : undefined;
}

const HEALTHY: readonly (readonly [string, string])[] = [
  ['state', 'up'],
  ['connection', 'Connected'],
  ['disk', 'UpToDate'],
  ['peer-disk', 'UpToDate'],
  ['replication', 'Established'],
  ['suspended', 'no'],
];
/** Everything that is not as it should be. */
export function complaints(status: LabStatus, mayBeEmpty = false): readonly string[] {
  const wrong = HEALTHY.flatMap(([field, value]) =>
    found(status, { names: [], field })
      .filter((one) => one.value !== value)
      .map((one) => ({ ...one, field })),
  );
  // What a peer says of itself, or follows from a lost connection, is said once.
  const isEcho = ({ host, field, value }: (typeof wrong)[number]): boolean =>
    value === 'DUnknown' || value === 'Off'
      ? wrong.some((one) => one.host === host && one.field === 'connection')
      : field === 'peer-disk' && wrong.some((one) => one.field === 'disk' && one.value === value);
  const states = wrong
    .filter((one) => !isEcho(one))
    .map(({ host, field, value }) => `${host}: ${field} is ${value}`);
  const links = status.links.filter(({ link }) => link !== 'open').map(linkText);
  const disks = status.hosts.flatMap(({ name, disks: all }) =>
    all
      .map(diskText)
      .filter(Boolean)
      .map((text) => `${name}: ${text}`),
  );
  const empty = status.hosts
    .filter(({ state, resources }) => !mayBeEmpty && state === 'up' && resources.length === 0)
    .map(({ name }) => `${name}: no resource is up`);
  return [...new Set([...states, ...empty, ...links, ...disks])];
}
