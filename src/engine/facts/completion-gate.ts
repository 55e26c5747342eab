/**
 * The one decision whether a write, a FUA write, a resent write or a flush may complete, with or without a local disk (rule 3 of
 * docs/architecture.md). A disk that lacks the data is left out only when the disks that have them have stored a newer current UUID.
 * What this node believes of a peer's disk is no evidence: that peer may lose power before it has stored any of it.
 */
import { DiskState } from '../../contract/states';
import { type Device, type PeerDevice } from '../model/objects';
import { bitOf } from '../node-mask';
import { isConnected } from './derived';
import { hasYetToConfirmUuid } from './unflushed-writes';

export type Verdict =
  | 'completes'
  /** All requests fail, by `on-no-quorum` or `on-no-data-accessible`. */
  | 'fails'
  /** A new current UUID is still being stored, on the disks or in our stored vote. */
  | 'awaits-uuid'
  /** No UpToDate disk has the data. */
  | 'no-copy'
  /** A disk lacks the data but counts as UpToDate: it has returned meanwhile, or its node has not yet reported its failure. */
  | 'misses-a-copy'
  /** A disk lacks the data, and may have our current UUID. */
  | 'needs-uuid'
  /** Fewer disks have the data than `quorum-minimum-redundancy` asks for. The peers, whose quorum we use, have yet to notice that. */
  | 'awaits-copies'
  | 'no-quorum';

const isStoringUuid = ({ newUuid, now, peerDevices, vote }: Device): boolean =>
  vote.isStoring ||
  (newUuid.isBeingCreated && now.disk >= DiskState.Negotiating) ||
  peerDevices.some(isStoringOurUuid);

const isStoringOurUuid = (peer: PeerDevice): boolean =>
  hasYetToConfirmUuid(peer) && peer.now.pdsk === DiskState.UpToDate && isConnected(peer.connection);

/** Node ids (bits) of the UpToDate peers, plus our own if our disk is better than Inconsistent. */
function goodDisks({ now, resource, peerDevices }: Device): number {
  let good = now.disk > DiskState.Inconsistent ? bitOf(resource.nodeId) : 0;
  for (const peer of peerDevices) if (peer.now.pdsk === DiskState.UpToDate) good |= bitOf(peer.peerNodeId);
  return good;
}

export const reliesOnPeersCount = ({ resource, now }: Device): boolean =>
  resource.requiresCopies && now.disk <= DiskState.Attaching;

/** Only a node with a disk knows which disks have left for good, and so how many copies are needed. */
function lacksCopies({ peerDevices }: Device, holding: number): boolean {
  let [copies, needed] = [0, Infinity];
  for (const { now, session, peerNodeId } of peerDevices) {
    if ((holding & bitOf(peerNodeId)) !== 0) copies++;
    if (now.pdsk === DiskState.UpToDate && session.peerQuorate)
      needed = Math.min(needed, session.reportedPosition?.copiesNeeded ?? 0);
  }
  return needed < Infinity && copies < needed;
}

/** Decides on a request whose disk I/O and acks are done. `holding` and `lacking`: node ids (bits) of disks with and without its data. */
export function completionGate(device: Device, holding: number, lacking: number): Verdict {
  if (device.admission === 'fails') return 'fails';
  if (isStoringUuid(device)) return 'awaits-uuid';
  const good = goodDisks(device);
  if ((holding & good) === 0) return 'no-copy';
  if ((lacking & good) !== 0) return 'misses-a-copy';
  if (lacking !== 0 && device.newUuid.isNeeded) return 'needs-uuid';
  if (!device.now.haveQuorum) return 'no-quorum';
  return reliesOnPeersCount(device) && lacksCopies(device, holding & good) ? 'awaits-copies' : 'completes';
}
