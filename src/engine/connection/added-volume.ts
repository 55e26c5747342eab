/** A volume that is added while the nodes are connected has no connect transaction, so it starts its own handshake (engine.md 5.6). */
import { ConnectionState, ReplicationState } from '../../control/contract/states';
import { type Device, type PeerDevice } from '../model/objects';
import { sendInitialParameters } from '../send/announce';

function introduce(peerDevice: PeerDevice): void {
  if (peerDevice.connection.now.cstate === ConnectionState.Connected) sendInitialParameters(peerDevice);
}

/** Peers that lack the volume ignore this, and announce it themselves when they get it. */
export function announceVolume(device: Device): void {
  device.peerDevices.forEach(introduce);
}

/** `conn`: the peer's replication state for this volume. If Off, it has missed what we sent before it had the volume. */
export function answerNewVolume(peerDevice: PeerDevice, conn: number): void {
  if (conn === ReplicationState.Off) introduce(peerDevice);
}
