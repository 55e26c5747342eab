/** What a history comes to. Nodes are indexes into the layout. */
import { type Step } from '../simulation/history/parse-history';
import { type NodeStatus } from '../simulation/managed/node-status';

/** Best first. */
export const SERVICES = ['at once', 'after primary', 'only with --force', 'nobody'] as const;
export type Service = (typeof SERVICES)[number];
/** Least first. */
export const SYNC_AMOUNTS = ['nothing', 'changed blocks', 'activity log', 'whole disk'] as const;
export type SyncAmount = (typeof SYNC_AMOUNTS)[number];

export interface OperatorCommand {
  readonly node: number;
  readonly command:
    | 'connect'
    | 'connect --discard-my-data'
    | 'disconnect'
    | 'secondary'
    | 'secondary --force'
    | 'primary --force';
}
/** What an option, or the fence-peer handler, made a node do. */
export interface Decision {
  readonly node: number;
  /** Such as `on-no-quorum suspend-io`. */
  readonly policy: string;
  readonly effect: string;
}

export interface Outcome {
  /** When the cluster has settled after the last fault. */
  readonly serves: Service;
  readonly servers: readonly number[];
  /** Milliseconds from the last fault to the next flushed write; undefined: none while the fault lasts. */
  readonly stall: number | undefined;
  readonly lostWrites: boolean;
  readonly staleReads: boolean;
  readonly splitBrain: boolean;
  readonly decisions: readonly Decision[];
  readonly operator: readonly OperatorCommand[];
  /** What is still wrong after these commands, or what the engine has thrown; hosts are a, b, c. */
  readonly unresolved: string | undefined;
  readonly synced: SyncAmount;
}

export interface Case {
  readonly firstPrimary: number;
  readonly faults: number;
  readonly steps: readonly Step[];
  readonly outcome: Outcome;
}

/** The state of all nodes from a moment on. */
export interface Frame {
  /** Milliseconds since the stage began. */
  readonly time: number;
  readonly nodes: readonly NodeStatus[];
}
/** A step or a round of the operator's commands, and how the cluster has settled after it. */
export interface Stage {
  readonly action: Step | readonly OperatorCommand[];
  readonly frames: readonly Frame[];
  readonly commits: readonly { readonly time: number; readonly node: number; readonly ok: boolean }[];
  /** Links that are cut, lower index first. */
  readonly cut: readonly (readonly [number, number])[];
  readonly servers: readonly number[];
  /** The first node that got blocks by a resync. */
  readonly syncTarget: number | undefined;
}

/** Worst first. */
export const PROBLEMS = [
  'lost writes',
  'split brain',
  'needs an operator',
  'stale reads',
  'full sync',
  'no service',
] as const;
export type Problem = (typeof PROBLEMS)[number];

export function problemsOf(outcome: Outcome): Problem[] {
  const has: Record<Problem, boolean> = {
    'lost writes': outcome.lostWrites,
    'split brain': outcome.splitBrain,
    'needs an operator': outcome.operator.length > 0 || outcome.unresolved !== undefined,
    'stale reads': outcome.staleReads,
    'full sync': outcome.synced === 'whole disk',
    'no service': outcome.servers.length === 0,
  };
  return PROBLEMS.filter((problem) => has[problem]);
}
