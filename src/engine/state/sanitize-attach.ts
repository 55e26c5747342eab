/** Sanitize, rule S4: the outcome of the attach negotiation with the connected peers (engine.md 2.3). */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { diskStateFromMetadata, holdsOlderData, isUnknownTo } from '../facts/data-trust';
import { type PeerDevice } from '../model/objects';
import { type OpenDeviceChange, type OpenPeerDeviceChange } from '../model/state-change';
import { raiseDisk } from './raise-disk';
import { type TransactionNotes } from './transaction-notes';

type Result = ReplicationState | 'no-result' | undefined;

export const attachResult = ({ session: { attachAnswer } }: PeerDevice): Result =>
  attachAnswer === 'awaited' ? undefined : attachAnswer;

/** It takes effect with the next change of state. */
export function noteAttachAnswer({ session }: PeerDevice, answer: Exclude<Result, undefined>): void {
  session.attachAnswer = answer;
}

/** The peer's state has come, and another peer's answer may have ended the attach already. */
export function stopAwaitingAttachAnswer({ session }: PeerDevice): void {
  if (session.attachAnswer === 'awaited') session.attachAnswer = undefined;
}

const isPartner = ({ new: { pdsk, repl } }: OpenPeerDeviceChange): boolean =>
  pdsk >= DiskState.Negotiating && repl !== ReplicationState.Off;

export function settleAttachNegotiation(node: OpenDeviceChange, notes: TransactionNotes): void {
  if (node.new.disk !== DiskState.Negotiating) return;
  const entering = node.old.disk !== DiskState.Negotiating;
  if (entering) {
    notes.atCommit(() => {
      for (const peer of node.peers)
        peer.peerDevice.session.attachAnswer = isPartner(peer) ? 'awaited' : undefined;
    });
  }
  const resultOf = (peer: OpenPeerDeviceChange): Result =>
    entering ? undefined : attachResult(peer.peerDevice);
  const partners = node.peers.filter(isPartner);
  if (partners.some((peer) => resultOf(peer) === undefined)) return;
  const disk = negotiatedDisk(node, partners, resultOf);
  const evidence = partners.some((peer) => peer.new.pdsk === DiskState.UpToDate) ? 'attach' : 'meta-data';
  if (disk !== DiskState.UpToDate) node.new.disk = disk;
  else if (!raiseDisk(node.device, evidence)) node.new.disk = DiskState.Outdated;
  for (const peer of node.peers) {
    const result = resultOf(peer);
    if (result === undefined || peer.new.repl === ReplicationState.Off) continue;
    // A future source whose own disk becomes Inconsistent exchanges bitmaps first: S13 pauses it when it enters the resync.
    // Paused at once, as the kernel module has it, it would leave the peer waiting in WFBitMapT for ever.
    peer.new.repl = result === 'no-result' ? ReplicationState.Established : result;
  }
}

function negotiatedDisk(
  node: OpenDeviceChange,
  partners: readonly OpenPeerDeviceChange[],
  resultOf: (peer: OpenPeerDeviceChange) => Result,
): DiskState {
  if (partners.some((peer) => resultOf(peer) === ReplicationState.WFBitMapT))
    // The peer with this Primary's data was lost meanwhile, and the source that remains is older.
    return holdsOlderData(node, 'new') ? DiskState.Detaching : DiskState.Inconsistent;
  // One is enough, unlike in the kernel module: that peer has what we lack, and may wait for a bitmap. Peers with an
  // older UUID would make this disk the one that counts.
  if (partners.some((peer) => resultOf(peer) === 'no-result')) return DiskState.Detaching;
  const good = partners.filter((peer) => peer.new.pdsk === DiskState.UpToDate);
  if (good.length === 0) return diskStateWithoutPartner(node);
  // A split brain is put off while a Primary writes to that peer. Its data are the ones in use.
  const hasDiverged = (peer: OpenPeerDeviceChange): boolean =>
    resultOf(peer) === ReplicationState.Established &&
    isUnknownTo(node.device, peer.peerDevice.uuids?.currentUuid ?? 0n);
  return good.some(hasDiverged) ? DiskState.Outdated : DiskState.UpToDate;
}

/** What the meta-data says, unless this Primary has already written elsewhere what this disk does not hold (9.1). */
function diskStateWithoutPartner(node: OpenDeviceChange): DiskState {
  return holdsOlderData(node, 'new') ? DiskState.Detaching : diskStateFromMetadata(node, 'new');
}
