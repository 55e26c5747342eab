/**
 * Prefers the sync source with far fewer out-of-sync bits. A node that got a full sync while we were away has all bits set for us, but its
 * source still has an exact bitmap. We resync from that source first, which makes the full sync needless.
 */
import { ConnectionState, DiskState, ReplicationState } from '../../../contract/states';
import { isSyncTarget } from '../../facts/derived';
import { differingBlocks } from '../../facts/verify-choice';
import { outOfSyncBits } from '../../model/meta-data';
import { type PeerDevice } from '../../model/objects';
import { whenStateOrAfter } from '../../model/waiters';
import { BITS_WORTH_A_SWITCH } from '../../state/sanitize-resync';

const PATIENCE_MILLISECONDS = 2000;

/** Peers whose resync is smaller by half the device. None if a verify has found differences: the larger resync clears them as it begins. */
function withFewerBits(source: PeerDevice): PeerDevice[] {
  const { backing, peerDevices } = source.device;
  if (backing === undefined || peerDevices.some((peer) => differingBlocks(peer) > 0)) return [];
  const most = outOfSyncBits(source) - Math.max(BITS_WORTH_A_SWITCH, backing.bitmap.bits / 2);
  return peerDevices.filter((other) => other.bitmapSlot >= 0 && outOfSyncBits(other) <= most);
}

/** Those of them that are our sync sources already: our bits for them cover all differences until `source` overwrites a block. */
export const smallerResyncs = (source: PeerDevice): PeerDevice[] =>
  withFewerBits(source).filter(({ now }) => isSyncTarget(now.repl));

/** A Primary does not wait for an absent peer: its requests are held back during a bitmap exchange. */
const mayBecomeSource = ({ now, connection, resource }: PeerDevice): boolean =>
  now.repl === ReplicationState.WFBitMapT ||
  (now.repl === ReplicationState.Off &&
    connection.now.cstate >= ConnectionState.Unconnected &&
    !resource.isPrimary);

/** The bitmap of `source` has arrived. Waits a moment for a peer with far fewer bits that is connecting, or exchanging bitmaps. */
export function awaitSmallerResync(source: PeerDevice, goOn: () => void): void {
  const isSettled = (): boolean => !withFewerBits(source).some(mayBecomeSource);
  whenStateOrAfter(source.resource, PATIENCE_MILLISECONDS, isSettled, goOn);
}

/** The small resync must not end while a larger one is in WFBitMapT: only a larger resync that is already paused is dropped. */
export const awaitsLargerResync = (source: PeerDevice): boolean =>
  source.device.peerDevices.some(
    (other) =>
      other.now.repl === ReplicationState.WFBitMapT &&
      other.session.peerBitmap.isReceived &&
      withFewerBits(other).includes(source),
  );

/** `other` is still in its own full sync: bits between it and `source` stand for blocks that it lacks, not we. */
export const isInFullSync = (other: PeerDevice, source: PeerDevice): boolean =>
  other.now.pdsk === DiskState.Inconsistent && withFewerBits(other).includes(source);
