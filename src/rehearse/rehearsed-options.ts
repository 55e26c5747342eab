/** The options that decide what a cluster does after a fault. Those for speed, size and encryption are left out. */
import { checkConfigValue, describeProblem } from '../options/value';
import { type ClusterSettings, type Layout } from '../simulation/cluster/layout';
import { type OptionGroup, optionOf, optionValue } from '../simulation/cluster/option-groups';
import { RehearsalError } from './rehearsal-error';

interface Setting {
  readonly name: string;
  readonly value: string;
}

interface Rehearsed<Options> {
  readonly names: readonly (keyof Options & string)[];
  readonly fixed: Options;
}

const groups: { readonly [G in OptionGroup]: Rehearsed<ClusterSettings[G]> } = {
  resource: {
    names: [
      'quorum',
      'quorum-minimum-redundancy',
      'on-no-quorum',
      'on-no-data-accessible',
      'on-suspended-primary-outdated',
      'twopc-timeout',
      'twopc-retry-timeout',
    ],
    fixed: { 'auto-promote': false },
  },
  net: {
    names: [
      'protocol',
      'fencing',
      'after-sb-0pri',
      'after-sb-1pri',
      'after-sb-2pri',
      'always-asbp',
      'rr-conflict',
      'allow-two-primaries',
      'allow-remote-read',
      'timeout',
      'ko-count',
      'ping-int',
      'ping-timeout',
      'connect-int',
      'socket-check-timeout',
    ],
    fixed: {},
  },
  disk: {
    names: ['on-io-error', 'disk-flushes', 'md-flushes', 'al-updates', 'read-balancing'],
    fixed: { 'al-extents': 67 },
  },
  peerDevice: {
    names: ['bitmap', 'peer-tiebreaker'],
    fixed: { 'resync-rate': 20000, 'c-min-rate': 0 },
  },
};

const isRehearsed = (group: OptionGroup, name: string): boolean =>
  groups[group].names.some((one) => one === name);

function valuesOf(group: OptionGroup, settings: readonly Setting[]): object {
  const entries = settings.flatMap(({ name, value }) => {
    const parsed = isRehearsed(group, name) ? optionValue(group, name, value) : undefined;
    return parsed === undefined ? [] : [[name, parsed] as const];
  });
  // In one order, so that nodes with the same options look the same.
  return Object.fromEntries(entries.sort(([one], [two]) => one.localeCompare(two)));
}

export const rehearsedOptions = <G extends OptionGroup>(
  group: G,
  settings: readonly Setting[],
): ClusterSettings[G] => ({
  ...groups[group].fixed,
  ...valuesOf(group, settings),
});

/** `quorum majority`, `quorum=majority`, or several of them with `;` between. */
export function parseChanges(text: string): Setting[] {
  const statements = text.split(';').filter((one) => one.trim() !== '');
  return (statements.length > 0 ? statements : [text]).map((statement) => {
    const [, name = '', value = ''] = /^\s*([^\s=]+)[\s=]*"?(.*?)"?\s*$/.exec(statement) ?? [];
    const changeable = ['resource', 'net', 'disk'] as const;
    const group = changeable.find((one) => isRehearsed(one, name));
    const option = group && optionOf(group, name);
    if (option === undefined) {
      const known = changeable.flatMap((one): readonly string[] => groups[one].names).join(', ');
      throw new RehearsalError(
        `--try '${statement.trim()}': a rehearsal depends on these options only: ${known}.`,
      );
    }
    const setting = { name, value: value === '' && option.kind === 'boolean' ? 'yes' : value };
    const problem = checkConfigValue(option, setting.value);
    if (problem !== undefined)
      throw new RehearsalError(`--try '${statement.trim()}': the value is ${describeProblem(problem)}`);
    return setting;
  });
}

/** With these options on every node. A fencing policy is taken to come with a handler. */
export function withChanges(layout: Layout, changes: readonly Setting[]): Layout {
  const nodes = layout.nodes.map((node) => ({
    ...node,
    resource: { ...node.resource, ...valuesOf('resource', changes) },
    disk: { ...node.disk, ...valuesOf('disk', changes) },
    connections: node.connections.map((one) => ({
      ...one,
      net: { ...one.net, ...valuesOf('net', changes) },
    })),
    hasFenceHandler: node.hasFenceHandler || changes.some(({ name }) => name === 'fencing'),
  }));
  return { ...layout, nodes };
}
