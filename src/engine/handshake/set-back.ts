/** What is done with our disk when a peer finds it restored (facts/set-back.ts). */
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { DeviceFlag, UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import {
  findsUsSetBack,
  isUnrelated,
  judgeSetBack,
  knowsOurData,
  stampAtPeer,
  stampFor,
} from '../facts/set-back';
import { setAllSlots, setSlot, superblockOf, syncMetadata } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type Device, type PeerDevice } from '../model/objects';
import { noteVolumeRefusal } from '../model/refusals';
import { afterDeferred, setState } from '../state/transaction';
import { catchUpWith, forgetStamps } from '../uuid/stamps';
import { setCurrentUuid } from '../uuid/stored-uuids';
import { hasWorkingPrimary } from '../facts/vote';

const FOUND = 'Our disk is older than this peer has seen it: it was restored from a snapshot or a copy.';

/** What a peer has seen of our disk. It outlasts the attempt to connect. */
interface Witness {
  readonly peer: PeerDevice;
  readonly seen: number;
  readonly knowsOurData: boolean;
}
const witnessOf = (peer: PeerDevice): Witness => ({
  peer,
  seen: stampAtPeer(peer),
  knowsOurData: knowsOurData(peer),
});

/** In a handshake. True: the nodes must not connect this time. */
export function handleSetBack(peer: PeerDevice, peerDisk: DiskState): boolean {
  const { device, resource, connection } = peer;
  if (device.now.disk < DiskState.Inconsistent || !findsUsSetBack(peer) || isUnrelated(peer, peerDisk))
    return false;
  const verdict = connection.dryRun
    ? 'wait'
    : judgeSetBack(peer, peerDisk, device.now.disk === DiskState.Inconsistent);
  const witness = witnessOf(peer);
  if (verdict === 'accept' || verdict === 'resynced') accept(peer);
  else if (verdict === 'give-up') afterDeferred(resource, () => giveUpAttached(witness));
  else {
    if (connection.refusal?.kind !== 'disk-set-back')
      logLine(peer, 'error', `${FOUND} It waits for a newer disk.`);
    noteVolumeRefusal(peer, 'disk-set-back');
  }
  return verdict === 'give-up' || verdict === 'wait';
}

/** While the disk is being attached beside connected peers. False: it has to stay detached. */
export function admitsDisk(device: Device): boolean {
  const superblock = superblockOf(device);
  const isBlank = (superblock.flags & DeviceFlag.CONSISTENT) === 0;
  const witnesses = device.peerDevices.filter(
    (peer) =>
      peer.now.repl > ReplicationState.Off && findsUsSetBack(peer) && !isUnrelated(peer, peer.now.pdsk),
  );
  const verdicts = witnesses.map((peer) => judgeSetBack(peer, peer.now.pdsk, isBlank));
  if (verdicts.includes('give-up')) {
    superblock.flags &= ~(DeviceFlag.CONSISTENT | DeviceFlag.WAS_UP_TO_DATE);
    giveUp(device, witnesses.map(witnessOf));
    // If a connected Primary has quorum, or we are that Primary, our vote is already for its UUID.
    if (device.resource.usesQuorum && !hasWorkingPrimary(device)) rejoinWithoutVote(device);
  } else if (verdicts.includes('wait')) return false;
  else witnesses.forEach(accept);
  return true;
}

function accept(peer: PeerDevice): void {
  const { wasSetBack } = stampFor(peer);
  catchUpWith(peer, stampAtPeer(peer));
  if (wasSetBack) return;
  logLine(peer, 'warning', `${FOUND} No disk with newer data is left, so it is used.`);
  // Neither bitmap tells where the two disks differ.
  if (peer.bitmapSlot >= 0) setSlot(peer.device, peer.bitmapSlot);
}

/** The other peers have compared their UUIDs with a disk that they took for current. */
function giveUpAttached(witness: Witness): void {
  const { device } = witness.peer;
  if (device.now.disk < DiskState.Inconsistent || stampFor(witness.peer).given >= witness.seen) return;
  giveUp(device, [witness]);
  rejoinWithoutVote(device);
  setState(device, { disk: DiskState.Inconsistent }, { tag: 'set-back', verbose: true, hard: true });
  syncMetadata(device);
}

/**
 * Our vote may have gone back with the disk, even if it is newer than that disk. Without one we wait for every disk, or for one with
 * quorum. The connections end first: we would take a new vote from any that is left.
 */
function rejoinWithoutVote({ resource, vote }: Device): void {
  for (const connection of resource.connections)
    if (connection.link.up) resource.host.actions.failConnection(connection, ConnectionState.NetworkFailure);
  if (resource.usesQuorum) vote.set(0n, vote.doubtsAbsence);
}

function giveUp(device: Device, witnesses: readonly Witness[]): void {
  for (const { peer } of witnesses) logLine(peer, 'error', `${FOUND} All its blocks will be resynced.`);
  setAllSlots(device);
  device.backing?.superblockWriter.followBitmap();
  // With a UUID of its own the disk would look newer than its source.
  if (!device.resource.isPrimary && witnesses.every((one) => !one.knowsOurData))
    setCurrentUuid(device, UUID_JUST_CREATED);
  forgetStamps(device);
  for (const { peer, seen } of witnesses) catchUpWith(peer, seen);
  if (device.backing) device.backing.wasSetBack = true;
}
