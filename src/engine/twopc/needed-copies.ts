/**
 * A Primary refuses a peer's command that would leave fewer copies than `quorum-minimum-redundancy` requires. Its own quorum does not show
 * that in two cases: a diskless Primary has quorum as long as its peers report it, and a disk that is only cut off is Outdated just like
 * one that has left.
 */
import { ConnectionState, DiskState, Role } from '../../control/contract/states';
import { hasCopiesWithout } from '../facts/quorum-view';
import { changedField } from '../model/change-words';
import { type PeerDevice } from '../model/objects';
import { type RemoteEdit } from '../model/twopc-state';
import { foreseenTarget, waitsForResyncOfPeers } from './remote-edit';

export function takesCopiesFromPrimary(edit: RemoteEdit): boolean {
  const { resource, affected, word, packet } = edit;
  if (resource.now.role !== Role.Primary || !resource.requiresCopies || waitsForResyncOfPeers(edit))
    return false;
  const leaves = affected !== undefined && changedField(word, 'conn') === ConnectionState.TearDown;
  const isNeeded = (copy: PeerDevice | undefined): boolean =>
    copy?.now.pdsk === DiskState.UpToDate &&
    copy.device.now.haveQuorum &&
    !hasCopiesWithout(copy, leaves ? 'node' : 'disk');
  if (leaves) return affected.peerDevices.some(isNeeded);
  if (affected === undefined) return isNeeded(foreseenTarget(edit));
  return (
    changedField(word, 'peerDisk') === DiskState.Detaching && isNeeded(affected.peerDevice(packet.volume))
  );
}
