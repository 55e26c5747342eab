/** The layouts for which the README makes its promise, as the settings of a history. */

const OPTIONS = [
  'quorum majority',
  'on-no-data-accessible suspend-io',
  'on-suspended-primary-outdated force-secondary',
  'rr-conflict retry-connect',
  'connect-int 10',
];
const TWO_COPIES = 'quorum-minimum-redundancy 2';

const suspending: Readonly<Record<string, readonly string[]>> = {
  'three-disks': ['hosts 3', ...OPTIONS, TWO_COPIES, 'manager a'],
  tiebreaker: ['hosts 3', 'diskless c', ...OPTIONS, 'manager a'],
  'two-disks-client': ['hosts 3', 'diskless c', ...OPTIONS, 'manager c'],
  'three-disks-client': ['hosts 4', 'diskless d', ...OPTIONS, TWO_COPIES, 'manager d'],
};

/** Each also with errors in place of suspended I/O. */
export const layouts: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries(suspending).flatMap(([name, lines]) => [
    [name, lines] as const,
    [`${name}-io-error`, ['on-no-quorum io-error', ...lines]] as const,
  ]),
);
