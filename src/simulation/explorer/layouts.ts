/** The layouts for which the README makes its promise, with the options that `udrbd init` writes, as the settings of a history. */

const OPTIONS = [
  'quorum majority',
  'on-suspended-primary-outdated force-secondary',
  'rr-conflict retry-connect',
  'connect-int 10',
];
const SUSPEND = ['on-no-data-accessible suspend-io'];
const ERRORS = ['on-no-quorum io-error', 'on-no-data-accessible io-error'];
const MOST_DISKS = 'quorum-minimum-redundancy majority';

const TWO_DISKS = {
  tiebreaker: ['hosts 3', 'diskless c', ...OPTIONS, 'manager a'],
  'two-disks-client': ['hosts 3', 'diskless c', ...OPTIONS, 'manager c'],
};
const ALL = {
  'three-disks': ['hosts 3', ...OPTIONS, MOST_DISKS, 'manager a'],
  ...TWO_DISKS,
  'three-disks-client': ['hosts 4', 'diskless d', ...OPTIONS, MOST_DISKS, 'manager d'],
};

const variant = (bases: Record<string, string[]>, suffix: string, options: readonly string[]) =>
  Object.entries(bases).map(([name, lines]) => [`${name}${suffix}`, [...options, ...lines]] as const);

export const layouts: ReadonlyMap<string, readonly string[]> = new Map([
  ...variant(ALL, '', SUSPEND),
  ...variant(ALL, '-io-error', ERRORS),
  // I/O stops while either disk is missing.
  ...variant(TWO_DISKS, '-both', [...SUSPEND, 'quorum-minimum-redundancy 2']),
]);
