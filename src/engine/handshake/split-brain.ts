/** Which side discards its changes after a split brain (engine.md 5.9 step 5 and the after-sb tables). Pure. */
import { type NetOptions } from '../options';

/** `undecided`: the connection is dropped. */
export type Side = 'source' | 'target' | 'undecided';

export interface SplitBrainView {
  readonly afterSb0: NetOptions['afterSb0pri'];
  readonly afterSb1: NetOptions['afterSb1pri'];
  readonly afterSb2: NetOptions['afterSb2pri'];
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

const tie = (view: SplitBrainView): Side => (view.resolveConflicts ? 'target' : 'source');

function leastChanges(view: SplitBrainView): Side {
  if (view.selfChanges === view.peerChanges) return tie(view);
  return view.selfChanges < view.peerChanges ? 'target' : 'source';
}
function zeroChanges(view: SplitBrainView): Side | undefined {
  if (view.selfChanges === 0 && view.peerChanges === 0) return tie(view);
  if (view.peerChanges === 0) return 'source';
  return view.selfChanges === 0 ? 'target' : undefined;
}

/** After-sb-0pri: nobody is Primary now. */
export function zeroPrimaries(view: SplitBrainView): Side {
  const { selfWasPrimary, peerWasPrimary } = view;
  switch (view.afterSb0) {
    case 'disconnect':
      return 'undecided';
    case 'discard-younger-primary':
      if (selfWasPrimary === peerWasPrimary) return leastChanges(view);
      return selfWasPrimary ? 'source' : 'target';
    case 'discard-older-primary':
      if (selfWasPrimary === peerWasPrimary) return leastChanges(view);
      return selfWasPrimary ? 'target' : 'source';
    case 'discard-zero-changes':
      return zeroChanges(view) ?? 'undecided';
    case 'discard-least-changes':
      return leastChanges(view);
    case 'discard-local':
      return 'target';
    case 'discard-remote':
      return 'source';
  }
}

function withPrimaries(
  view: SplitBrainView,
  policy: NetOptions['afterSb1pri'] | NetOptions['afterSb2pri'],
): SplitBrainDecision {
  const byRole: Side = view.selfPrimary ? 'source' : 'target';
  switch (policy) {
    case 'disconnect':
      return { side: 'undecided' };
    case 'consensus': {
      const side = zeroPrimaries(view);
      return { side: side === byRole ? side : 'undecided' };
    }
    case 'violently-as0p':
      return { side: zeroPrimaries(view) };
    case 'discard-secondary':
      return { side: byRole };
    case 'call-pri-lost-after-sb':
      return demoting(view, zeroPrimaries(view));
  }
}
const demoting = (view: SplitBrainView, side: Side): SplitBrainDecision =>
  side === 'target' && view.selfPrimary ? { side, demoteFirst: true } : { side };

export function resolveSplitBrain(view: SplitBrainView): SplitBrainDecision {
  const primaries = Number(view.selfPrimary) + Number(view.peerPrimary);
  if (primaries === 0) return { side: zeroPrimaries(view) };
  return withPrimaries(view, primaries === 1 ? view.afterSb1 : view.afterSb2);
}
