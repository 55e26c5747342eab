/** The peers that take our new current UUID, and confirm it when they have stored it (engine.md 4.6). */
import { DiskState, ReplicationState } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { sameUuid } from '../model/lineage';
import { type Device, type PeerDevice } from '../model/objects';
import { currentUuidOf } from './data-trust';
import { isVerify, peerSays } from './derived';

export const isFollower = (peer: PeerDevice): boolean =>
  peer.connection.capabilities.followsNewUuids &&
  (peer.now.repl === ReplicationState.Established || confirmsInVerify(peer)) &&
  peer.now.pdsk === DiskState.UpToDate;
/** During a verify, a kernel module confirms no new UUID. */
const confirmsInVerify = (peer: PeerDevice): boolean =>
  isVerify(peer.now.repl) && peerSays(peer, UUID_FLAG.FROM_UDRBD);

export const hasYetToConfirm = (peer: PeerDevice, uuid: bigint): boolean =>
  isFollower(peer) && peer.uuids !== undefined && !sameUuid(peer.uuids.currentUuid, uuid);

/** We were demoted, and our last UUID may still be on its way. If the next Primary created one too, each node would take the other's. */
export const hasUuidUnderWay = (device: Device): boolean =>
  !device.resource.isPrimary &&
  device.newUuid.isBeingCreated &&
  !device.newUuid.isBeingStored &&
  device.peerDevices.some((peer) => hasYetToConfirm(peer, currentUuidOf(device)));
