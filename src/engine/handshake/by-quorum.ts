/** A split brain under quorum: writes have completed on one side only, and that side alone can have quorum with an UpToDate disk. */
import { DiskState } from '../../control/contract/states';
import { OWN_UUID_FLAGS, UUID_FLAG } from '../../wire/uuids110';
import { wantsBitmap } from '../model/objects';
import { type View } from './handshake-view';
import { type Side } from './split-brain';

/** A kernel module lets quorum decide only between stable nodes with equal bitmap UUIDs, and does not try again. */
export const waitsForQuorum = ({ peerDevice, peer, attach }: View): boolean =>
  peerDevice.resource.usesQuorum && !attach && (peer.flags & OWN_UUID_FLAGS) !== 0n;

const weServe = ({ peerDevice, ownDiskAsSeen }: View): boolean =>
  peerDevice.device.now.haveQuorum && ownDiskAsSeen === DiskState.UpToDate;
const peerServes = ({ peerDevice, peerDisk }: View): boolean =>
  peerDevice.session.peerQuorate && peerDisk === DiskState.UpToDate;

export function sideByQuorum(view: View): Side {
  if (!view.peerDevice.resource.usesQuorum || view.attach || weServe(view) === peerServes(view))
    return 'undecided';
  return weServe(view) ? 'source' : 'target';
}

/** A Primary beside the sync target would outdate the source. */
export function hasStableLoser(view: View): boolean {
  const side = sideByQuorum(view);
  return (
    side !== 'undecided' && ((side === 'source' ? view.peer : view.self).flags & UUID_FLAG.STABLE) !== 0n
  );
}

/** Neither side serves, and a third disk can give quorum to one. */
export const isDecidedLater = (view: View): boolean =>
  waitsForQuorum(view) &&
  !weServe(view) &&
  !peerServes(view) &&
  view.peerDevice.device.peerDevices.filter(wantsBitmap).length > 1;
