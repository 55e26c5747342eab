/** What a handshake can decide for one volume (engine.md 5.7). */
export type Strategy =
  | { readonly kind: 'no-sync' }
  | { readonly kind: 'source' | 'target'; readonly how: SyncHow }
  /** The source copies its bitmap slot for third node `node`, and the target gets the out-of-sync bits from the source. */
  | { readonly kind: 'source'; readonly how: 'copy-other-bitmap'; readonly node: number }
  | { readonly kind: 'target'; readonly how: 'clear-bitmap'; readonly node: number }
  | { readonly kind: 'split-brain-auto-recover' }
  | { readonly kind: 'split-brain-disconnect' }
  | { readonly kind: 'unrelated-data' }
  | { readonly kind: 'retry-connect' }
  | { readonly kind: 'requires-proto'; readonly protocol: RequiredProtocol }
  /** The reason is logged already. */
  | { readonly kind: 'disconnect' };

export type SyncHow = 'if-both-failed' | 'use-bitmap' | 'set-bitmap';
export type RequiredProtocol = 91 | 96 | 101 | 124;

export type Rule =
  | 'just-created-both'
  | 'just-created-self'
  | 'just-created-peer'
  | 'sync-source-missed-finish'
  | 'sync-target-peer-missed-finish'
  | 'reconnected'
  | 'crashed-primary'
  | 'lost-quorum'
  | 'both-off'
  | 'bitmap-peer'
  | 'bitmap-peer-other'
  | 'bitmap-self'
  | 'bitmap-self-other'
  | 'history-peer'
  | 'history-self'
  | 'bitmap-both'
  | 'history-both';

export interface Decision {
  readonly strategy: Strategy;
  readonly rule: Rule;
}

export const NO_SYNC: Strategy = { kind: 'no-sync' };
export const source = (how: SyncHow): Strategy => ({ kind: 'source', how });
export const target = (how: SyncHow): Strategy => ({ kind: 'target', how });
export const sourceIf = (isSource: boolean, how: SyncHow): Strategy => (isSource ? source(how) : target(how));

/** `source-use-bitmap`, `no-sync`, ...: as in log lines. */
export function strategyName(strategy: Strategy): string {
  if (isResync(strategy)) return `${strategy.kind}-${strategy.how}`;
  return strategy.kind === 'requires-proto' ? `requires-proto-${strategy.protocol}` : strategy.kind;
}

export const isResync = (strategy: Strategy) => 'how' in strategy;
/** The nodes can be connected, with or without a resync. */
export const isResolved = (strategy: Strategy) => strategy.kind === 'no-sync' || isResync(strategy);
export const isSource = (strategy: Strategy): boolean => strategy.kind === 'source';
export const isTarget = (strategy: Strategy): boolean => strategy.kind === 'target';
export const isSplitBrain = (strategy: Strategy): boolean =>
  strategy.kind === 'split-brain-auto-recover' || strategy.kind === 'split-brain-disconnect';

/** The same sync in the other direction; undefined where there is none. */
export function reversed(strategy: Strategy): Strategy | undefined {
  if (!isResync(strategy) || 'node' in strategy) return undefined;
  return sourceIf(isTarget(strategy), strategy.how);
}
