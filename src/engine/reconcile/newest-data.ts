/**
 * A diskless Primary outdates the disks that it leaves, and raises them when it returns. If it returns as a Secondary, as after a reload
 * that lost its links, no disk would ever be UpToDate again.
 */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { currentUuidOf } from '../facts/data-trust';
import { sameUuid } from '../model/lineage';
import { outOfSyncBits } from '../model/meta-data';
import { type Device, type PeerDevice, wantsBitmap } from '../model/objects';
import { QUORUM_OFF } from '../options';
import { raiseDisk } from '../state/raise-disk';
import { changeState } from '../state/transaction';

export function raiseNewestData(device: Device): void {
  if (!hasNewestData(device)) return;
  changeState(device.resource, { tag: 'newest-data' }, () => void raiseDisk(device, 'diskless-primary'));
}

/** All nodes are here, all disks are equal, and the former Primary has exposed no other UUID. */
const hasNewestData = ({ now, resource, peerDevices }: Device): boolean =>
  now.disk === DiskState.Outdated &&
  now.haveQuorum &&
  resource.options.quorum !== QUORUM_OFF &&
  resource.now.role === Role.Secondary &&
  peerDevices.every(agrees) &&
  peerDevices.some((peer) => !wantsBitmap(peer) && peer.connection.lastPeerRole === Role.Primary);

function agrees(peer: PeerDevice): boolean {
  const { now, uuids, connection, device } = peer;
  return (
    now.repl === ReplicationState.Established &&
    now.pdsk === (wantsBitmap(peer) ? DiskState.Outdated : DiskState.Diskless) &&
    connection.now.peerRole === Role.Secondary &&
    uuids !== undefined &&
    sameUuid(uuids.currentUuid, currentUuidOf(device)) &&
    outOfSyncBits(peer) === 0
  );
}
