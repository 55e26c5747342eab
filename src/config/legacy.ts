import { textOf, type Token } from '../language/tokens';
import { type BecomePrimaryNode, type OptionNode, type OptionsNode } from '../language/tree';
import { deprecatedAlias, findOption } from '../options/catalogue';
import { isLocalName } from './host-names';
import { type OptionSetting } from './model';
import { type Reading, tokenOrigin } from './reading';

/** One warning for one legacy form, with the line to write today. */
export function warnLegacy(reading: Reading, token: Token, id: string, old: string, modern: string): void {
  const origin = tokenOrigin(reading, token);
  reading.report.warn(
    `legacy-${id}`,
    origin,
    `${origin.display}:${origin.line}: Warning: '${old}' is deprecated, write '${modern}'.`,
    { token, suggestion: modern },
  );
}

/** `NAME VALUE;` as it was written. */
export function optionText(node: OptionNode, name = textOf(node.name)): string {
  return node.value === undefined ? `${name};` : `${name} ${node.value.image};`;
}

export function legacyBecomePrimary(reading: Reading, node: BecomePrimaryNode): void {
  const words = [textOf(node.name), ...node.words.map((word) => word.image)].join(' ');
  warnLegacy(reading, node.name, 'become-primary-on', `${words};`, 'options { auto-promote yes; }');
}

/** Section keyword of today for each context that `syncer {}` mixes, in the order in which they are asked. */
export const syncerContexts = [
  ['show_net_options', 'net'],
  ['attach', 'disk'],
  ['resource_options', 'options'],
  ['peer_device_options', 'disk'],
] as const;

/** The section of today for an option of `syncer {}`, by its name of today. */
export function modernSection(name: string): string | undefined {
  return syncerContexts.find(([context]) => findOption(context, name) !== undefined)?.[1];
}

/** Names of 8.3 that 8.4 took in `disk {}`, too. */
export function diskAlias(name: string): string | undefined {
  return name === 'rate' || name === 'after' ? deprecatedAlias(name) : undefined;
}

export function warnDiskAliases(reading: Reading, node: OptionsNode): void {
  for (const item of node.items) {
    const modern = item.kind === 'option' ? diskAlias(textOf(item.name)) : undefined;
    if (item.kind !== 'option' || modern === undefined) continue;
    const old = `disk { ${optionText(item)} }`;
    warnLegacy(reading, item.name, 'disk', old, `disk { ${optionText(item, modern)} }`);
  }
}

/** The proxy's `compression` was a switch in 8.3 and 8.4, and is a level of zlib today. Undefined: it is no switch. */
export function compressionLevel(name: string, value: string): string | undefined {
  if (name !== 'compression') return undefined;
  return /^(on|yes)$/i.test(value) ? '6' : /^(off|no)$/i.test(value) ? '0' : undefined;
}

/** The value of an option on this host: `discard-node-NAME` of 8.4 means discard-local there, discard-remote elsewhere. */
export function modernValue(reading: Reading, node: OptionNode, name: string, value: string): string {
  const level = compressionLevel(name, value);
  if (level !== undefined) {
    warnLegacy(reading, node.name, 'compression', optionText(node), `${name} ${level};`);
    return level;
  }
  const host = name === 'after-sb-0pri' ? /^discard-node-(.+)/.exec(value)?.[1] : undefined;
  if (host === undefined) return value;
  const modern = `${name} discard-local;' on ${host} and elsewhere '${name} discard-remote;`;
  warnLegacy(reading, node.name, 'discard-node', optionText(node), modern);
  return isLocalName(host, reading.nodeName) ? 'discard-local' : 'discard-remote';
}

const FENCING_POLICIES = ['dont-care', 'resource-only', 'resource-and-stonith'];

/** In 8.4 each volume may have a fencing policy, and the strictest one applies to the connection. */
export function adoptFencing(reading: Reading, fencing: OptionSetting, net: OptionSetting[]): void {
  const { origin, value } = fencing;
  reading.report.warn(
    'legacy-fencing',
    origin,
    `${origin.display}:${origin.line}: Warning: 'fencing' in a volume is deprecated, write 'net { fencing ${value}; }'.`,
    { suggestion: `net { fencing ${value}; }` },
  );
  const at = net.findIndex(({ name }) => name === 'fencing');
  if (at < 0) net.push(fencing);
  else if (FENCING_POLICIES.indexOf(value) > FENCING_POLICIES.indexOf(net[at]?.value ?? ''))
    net[at] = fencing;
}

const slowsProbes = 'the resync controller (c-plan-ahead) replaces it';

/** Options of 8.3 and 8.4 that DRBD 9 knows no more and does not need, and why (config-language.md 11). */
const droppedOptions: ReadonlyMap<string, string> = new Map([
  ['net unplug-watermark', 'the kernel unplugs by itself'],
  ['disk max-bio-bvecs', 'the kernel splits requests by itself'],
  ['disk use-bmbv', 'the limits of the backing device are detected automatically'],
  ['syncer delay-probe-volume', slowsProbes],
  ['syncer delay-probe-interval', slowsProbes],
  ['syncer throttle-threshold', slowsProbes],
  ['syncer hold-off-threshold', slowsProbes],
]);

/** Why an option of this section may be left out today; undefined: it is none of those. */
export function droppedOption(section: string, name: string): string | undefined {
  return droppedOptions.get(`${section} ${name}`);
}

/** True if this was an option of old that may be left out: then it was warned about. */
export function dropLegacyOption(
  reading: Reading,
  node: OptionNode,
  section: string | undefined,
  name: string,
): boolean {
  const reason = section === undefined ? undefined : droppedOption(section, name);
  if (reason === undefined) return false;
  const origin = tokenOrigin(reading, node.name);
  reading.report.warn(
    'legacy-dropped',
    origin,
    `${origin.display}:${origin.line}: Warning: '${optionText(node)}' has no effect any more: remove it, ${reason}.`,
    { token: node.name },
  );
  return true;
}
