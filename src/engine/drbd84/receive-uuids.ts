/** P_UUIDS (wire-protocol.md 7.6). */
import { DiskState, ReplicationState } from '../../contract/states';
import { type PacketOf } from '../../wire/packets';
import { UUID_FLAG } from '../../wire/uuids110';
import { adoptPostponedSizes } from '../connection/receive-sizes';
import { isDetached, isSetTo } from '../facts/data-trust';
import { servesData } from '../facts/node-data';
import { type Device, type PeerDevice } from '../model/objects';
import { type HandlerResult } from '../model/packet-handler';
import { uuidsOfCurrent } from '../model/peer-uuids';
import { wakeStateWaiters } from '../model/waiters';
import { NO_NODES } from '../node-mask';
import { setExposedUuid } from '../state/exposed-uuid';
import { notePeerUuids } from '../state/peer-reports';
import { refreshDerivedState, setState } from '../state/transaction';
import { acceptInitialUuid, skipsInitialSync } from '../uuid/receive-uuids';
import { logOwnUuids } from '../uuid/uuid-log';
import { volumeOf } from './session';

export function receiveUuids(peerDevice: PeerDevice, packet: PacketOf<'P_UUIDS'>): HandlerResult {
  const { device, resource } = peerDevice;
  const sized = adoptPostponedSizes(peerDevice, packet.current);
  if (sized !== 'ok') return sized;
  const volume = volumeOf(peerDevice);
  volume.heard = packet;
  const uuids = uuidsOfCurrent(packet.current, NO_NODES);
  uuids.bitmapUuids[resource.nodeId] = packet.bitmap;
  uuids.historyUuids.splice(0, 2, packet.history0, packet.history1);
  uuids.dirtyBits = packet.dirtyBits;
  // No third node can write to the peer's disk, so it is always stable.
  uuids.flags = (packet.flags & 0xfn) | UUID_FLAG.STABLE;
  notePeerUuids(peerDevice, uuids);
  if (hasFinishedUnnoticed(peerDevice, packet.bitmap)) {
    setExposedUuid(device, packet.current, true);
    setState(peerDevice, { pdsk: DiskState.UpToDate }, { tag: 'receive-uuids', hard: true });
  } else if (device.now.disk >= DiskState.Inconsistent && skipsInitialSync(peerDevice, uuids)) {
    acceptInitialUuid(peerDevice, uuids);
    uuids.bitmapUuids[resource.nodeId] = 0n;
    logOwnUuids(peerDevice, 'receiver updated UUIDs to');
  } else if (followsExposed(peerDevice, packet.bitmap)) {
    setExposedUuid(device, packet.current, true);
  } else if (device.now.disk < DiskState.UpToDate && servesData(peerDevice)) {
    if (device.now.disk <= DiskState.Negotiating || peerDevice.now.repl > ReplicationState.Established)
      setExposedUuid(device, packet.current, true);
  }
  refreshDerivedState(resource, 'receive-uuids');
  wakeStateWaiters(resource);
  resource.host.notices.peerDeviceChanged(peerDevice);
  return 'ok';
}

/** We have no disk, and the peer's bitmap UUID is the one that we expose. */
const isSuccessorOfExposed = ({ now, exposedUuid }: Device, bitmap: bigint): boolean =>
  isDetached(now.disk) && isSetTo(bitmap, exposedUuid);

/** We lost our disk before we accepted the end of the peer's resync (sync-uuid.ts). Only an UpToDate disk creates a successor UUID. */
const hasFinishedUnnoticed = ({ device, now }: PeerDevice, bitmap: bigint): boolean =>
  isSuccessorOfExposed(device, bitmap) &&
  now.repl === ReplicationState.Established &&
  now.pdsk === DiskState.Inconsistent;

/** A peer that has just connected counts as Consistent until its next state, which may come after the UUID that it creates for us. */
const followsExposed = ({ device, now }: PeerDevice, bitmap: bigint): boolean =>
  isSuccessorOfExposed(device, bitmap) && now.pdsk === DiskState.Consistent;
