/** Which side discards its changes after a split brain (engine.md 5.9 step 5 and the after-sb tables). Pure. */
import { type NetOptions } from '../options';

/** `undecided`: the connection is dropped. */
export type Side = 'source' | 'target' | 'undecided';

export interface SplitBrainView {
  readonly options: Pick<NetOptions, 'afterSb0pri' | 'afterSb1pri' | 'afterSb2pri'>;
  readonly selfPrimary: boolean;
  readonly peerPrimary: boolean;
  /** The side was Primary when the split brain began: the lowest bit of its bitmap UUID for the other. */
  readonly selfWasPrimary: boolean;
  readonly peerWasPrimary: boolean;
  /** Bits out of sync as each side counts them. */
  readonly selfChanges: number;
  readonly peerChanges: number;
  readonly resolveConflicts: boolean;
}
export interface SplitBrainDecision {
  readonly side: Side;
  /** We are Primary but are to become sync target: the policy demands a demotion first. */
  readonly demoteFirst?: boolean;
}

function leastChanges({ selfChanges, peerChanges, resolveConflicts }: SplitBrainView): Side {
  const yields = selfChanges === peerChanges ? resolveConflicts : selfChanges < peerChanges;
  return yields ? 'target' : 'source';
}

/** After-sb-0pri: no node is Primary now. */
function zeroPrimaries(view: SplitBrainView): Side {
  const { selfWasPrimary, peerWasPrimary } = view;
  switch (view.options.afterSb0pri) {
    case 'disconnect':
      return 'undecided';
    case 'discard-younger-primary':
      if (selfWasPrimary === peerWasPrimary) return leastChanges(view);
      return selfWasPrimary ? 'source' : 'target';
    case 'discard-older-primary':
      if (selfWasPrimary === peerWasPrimary) return leastChanges(view);
      return selfWasPrimary ? 'target' : 'source';
    case 'discard-zero-changes':
      return view.selfChanges === 0 || view.peerChanges === 0 ? leastChanges(view) : 'undecided';
    case 'discard-least-changes':
      return leastChanges(view);
    case 'discard-local':
      return 'target';
    case 'discard-remote':
      return 'source';
  }
}

export function resolveSplitBrain(view: SplitBrainView): SplitBrainDecision {
  const side = zeroPrimaries(view);
  if (!view.selfPrimary && !view.peerPrimary) return { side };
  const byRole: Side = view.selfPrimary ? 'source' : 'target';
  switch (view.selfPrimary && view.peerPrimary ? view.options.afterSb2pri : view.options.afterSb1pri) {
    case 'disconnect':
      return { side: 'undecided' };
    case 'consensus':
      return { side: side === byRole ? side : 'undecided' };
    case 'violently-as0p':
      return { side };
    case 'discard-secondary':
      return { side: byRole };
    case 'call-pri-lost-after-sb':
      return { side, demoteFirst: side === 'target' && view.selfPrimary };
  }
}
