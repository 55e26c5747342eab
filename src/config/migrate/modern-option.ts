import { textOf } from '../../language/tokens';
import { type OptionNode } from '../../language/tree';
import { deprecatedAlias, findOption, type OptionContext, type OptionSpec } from '../../options/catalogue';
import { checkConfigValue, describeProblem } from '../../options/value';
import { compressionLevel, diskAlias, droppedOption, modernSection } from '../legacy';

/** What becomes of a statement of an option section. */
export type Fate =
  | { readonly kind: 'keep' }
  | {
      readonly kind: 'rewrite';
      readonly name: string;
      readonly text: string;
      /** Where it differs from the one that was written. */
      readonly value?: string;
      readonly why?: string;
      /** Part of it becomes a statement of its own. */
      readonly also?: { readonly name: string; readonly text: string };
    }
  | {
      readonly kind: 'move';
      readonly section: string;
      readonly name: string;
      readonly text: string;
      readonly why?: string;
      /** A statement that keeps the meaning of this one. */
      readonly also?: string;
    }
  | { readonly kind: 'drop'; readonly why: string }
  /** It stays, and somebody has to look at it. */
  | { readonly kind: 'trouble'; readonly why: string };

const contexts: ReadonlyMap<string, readonly OptionContext[]> = new Map([
  ['net', ['show_net_options']],
  ['disk', ['attach', 'peer_device_options', 'device_options']],
  ['options', ['resource_options']],
  ['startup', ['startup_options']],
  ['handlers', ['handlers']],
  ['proxy', ['proxy_options']],
]);

function specIn(section: string, name: string): OptionSpec | undefined {
  for (const context of contexts.get(section) ?? []) {
    const spec = findOption(context, name);
    if (spec !== undefined) return spec;
  }
  return undefined;
}

const isKnown = (section: string, name: string): boolean => specIn(section, name) !== undefined;

/** Why DRBD 9 refuses a statement; undefined: it takes it. */
export function refusalOf(section: string, name: string, value: string | undefined): string | undefined {
  if (!contexts.has(section) || name === 'stacked-timeouts') return undefined;
  const spec = specIn(section, name);
  if (spec === undefined) return `DRBD 9 has no such option in ${section} { }`;
  const problem = value === undefined ? undefined : checkConfigValue(spec, value);
  return problem === undefined
    ? undefined
    : `its value is ${describeProblem(problem).split('\n', 1)[0] ?? ''}`;
}

interface Words {
  readonly name: string;
  readonly value: string | undefined;
  readonly negated: boolean;
}

function wordsOf(node: OptionNode): Words {
  const written = textOf(node.name);
  const negated = written.startsWith('no-');
  const value = node.value?.image ?? (negated ? 'no' : undefined);
  return { name: negated ? written.slice(3) : written, value, negated };
}

function statement(name: string, value: string | undefined): string {
  return value === undefined ? `${name};` : `${name} ${value};`;
}

const unfenceScript = /\/crm-unfence-peer\.sh/;

/**
 * after-resync-target runs on the target, unfence-peer on the source: of several commands, only the one that lifts a fence
 * may change its host. Undefined: not a plain list of commands.
 */
function splitAfterResync(value: string): Fate | undefined {
  const quote = value.startsWith('"') ? '"' : '';
  const commands = (quote === '' ? value : value.slice(1, -1)).split(';').map((command) => command.trim());
  if (commands.some((command) => /["'`\\|&<>(){}$]/.test(command))) return undefined;
  const unfences = commands.filter((command) => unfenceScript.test(command));
  const others = commands.filter((command) => command !== '' && !unfences.includes(command));
  const text = (list: readonly string[]): string => `${quote}${list.join('; ')}${quote}`;
  const unfence = text(unfences).replaceAll('/crm-unfence-peer.sh', '/crm-unfence-peer.9.sh');
  const also = { name: 'unfence-peer', text: statement('unfence-peer', unfence) };
  if (others.length === 0) return { kind: 'rewrite', ...also };
  const name = 'after-resync-target';
  return { kind: 'rewrite', name, text: statement(name, text(others)), also };
}

const fenceScript = /\/crm-(un)?fence-peer\.sh/;

/** Handlers: names of 8.3, and the scripts of 8.4 that have a successor (drbdadm.md 13). */
function modernHandler({ name, value = '' }: Words): Fate {
  const script = value.replace(fenceScript, '/crm-$1fence-peer.9.sh');
  if (name === 'after-resync-target' && unfenceScript.test(value)) {
    const why =
      'move crm-unfence-peer.9.sh to the unfence-peer handler, and keep the rest of this command here';
    return splitAfterResync(value) ?? { kind: 'trouble', why };
  }
  const modern = name === 'outdate-peer' ? 'fence-peer' : name;
  if (modern === 'fence-peer' && value.includes('drbd-peer-outdater'))
    return { kind: 'trouble', why: 'dopd is gone: choose another fence-peer program, or quorum' };
  if (modern === name && script === value) return { kind: 'keep' };
  return { kind: 'rewrite', name: modern, text: statement(modern, script) };
}

function modernNet({ name, value = '' }: Words): Fate {
  if (name === 'discard-my-data')
    return { kind: 'drop', why: "run 'drbdadm connect --discard-my-data' instead when you need it" };
  if (name === 'after-sb-0pri' && value.startsWith('discard-node-'))
    return {
      kind: 'rewrite',
      name,
      text: statement(name, 'disconnect'),
      why: 'DRBD 9 takes no node name here: it disconnects, and you resolve the split brain by hand',
    };
  return { kind: 'keep' };
}

function modernDisk({ name, value }: Words): Fate {
  if (name === 'fencing') return { kind: 'move', section: 'net', name, text: statement(name, value) };
  const modern = diskAlias(name);
  if (modern === undefined) {
    // 8.3 had here what belongs to the whole resource.
    const section = isKnown('disk', name) ? undefined : modernSection(name);
    return section === undefined
      ? { kind: 'keep' }
      : { kind: 'move', section, name, text: statement(name, value) };
  }
  return { kind: 'rewrite', name: modern, text: statement(modern, value) };
}

function modernSyncer({ name, value }: Words, hasController: boolean): Fate {
  const modern = deprecatedAlias(name) ?? name;
  const section = modernSection(modern);
  if (section === undefined) return { kind: 'trouble', why: 'DRBD 9 has no such option' };
  const text = statement(modern, value);
  if (modern !== 'resync-rate' || hasController) return { kind: 'move', section, name: modern, text };
  const why =
    'this rate limited a resync; in DRBD 9 it does so only with the resync controller off (c-plan-ahead 0)';
  return { kind: 'move', section, name: modern, text, also: 'c-plan-ahead 0;', why };
}

function modernProxy({ name, value = 'on' }: Words): Fate {
  const level = compressionLevel(name, value.replaceAll('"', ''));
  return level === undefined
    ? { kind: 'keep' }
    : { kind: 'rewrite', name, value: level, text: statement(name, level) };
}

function bySection(section: string, words: Words, hasController: boolean): Fate {
  switch (section) {
    case 'syncer':
      return modernSyncer(words, hasController);
    case 'disk':
      return modernDisk(words);
    case 'net':
      return modernNet(words);
    case 'handlers':
      return modernHandler(words);
    case 'proxy':
      return modernProxy(words);
    default:
      return { kind: 'keep' };
  }
}

/** What DRBD 9 wants instead of an option of 8.3 or 8.4 in this section; `hasController`: c-plan-ahead is set. */
export function fateOf(section: string, node: OptionNode, hasController: boolean): Fate {
  const words = wordsOf(node);
  const dropped = droppedOption(section, words.name);
  if (dropped !== undefined) return { kind: 'drop', why: dropped };
  const fate = bySection(section, words, hasController);
  if (fate.kind !== 'keep' || !words.negated) return fate;
  return { kind: 'rewrite', name: words.name, text: statement(words.name, words.value) };
}
