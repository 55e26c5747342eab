/**
 * Without `quorum-minimum-redundancy` the vote of a sync target lets a Primary write to its own disk alone. If that Primary is lost, the
 * same vote must not give quorum to a disk that it had left behind.
 */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { lineageOf, relationTo } from '../model/lineage';
import { type PeerDevice } from '../model/objects';
import { QUORUM_OFF } from '../options';
import { hasNewerUuidThan } from './data-trust';

/** Of a peer that is connecting. One that has quorum without us is not held up: an operator has forced it, or others have voted. */
export function isBehindLostPrimary(
  { device, resource, session, uuids }: PeerDevice,
  peerDisk: DiskState,
): boolean {
  const { backing, now, peerDevices } = device;
  const { quorum, quorumMinimumRedundancy } = resource.options;
  if (quorum === QUORUM_OFF || quorumMinimumRedundancy !== QUORUM_OFF || session.peerQuorate) return false;
  if (
    backing === undefined ||
    uuids === undefined ||
    now.disk > DiskState.Outdated ||
    peerDisk < DiskState.Consistent
  )
    return false;
  // We have newer data ourselves, and the handshake outdates that disk.
  if (
    now.disk === DiskState.Outdated &&
    relationTo(lineageOf(backing.superblock), uuids.currentUuid) === 'former'
  )
    return false;
  return peerDevices.some(
    (other) =>
      other.now.repl === ReplicationState.Off &&
      other.connection.lastPeerRole === Role.Primary &&
      hasNewerUuidThan(other, uuids.currentUuid),
  );
}
