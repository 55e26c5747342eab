/** Sanitize, rule S4: the outcome of the attach negotiation with the connected peers (engine.md 2.3). */
import { DiskState, ReplicationState } from '../../contract/states';
import { diskStateFromMetadata, holdsOlderData, isUnknownTo } from '../facts/data-trust';
import { atMostOutdated } from '../facts/derived';
import { missesPrimary } from '../facts/far-primaries';
import { isOnlyCurrentDisk } from '../facts/node-data';
import { type Device, type PeerDevice } from '../model/objects';
import { type OpenDeviceChange, type OpenPeerDeviceChange } from '../model/state-change';
import { raiseDisk } from './raise-disk';
import { isPeerStable } from './sanitize-disk';
import { type TransactionNotes } from './transaction-notes';

type Result = ReplicationState | 'no-result' | undefined;

export const attachResult = ({ session: { attachAnswer } }: PeerDevice): Result =>
  attachAnswer === 'awaited' ? undefined : attachAnswer;

/** The answer takes effect with the next state change. */
export function noteAttachAnswer({ session }: PeerDevice, answer: Exclude<Result, undefined>): void {
  session.attachAnswer = answer;
}

/** The peer's state has arrived, possibly after another peer's answer has already ended the attach. */
export function stopAwaitingAttachAnswer({ session }: PeerDevice): void {
  if (session.attachAnswer === 'awaited') session.attachAnswer = undefined;
}

const resultOf = ({ peerDevice }: OpenPeerDeviceChange): Result => attachResult(peerDevice);
const isPartner = ({ new: { pdsk, repl } }: OpenPeerDeviceChange): boolean =>
  pdsk >= DiskState.Negotiating && repl !== ReplicationState.Off;

export function settleAttachNegotiation(node: OpenDeviceChange, notes: TransactionNotes): void {
  if (node.new.disk !== DiskState.Negotiating) return;
  const entering = node.old.disk !== DiskState.Negotiating;
  if (entering)
    notes.atCommit(() => {
      for (const peer of node.peers)
        peer.peerDevice.session.attachAnswer = isPartner(peer) ? 'awaited' : undefined;
    });
  const partners = node.peers.filter(isPartner);
  // Answers that are there when the negotiation begins belong to an earlier attach.
  if (partners.some((peer) => entering || resultOf(peer) === undefined)) return;
  const disk = negotiatedDisk(node, partners);
  const evidence = partners.some((peer) => peer.new.pdsk === DiskState.UpToDate) ? 'attach' : 'meta-data';
  if (disk !== DiskState.UpToDate) node.new.disk = disk;
  else if (!raiseDisk(node.device, evidence)) node.new.disk = DiskState.Outdated;
  if (entering) return;
  for (const peer of node.peers) {
    const result = resultOf(peer);
    if (result === undefined || peer.new.repl === ReplicationState.Off) continue;
    // A future source whose own disk becomes Inconsistent exchanges bitmaps first; S13 pauses it when it enters the resync. Pausing it at
    // once, as the kernel module does, would leave the peer waiting in WFBitMapT forever.
    peer.new.repl = result === 'no-result' ? ReplicationState.Established : result;
  }
}

/** As the two-phase commit of this attach would have decided, had the disk been there (note-far-primaries.ts). */
const isOutdatedByFarPrimary = (device: Device): boolean =>
  device.resource.usesQuorum && missesPrimary(device.resource) && !isOnlyCurrentDisk(device);

function negotiatedDisk(node: OpenDeviceChange, partners: readonly OpenPeerDeviceChange[]): DiskState {
  if (partners.some((peer) => resultOf(peer) === ReplicationState.WFBitMapT))
    // The peer with this Primary's data was lost meanwhile, and the source that remains is older.
    return holdsOlderData(node, 'new') ? DiskState.Detaching : DiskState.Inconsistent;
  // One refusal is enough, unlike in the kernel module: that peer has data that we lack, and may wait for a bitmap. Otherwise peers with an
  // older UUID would make this disk the current one.
  if (partners.some((peer) => resultOf(peer) === 'no-result')) return DiskState.Detaching;
  // A peer that is to be resynced from this disk has older data, and proves nothing about ours.
  const good = partners.filter(
    (peer) => peer.new.pdsk === DiskState.UpToDate && resultOf(peer) !== ReplicationState.WFBitMapS,
  );
  // The meta-data decide, unless this Primary has already written elsewhere what this disk lacks (9.1).
  if (good.length === 0) {
    if (holdsOlderData(node, 'new')) return DiskState.Detaching;
    const stored = diskStateFromMetadata(node, 'new');
    return isOutdatedByFarPrimary(node.device) ? atMostOutdated(stored) : stored;
  }
  // These peers get the writes of a Primary that we do not reach, as when we connect to them.
  if (missesPrimary(node.device.resource) && !good.some(isPeerStable)) return DiskState.Outdated;
  // A split brain is ignored while a Primary writes to that peer. The peer's data are the ones in use, so our disk is Outdated.
  const hasDiverged = (peer: OpenPeerDeviceChange): boolean =>
    resultOf(peer) === ReplicationState.Established && isUnknownTo(node.device, peer.peerDevice.peerUuid);
  return good.some(hasDiverged) ? DiskState.Outdated : DiskState.UpToDate;
}
