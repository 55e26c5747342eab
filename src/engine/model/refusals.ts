/** The typed reason for which a connection or a disk was refused or dropped, kept for `drbdadm why` until its cause ends. */
import { type ConnectionRefusal, type DeviceRefusal } from '../../contract/refusals';
import { toHex64 } from '../../contract/snapshot';
import { type Connection, type Device, type PeerDevice } from './objects';

/** These only say that the attempt ended, so they do not replace an earlier reason that says why. */
const CONSEQUENCES: readonly ConnectionRefusal['kind'][] = ['refused-by-peer', 'state-refused', 'peer-fault'];

export function noteRefusal(connection: Connection, refusal: ConnectionRefusal): void {
  if (connection.refusal === undefined || !CONSEQUENCES.includes(refusal.kind)) connection.refusal = refusal;
}

export function noteVolumeRefusal(
  { connection, device }: PeerDevice,
  kind:
    | 'primary-is-older'
    | 'not-exposed-data'
    | 'peer-lacks-writes'
    | 'behind-lost-primary'
    | 'disk-set-back',
): void {
  noteRefusal(connection, { kind, volume: device.vnr });
}

export function noteDivergence(peerDevice: PeerDevice, kind: 'split-brain' | 'unrelated-data'): void {
  const peerUuid = toHex64(peerDevice.peerUuid);
  noteRefusal(peerDevice.connection, { kind, volume: peerDevice.device.vnr, peerUuid });
}

export const hasDiverged = ({ refusal }: Connection): boolean =>
  refusal?.kind === 'split-brain' || refusal?.kind === 'unrelated-data';

/** `connect` tries again, perhaps with other settings. That cannot repair a split brain or unrelated data, so those reasons stay. */
export function forgetRefusalOnConnect(connection: Connection): void {
  if (!hasDiverged(connection)) connection.refusal = undefined;
}
export function forgetRefusal(on: Connection | Device): void {
  on.refusal = undefined;
}

export function noteDiskRefusal(device: Device, refusal: DeviceRefusal): void {
  device.refusal = refusal;
}
