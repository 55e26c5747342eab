/** Overrides the result of the UUID comparison by the disk states (engine.md 5.8). Pure. */
import { DiskState } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { isKnownDisk } from '../facts/data-trust';
import { sameUuid } from '../model/lineage';
import { bitmapUuidFor, type ComparedNode, nodeWithBitmapUuid } from './compare-uuids';
import { type View } from './handshake-view';
import { type Decision, isResync, type Strategy } from './strategy';

/** The strategy that the disks demand, or undefined if the decision stands. `own`: our disk state. */
export function overrideByDisks(view: View, decision: Decision, own: DiskState): Strategy | undefined {
  const { self, peer, peerDisk } = view;
  const { ranksDisks } = view.peerDevice.connection.capabilities;
  if (!applies(decision, own, peerDisk, ranksDisks)) return undefined;
  const beSource = ranksDisks ? own > peerDisk : own > DiskState.Inconsistent;
  return beSource ? resyncBetween('source', self, peer) : resyncBetween('target', peer, self);
}

function applies(
  { strategy, rule }: Decision,
  own: DiskState,
  peer: DiskState,
  ranksDisks: boolean,
): boolean {
  const oneInconsistent = (own === DiskState.Inconsistent) !== (peer === DiskState.Inconsistent);
  if (!ranksDisks) return (rule === 'both-off' || strategy.kind === 'no-sync') && oneInconsistent;
  if (own === peer || own < DiskState.Inconsistent || !isKnownDisk(peer)) return false;
  if (isResync(strategy)) return strategy.how === 'if-both-failed';
  return strategy.kind === 'no-sync' && oneInconsistent;
}

/** `kind`: our side of the resync. */
function resyncBetween(kind: 'source' | 'target', source: ComparedNode, target: ComparedNode): Strategy {
  const useBitmap: Strategy = { kind, how: 'use-bitmap' };
  if ((target.flags & UUID_FLAG.SYNC_TARGET) === 0n) return useBitmap;
  const wanted = bitmapUuidFor(target, source);
  if (sameUuid(wanted, source.current) && sameUuid(wanted, target.current)) return useBitmap;
  const node = nodeWithBitmapUuid(source.bitmap, wanted, source.nodeId);
  if (node < 0) return { kind, how: 'set-bitmap' };
  if (node === target.nodeId) return useBitmap;
  return kind === 'source' ? { kind, how: 'copy-other-bitmap', node } : { kind, how: 'clear-bitmap', node };
}
