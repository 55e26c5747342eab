/** Orders of steps that put replicated data at risk, and that steps drawn one by one rarely have. The search draws all their details. */
import { type Aim } from './draw-victim';

export interface Limits {
  readonly faults: number;
  readonly operations: number;
}

export interface Move {
  /** Faults or operations. None: the oldest repair. */
  readonly verbs: readonly string[];
  readonly aims: readonly Aim[];
  /** The next move comes within a few round trips, before a timeout has run out, during a resync or a handshake, or when the Primary has written. */
  readonly then: 'soon' | 'unnoticed' | 'meanwhile' | 'written';
  /** The others learn of it on both streams. One of them is made late, and a write may just await its flush. */
  readonly races?: true;
}

const RESTARTS = ['down', 'reload', 'crash'];
const STOPS = ['kill', 'power-off'];
const LOSES_DATA = ['fail', 'pull', 'detach', 'replace'];
const SILENCES = ['unplug', 'hold'];
const OVERWRITES = ['invalidate', 'invalidate-remote', 'replace', 'resize', 'resize-clean'];
const LEAVES = [...STOPS, 'isolate'];

export const PATTERNS: readonly (readonly Move[])[] = [
  // A disk fails amid writes, and one that has them goes away.
  [
    { verbs: ['fail', 'pull', 'refuse-writes'], aims: ['any'], then: 'soon', races: true },
    { verbs: [...LEAVES, 'pull'], aims: ['ahead', 'last-copies'], then: 'written' },
  ],
  // Two nodes go at once, and each may count on the other.
  [
    { verbs: RESTARTS, aims: ['primary', 'voters'], then: 'soon' },
    { verbs: [...RESTARTS, ...STOPS], aims: ['any'], then: 'written' },
  ],
  // The Primary is shut down while a voter restarts, so it may leave as the last node.
  [
    { verbs: ['down'], aims: ['primary'], then: 'soon' },
    { verbs: ['crash'], aims: ['voters'], then: 'written' },
  ],
  // One disk is left behind. Then a voter loses its disk and its memory, and the newest data go away.
  [
    { verbs: LEAVES, aims: ['voters'], then: 'written' },
    { verbs: LOSES_DATA, aims: ['voters'], then: 'written' },
    { verbs: LEAVES, aims: ['primary', 'last-copies'], then: 'written' },
    { verbs: [...STOPS, 'crash'], aims: ['changed', 'any'], then: 'written' },
  ],
  // A Primary is cut off and replaced. It returns when the nodes that know of its successor have lost their disks or their power.
  [
    { verbs: ['isolate'], aims: ['primary'], then: 'written' },
    { verbs: LOSES_DATA, aims: ['behind', 'voters'], then: 'written' },
    { verbs: LOSES_DATA, aims: ['voters'], then: 'meanwhile' },
    { verbs: STOPS, aims: ['last-copies'], then: 'written' },
  ],
  // A write reaches only some disks, and these go away or are overwritten.
  [
    { verbs: SILENCES, aims: ['primary'], then: 'unnoticed' },
    { verbs: [...LEAVES, 'pull', 'crash'], aims: ['ahead'], then: 'written' },
    { verbs: OVERWRITES, aims: ['ahead', 'behind'], then: 'written' },
  ],
  // A write waits for one disk, and the Primary loses the other for a moment.
  [
    { verbs: ['unplug', 'freeze'], aims: ['voters'], then: 'unnoticed' },
    { verbs: ['crash', 'reset', 'half-reset'], aims: ['ahead'], then: 'written' },
  ],
  // A node that has lost the Primary, and does not know, overwrites another.
  [
    { verbs: SILENCES, aims: ['primary'], then: 'unnoticed' },
    { verbs: ['invalidate-remote'], aims: ['behind'], then: 'written' },
  ],
  // A disk that has missed writes returns while another is resynced, and the source goes away.
  [
    { verbs: [...LEAVES, 'fail', 'pull', 'detach'], aims: ['voters', 'primary'], then: 'written' },
    { verbs: ['replace', 'invalidate', 'power-off', 'crash', 'cut'], aims: ['voters'], then: 'meanwhile' },
    { verbs: [], aims: ['any'], then: 'meanwhile' },
    { verbs: [...LEAVES, 'crash', 'pull', 'down'], aims: ['primary', 'last-copies'], then: 'written' },
  ],
  // The Primary goes away while a disk leaves or returns.
  [
    { verbs: [...LOSES_DATA, 'reload'], aims: ['any'], then: 'meanwhile' },
    { verbs: [...LEAVES, 'crash', 'freeze'], aims: ['primary'], then: 'soon' },
    { verbs: [], aims: ['any'], then: 'meanwhile' },
    { verbs: [...LEAVES, 'crash', 'fail'], aims: ['primary', 'changed'], then: 'meanwhile' },
  ],
];

export const stepsOf = (pattern: readonly Move[]): number =>
  pattern.filter(({ verbs }) => verbs.length > 0).length;

export const patternsWithin = ({ faults, operations }: Limits): (readonly Move[])[] =>
  PATTERNS.filter((pattern) => stepsOf(pattern) <= faults + operations);
