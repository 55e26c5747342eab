/** A volume that is added while hosts are connected: no connect transaction introduces them, so they do it themselves (engine.md 5.6). */
import { ConnectionState, ReplicationState } from '../../control/contract/states';
import { type Device, type PeerDevice } from '../model/objects';
import { sendInitialParameters } from '../send/announce';

function introduce(peerDevice: PeerDevice): void {
  if (peerDevice.connection.now.cstate === ConnectionState.Connected) sendInitialParameters(peerDevice);
}

/** Peers that lack the volume overlook this, and speak up when they get it. */
export function announceVolume(device: Device): void {
  device.peerDevices.forEach(introduce);
}

/** `conn`: how the peer sees us for this volume. What we said before it had the volume is lost. */
export function answerNewVolume(peerDevice: PeerDevice, conn: number): void {
  if (conn === ReplicationState.Off) introduce(peerDevice);
}
