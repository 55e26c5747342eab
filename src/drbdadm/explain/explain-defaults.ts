/** `explain RES [OPTION]` for people: defaults, units, and what each option does. */
import { nearestWord } from '../../config/nearest-word';
import { type Resource } from '../../config/model';
import { durationText, sizeText } from '../../diagnosis/quantities';
import { allOptions, optionsInGroup, whyWithoutEffect } from '../../options/catalogue';
import { type OptionSpec, type Scale } from '../../options/option-spec';
import { defaultText, parseConfigValue } from '../../options/value';
import { optionPlace, optionScopes, type OptionScope, writtenValue } from './explain-command';
import { descriptions, filled } from '../help/command-help';

interface Row {
  readonly spec: OptionSpec | undefined;
  readonly name: string;
  readonly value: string;
  readonly place: string;
}

/** Scopes with the same rows: a connection is set like its neighbours more often than not. */
interface Block {
  readonly names: string[];
  readonly rows: readonly Row[];
}

const BYTES: Readonly<Record<Scale, number>> = { '1': 1, '': 1, s: 512, k: 1024 };
const SECTOR = 512;

function bytesText(bytes: number): string {
  return bytes < 1024 ? `${bytes} bytes` : sizeText(bytes / SECTOR);
}

/** What a number with a unit amounts to; undefined: the value says it all. */
export function quantityText(spec: OptionSpec, text: string): string | undefined {
  if (spec.kind !== 'number') return undefined;
  const value = parseConfigValue(spec, text);
  if (typeof value !== 'number' || value === 0) return undefined;
  switch (spec.unit) {
    case 'seconds':
      return durationText(value);
    case '1/10 seconds':
      return value % 10 === 0 ? durationText(value / 10) : `${value / 10} s`;
    case 'milliseconds':
      return `${value} ms`;
    case 'bytes':
      return bytesText(value * BYTES[spec.scale]);
    case 'bytes/second':
      return `${bytesText(value * BYTES[spec.scale])}/s`;
    default:
      return undefined;
  }
}

function shownValue(spec: OptionSpec | undefined, value: string): string {
  const quantity = spec === undefined ? undefined : quantityText(spec, value);
  return quantity === undefined ? value : `${value} (${quantity})`;
}

/** A flag that nobody gave says nothing; what has no value has no default. */
function defaultRow(spec: OptionSpec): readonly Row[] {
  const { name, kind, internal } = spec;
  if (internal || ['flag', 'switch', 'plugin-list', 'ignored-legacy'].includes(kind)) return [];
  const value = defaultText(spec) ?? '';
  return [{ spec, name, value: value === '' ? 'none' : shownValue(spec, value), place: 'default' }];
}

function rowsOf(scope: OptionScope, wanted: string | undefined): readonly Row[] {
  const specs = scope.groups.flatMap(optionsInGroup);
  const set = scope.options.map((option): Row => {
    const spec = specs.find(({ name }) => name === option.name);
    return {
      spec,
      name: option.name,
      value: shownValue(spec, writtenValue(option)),
      place: optionPlace(option),
    };
  });
  const names = new Set(set.map(({ name }) => name));
  const others = specs.filter(({ name }) => !names.has(name)).flatMap(defaultRow);
  return [...set, ...others].filter(({ name }) => wanted === undefined || name === wanted);
}

function blocksOf(resource: Resource, wanted: string | undefined): readonly Block[] {
  const blocks = new Map<string, Block>();
  for (const scope of optionScopes(resource)) {
    const rows = rowsOf(scope, wanted);
    if (rows.length === 0) continue;
    const key = JSON.stringify(rows.map(({ spec, name, value, place }) => [spec?.id, name, value, place]));
    const known = blocks.get(key);
    if (known === undefined) blocks.set(key, { names: [scope.name], rows });
    else known.names.push(scope.name);
  }
  return [...blocks.values()];
}

/** Undefined: the option is none of a resource. What an option does is said where it comes first. */
export function explainWithDefaults(
  resource: Resource,
  wanted: string | undefined,
  ownDirectory: string,
): string | undefined {
  const blocks = blocksOf(resource, wanted);
  if (blocks.length === 0) return undefined;
  const rows = blocks.flatMap((block) => block.rows);
  const width = (text: (row: Row) => string): number =>
    rows.reduce((most, row) => Math.max(most, Math.min(text(row).length, 32)), 0);
  const widths = [width(({ name }) => name), width(({ value }) => value)] as const;
  const words = descriptions(ownDirectory);
  const said = new Set<string>();
  const rowText = ({ spec, name, value, place }: Row): string => {
    const line = `  ${name.padEnd(widths[0])}  ${value.padEnd(widths[1])}  ${place}\n`;
    const description = spec === undefined ? undefined : words[spec.id];
    if (spec === undefined || typeof description !== 'string' || said.has(spec.id)) return line;
    said.add(spec.id);
    const why = whyWithoutEffect(spec.id);
    return (
      line + filled(why === undefined ? description : `${description} No effect in udrbd: ${why}.`, '      ')
    );
  };
  return blocks
    .map((block) => `${filled(block.names.join(', '), '')}${block.rows.map(rowText).join('')}`)
    .join('\n');
}

/** What is wrong with the name of an option that is set nowhere; undefined: there is such an option. */
export function unknownOption(name: string): string | undefined {
  const known = allOptions().filter(({ configSections }) => configSections.length > 0);
  if (known.some((option) => option.name === name)) return undefined;
  const names = [...new Set(known.filter(({ internal }) => !internal).map((option) => option.name))];
  const near = nearestWord(name, names);
  const advice = near === undefined ? 'see drbd.conf(5)' : `did you mean '${near}'?`;
  return `there is no option '${name}': ${advice}`;
}
