/** Hosts put into a state that only a rare race leads to. */
import { type DeviceBitmap } from '../../../src/engine/bitmap/device-bitmap';
import { type PeerDevice } from '../../../src/engine/model/objects';
import { changeState } from '../../../src/engine/state/transaction';
import { type TestHost, threeInSync } from './two-hosts';

export function peerOf(host: TestHost, peer: TestHost): PeerDevice {
  const found = host.engine.minors.get(0)?.peerDeviceOf(peer.nodeId);
  if (found === undefined) throw new Error(`${host.name} does not know ${peer.name}`);
  return found;
}
function bitmapOf(host: TestHost): DeviceBitmap {
  const bitmap = host.engine.minors.get(0)?.backing?.bitmap;
  if (bitmap === undefined) throw new Error(`${host.name} has no disk`);
  return bitmap;
}
export function mark(host: TestHost, peer: TestHost, block: number): void {
  bitmapOf(host).setRange(peerOf(host, peer).bitmapSlot, block * 8, 8);
}
export const marks = (host: TestHost, peer: TestHost): number =>
  bitmapOf(host).count(peerOf(host, peer).bitmapSlot);

/** A change of state that nobody else has agreed to. */
export function decideAlone(host: TestHost, peer: TestHost, edit: (peerDevice: PeerDevice) => void): void {
  const peerDevice = peerOf(host, peer);
  host.machine.input(() => changeState(peerDevice.resource, { hard: true }, () => edit(peerDevice)));
}
export function threeSecondaries(): ReturnType<typeof threeInSync> {
  const hosts = threeInSync();
  hosts.a.secondary();
  hosts.world.run(3000);
  return hosts;
}
