/** A way in which a managed cluster breaks the promise of the README. */
export type FindingKind =
  /** A Primary read data from before a flushed write, or a healthy cluster lacks one. */
  | 'lost-write'
  /** A Primary that has been replaced, and has not noticed yet, read old data. */
  | 'stale-read'
  /** A Primary read something else than it had read or written there before. */
  | 'changed-read'
  /** What is stored would let further faults lose a write (stored-invariants.ts), or leave disks different. */
  | 'broken-invariant'
  | 'split-brain'
  /** All faults are over, and the cluster is not healthy; or some last, and the rest does not take over (fail-over.ts). */
  | 'needs-operator'
  | 'full-sync'
  /** The application stops although it need not (availability.ts). */
  | 'unavailable'
  /** A flushed write is on fewer disks than `quorum-minimum-redundancy` asks for. */
  | 'too-few-copies'
  /** Two UpToDate disks of a healthy cluster differ. */
  | 'disks-differ'
  /** An exception, a failed assertion or a protocol error. */
  | 'engine-error';

export interface Finding {
  readonly kind: FindingKind;
  /** With hosts named a, b, c, ... */
  readonly text: string;
}

/** The cluster is sound after these, so worse may follow. The worst come first. */
const PASSING: readonly FindingKind[] = [
  'changed-read',
  'stale-read',
  'broken-invariant',
  'too-few-copies',
  'full-sync',
  'unavailable',
];
export const isPassing = ({ kind }: Finding): boolean => PASSING.includes(kind);

/** The first that is not passing, or else the worst. */
export const worstOf = (findings: readonly Finding[]): Finding | undefined =>
  findings.toSorted((one, two) => PASSING.indexOf(one.kind) - PASSING.indexOf(two.kind))[0];
