/** Has our disk gone back in time, as by a restored snapshot, and what follows from that? See docs/internals/stamps.md. */
import { DiskState, ReplicationState } from '../../contract/states';
import { NO_STAMP, type Stamp } from '../../metadata/stamps';
import { lineageOf, relationTo } from '../model/lineage';
import { type PeerDevice, wantsBitmap } from '../model/objects';
import { currentUuidOf, isRealUuid } from './data-trust';
import { peerDiscards } from './verify-choice';

export const exchangesStamps = ({ connection, resource }: PeerDevice): boolean =>
  resource.host.settings.usesStamps === true && connection.hasExtensions && !connection.capabilities.speaks84;

export function stampFor({ device, peerNodeId }: PeerDevice): Stamp {
  if (device.backing !== undefined) return device.backing.superblock.stamps?.[peerNodeId] ?? NO_STAMP;
  return { ...NO_STAMP, seen: device.vote.stamps[peerNodeId] ?? 0 };
}

/** How far the peer knows our disk to have got. */
export const stampAtPeer = ({ session }: PeerDevice): number =>
  Math.max(session.reportedStamp?.seen ?? 0, session.toldStamp?.given ?? 0);

/** A disk without a stamp is new, or a kernel module has had it. */
export function findsUsSetBack(peer: PeerDevice): boolean {
  const { given } = stampFor(peer);
  return given > 0 && given < stampAtPeer(peer) && isRealUuid(currentUuidOf(peer.device));
}

/** Our disk may belong to another resource, and then its stamps mean nothing. The comparison of UUIDs refuses it. */
export function isUnrelated({ uuids, device, connection }: PeerDevice, peerDisk: DiskState): boolean {
  if (uuids === undefined || device.backing === undefined || connection.discardMyData) return false;
  if (peerDisk < DiskState.Inconsistent || !isRealUuid(uuids.currentUuid)) return false;
  const { currentUuid, historyUuids, bitmapUuids } = lineageOf(device.backing.superblock);
  return [currentUuid, ...historyUuids, ...bitmapUuids]
    .filter(isRealUuid)
    .every((uuid) => relationTo(uuids, uuid) === 'unknown');
}

/** If not, we have been written to since we were restored, or the peer has missed writes of its own. */
export const knowsOurData = ({ uuids, device }: PeerDevice): boolean =>
  uuids !== undefined && relationTo(uuids, currentUuidOf(device)) !== 'unknown';

/**
 * `give-up`: our data are to be replaced. `resynced`: that has been done. `accept`: they count all the same. `wait`: neither is certain, so the disk stays unchanged, and
 * gets no vote from this peer.
 */
export type SetBackVerdict = 'give-up' | 'resynced' | 'accept' | 'wait';

/** For a peer that finds our disk restored. `isBlank`: our disk is Inconsistent. */
export function judgeSetBack(peer: PeerDevice, peerDisk: DiskState, isBlank: boolean): SetBackVerdict {
  const { device, connection, resource } = peer;
  const { wasSetBack } = stampFor(peer);
  if (wasSetBack && peerDisk < DiskState.Inconsistent) return 'resynced';
  if (isBlank || connection.discardMyData) return 'give-up';
  const mayReplaceUs = knowsOurData(peer) && !(resource.isPrimary && device.now.disk === DiskState.UpToDate);
  // Our source may have been restored too, if by less.
  if (wasSetBack) return mayReplaceUs && peerDisk >= DiskState.Consistent ? 'give-up' : 'resynced';
  if (peerDisk < DiskState.Inconsistent) return hasMetAllDisks(peer) ? 'accept' : 'wait';
  if (peerDiscards(peer)) return 'accept';
  return mayReplaceUs && peerDisk >= DiskState.Outdated ? 'give-up' : 'wait';
}

/** None of them knows better, so all were restored together, as by LINSTOR's rollback. */
const hasMetAllDisks = ({ device }: PeerDevice): boolean =>
  device.peerDevices
    .filter(wantsBitmap)
    .every(
      (one) =>
        one.now.repl > ReplicationState.Off && one.now.pdsk >= DiskState.Inconsistent && !findsUsSetBack(one),
    );
