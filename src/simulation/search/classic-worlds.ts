/** Worlds without quorum, as DRBD's defaults have it. A careful administrator promotes, or a manager that relies on fencing. */
import { type ManagedCluster } from '../managed/managed-cluster';
import { type RandomStream } from '../world/random-stream';
import { type World } from './world';

const TWO = ['two-defaults'];
const FEW = ['two-defaults', 'two-defaults', 'three-defaults'];
const ANY = [...FEW, ...FEW, 'three-defaults', 'four-defaults', 'five-defaults'];

/** Blocks of 4 KiB in 1 TiB. */
const TERABYTE = 2 ** 28;

const sometimes = (random: RandomStream, share: number, ...lines: string[]): string[] =>
  random.chance(share) ? lines : [];

const drawOptions = (random: RandomStream): string[] => [
  `ping-int ${random.between(1, 10)}`,
  `connect-int ${random.between(1, 5)}`,
  `ping-timeout ${random.between(3, 10)}`,
  `timeout ${random.between(10, 60)}`,
  `max-epoch-size ${random.pick([1, 4, 2048])}`,
  ...sometimes(random, 0.5, 'auto-promote yes'),
  ...sometimes(random, 0.3, 'on-no-data-accessible suspend-io'),
  ...sometimes(random, 0.3, 'cram-hmac-alg sha1', 'shared-secret secret'),
  ...sometimes(random, 0.3, 'resync-without-replication no'),
  ...sometimes(random, 0.3, 'rs-discard-granularity 16384'),
];

const drawClassic = (random: RandomStream): string[] => [
  `protocol ${random.pick(['A', 'B', 'C', 'C', 'C'])}`,
  ...drawOptions(random),
  ...sometimes(random, 0.15, 'garbage'),
];

/** The connection is lost before the source hears that its resync has ended, and the application goes on writing. */
function unheardResyncEnd({ nodes }: ManagedCluster, random: RandomStream): string[] {
  const source = nodes.find(({ isPrimary }) => isPrimary);
  if (source === undefined || random.chance(0.7)) return [];
  const { letter } = random.pick(source.peers);
  const link = `${letter} ${source.letter}`;
  return [`cut ${link}`, `heal ${link}, until ${letter}: Inconsistent -> UpToDate`, `hold ${link},`, 'write'];
}

const CLASSIC: World = {
  layouts: ANY,
  verbs: ['switch-over', 'switch-over', 'set', 'force-detach', 'grow-all'],
  tasks: [unheardResyncEnd],
  faults: ['stop-midway', 'power-off', 'unplug'],
  settings: (_, random) => drawClassic(random),
};

/** DRBD's guide allows two Primaries among two hosts, with protocol C and stonith. */
function drawFencing(layout: string, random: RandomStream): string[] {
  const options = [...drawOptions(random), 'auto-promote no'];
  if (layout.endsWith('-defaults')) return [...options, 'fencing resource-only'];
  return [
    ...options,
    ...sometimes(random, layout === 'two-stonith' ? 0.6 : 0, 'allow-two-primaries yes', 'shared'),
  ];
}

const OF_DISKS = ['fail', 'pull', 'refuse-writes', 'hang', 'fail-sometimes', 'detach', 'force-detach'];
const FULL_SYNCS = ['invalidate', 'invalidate-remote', 'replace', 'remove', 'verify'];

export const CLASSIC_WORLDS: Readonly<Record<string, World>> = {
  defaults: { ...CLASSIC, mixesWith: ['outages', 'snapshots', 'mishaps'] },
  drbd84: {
    ...CLASSIC,
    layouts: TWO,
    // The last gap in docs/internals/drbd84.md.
    tolerates: ['split-brain'],
    settings: (_, random) => ['wire 101', ...drawClassic(random)],
  },
  congestion: {
    layouts: FEW,
    mixesWith: ['outages'],
    verbs: ['narrow', 'narrow', 'narrow', 'switch-over'],
    tasks: [
      ({ nodes }, random) =>
        sometimes(random, 0.1, ...nodes.map(({ letter }) => `set ${letter} on-congestion disconnect,`)),
    ],
    // A write at each change of the status would congest the link for ever.
    load: { eager: 0, burst: 40, later: 6 },
    settings: (_, random) => [
      ...drawClassic(random),
      'protocol A',
      'on-congestion pull-ahead',
      `congestion-fill ${random.pick([8, 32, 128])}`,
      ...sometimes(random, 0.2, 'load-balance-paths yes'),
    ],
  },
  reopening: {
    layouts: FEW,
    verbs: ['reopen'],
    settings: (_, random) => [...drawClassic(random), 'auto-promote yes'],
  },
  // Fencing cannot tell that a disk is behind which was away while its node stayed.
  fencing: {
    layouts: [...FEW, 'two-stonith', 'two-stonith', 'two-stonith', 'three-stonith'],
    verbs: ['switch-over', 'slow-fencing'],
    excludes: OF_DISKS,
    settings: drawFencing,
  },
  terabytes: {
    layouts: TWO,
    verbs: ['switch-over'],
    excludes: FULL_SYNCS,
    // A write across two extents would not fit into the activity log of one that `scatter` sets.
    load: { scatter: 0 },
    settings: (_, random) => [
      `blocks ${random.pick([TERABYTE, TERABYTE + 125, 2 * TERABYTE + 8])}`,
      ...drawOptions(random),
    ],
  },
};
