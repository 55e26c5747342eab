/**
 * The clusters that users get, as the settings of a history. test/simulation/layouts.test.ts compares their options with
 * the text that `udrbd init` writes.
 */
interface Shape {
  readonly disks: number;
  /** One more node, which is diskless. A client is the first Primary. */
  readonly diskless?: 'tiebreaker' | 'client';
}

const SHAPES: Readonly<Record<string, Shape>> = {
  'three-disks': { disks: 3 },
  tiebreaker: { disks: 2, diskless: 'tiebreaker' },
  'two-disks-client': { disks: 2, diskless: 'client' },
  'three-disks-client': { disks: 3, diskless: 'client' },
  'four-disks': { disks: 4 },
  'four-disks-client': { disks: 4, diskless: 'client' },
  'five-disks': { disks: 5 },
};

/** `connect-int` is DRBD's default, which a history has to ask for. */
const QUORUM = [
  'quorum majority',
  'on-suspended-primary-outdated force-secondary',
  'rr-conflict retry-connect',
  'connect-int 10',
];
const AUTHENTICATED = ['protocol C', 'shared-secret secret'];
const OF_INIT = [
  ...QUORUM,
  ...AUTHENTICATED,
  'cram-hmac-alg sha256',
  'verify-alg sha256',
  'disk-timeout 600',
  'socket-check-timeout 1',
];
const SUSPENDS = ['on-no-quorum suspend-io', 'on-no-data-accessible suspend-io', 'auto-promote yes'];
const FAILS = ['on-no-quorum io-error', 'on-no-data-accessible io-error', 'auto-promote no'];

function variantsOf({ disks }: Shape): Record<string, readonly string[]> {
  const most = disks > 2 ? ['quorum-minimum-redundancy majority'] : [];
  return {
    '': [...OF_INIT, ...SUSPENDS, ...most],
    // With --manager.
    '-io-error': [...OF_INIT, ...FAILS, ...most],
    '-linstor': [...QUORUM, ...AUTHENTICATED, ...SUSPENDS, 'cram-hmac-alg sha1'],
    // What the comments in init's text offer.
    ...(disks === 2 && { '-both': [...OF_INIT, ...SUSPENDS, 'quorum-minimum-redundancy 2'] }),
    ...(disks === 4 && { '-two-copies': [...OF_INIT, ...FAILS, 'quorum-minimum-redundancy 2'] }),
  };
}

function nodesOf({ disks, diskless }: Shape): string[] {
  const last = String.fromCharCode(97 + disks);
  if (diskless === undefined) return [`hosts ${disks}`, 'manager a'];
  return [`hosts ${disks + 1}`, `diskless ${last}`, `manager ${diskless === 'client' ? last : 'a'}`];
}

export const layouts: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries(SHAPES).flatMap(([name, shape]) =>
    Object.entries(variantsOf(shape)).map(
      ([suffix, options]) =>
        [name + suffix, [...options, ...nodesOf(shape), 'promise availability']] as const,
    ),
  ),
);

/** These, and some without quorum: with DRBD's defaults and a careful administrator, or with a manager that relies on fencing. */
export const allLayouts: ReadonlyMap<string, readonly string[]> = new Map([
  ...layouts,
  ['two-defaults', ['hosts 2', 'manager a', 'careful']],
  ['three-defaults', ['hosts 3', 'manager a', 'careful']],
  ['four-defaults', ['hosts 4', 'manager a', 'careful']],
  ['five-defaults', ['hosts 5', 'manager a', 'careful']],
  ['two-stonith', ['hosts 2', 'manager a', 'fencing resource-and-stonith']],
  ['three-stonith', ['hosts 3', 'manager a', 'fencing resource-and-stonith']],
]);

/** All but the nodes and the options of quorum. */
const DETAILS =
  /^(protocol|shared-secret|cram-hmac-alg|verify-alg|disk-timeout|socket-check-timeout|auto-promote|promise)\b/;

export const withoutDetails = (lines: readonly string[]): string[] =>
  lines.filter((line) => !DETAILS.test(line));

/** Those of the README's promise, with only the options that it names. */
export const promisedLayouts: ReadonlyMap<string, readonly string[]> = new Map(
  [...layouts]
    .filter(([name]) => !/^(four|five)|-linstor$/.test(name))
    .map(([name, lines]) => [name, withoutDetails(lines)]),
);
