/** A way in which a managed cluster breaks the promise of the README. */
export type FindingKind =
  /** A Primary read data from before a flushed write, or a healthy cluster lacks one. */
  | 'lost-write'
  /** A Primary that has been replaced, and has not noticed yet, read old data. */
  | 'stale-read'
  | 'split-brain'
  /** All faults are over, and the cluster is not healthy. */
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

/** The cluster is sound after it, so worse may follow. */
export const isPassing = ({ kind }: Finding): boolean =>
  ['stale-read', 'full-sync', 'unavailable', 'too-few-copies'].includes(kind);

/** The first that is not passing, or else the first. */
export const worstOf = (findings: readonly Finding[]): Finding | undefined =>
  findings.find((finding) => !isPassing(finding)) ?? findings[0];
