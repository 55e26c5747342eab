/**
 * A kernel module that has blocks marked for us, and finds both of us in sync by their identifiers, forgets these marks in the handshake:
 * the end of a resync was lost on its way, and writes with it. We take what it says at its word, and are brought what is marked.
 */
import { ReplicationState } from '../../../src/contract/states';
import { type Announced, type PeerDevice } from '../../../src/engine/model/objects';
import { UUID_FLAG } from '../../../src/wire/uuids110';
import { type TestHost, twoInSync } from './two-hosts';
import { clearSlot } from '../../../src/engine/out-of-sync/clear-bits';

const BLOCK = 4096;
const DISK = '/dev/sda';

function deviceOf(host: TestHost, peer: TestHost): PeerDevice {
  const peerDevice = host.engine.minors.get(0)?.peerDeviceOf(peer.nodeId);
  if (peerDevice === undefined) throw new Error(`${host.name} does not know ${peer.name}`);
  return peerDevice;
}

/** What a kernel module says of itself: nothing of its marks. */
const asKernel = (flags: bigint): bigint =>
  (flags & 0xffff_ffffn & ~UUID_FLAG.PRIMARY_LOST_QUORUM) | UUID_FLAG.RECONNECT;

function forgetLikeKernel(host: TestHost, peer: TestHost): void {
  const peerDevice = deviceOf(host, peer);
  host.engine.subscribe(() => {
    if (peerDevice.now.repl === ReplicationState.Established)
      clearSlot(peerDevice.device, peerDevice.bitmapSlot);
  });
  let { announced } = peerDevice;
  Object.defineProperty(peerDevice, 'announced', {
    get: () => announced,
    set: (told: Announced) => {
      announced = { ...told, uuidFlags: asKernel(told.uuidFlags) };
    },
  });
  const { link } = peerDevice.connection;
  const send = link.sendData.bind(link);
  link.sendData = (packet) =>
    send(packet.type === 'P_UUIDS110' ? { ...packet, flags: asKernel(packet.flags) } : packet);
}

/** A write that the peer did not get. */
function writeAlone(host: TestHost, peer: TestHost, block: number): void {
  const { device, bitmapSlot } = deviceOf(host, peer);
  host.machine.medium(DISK).writeNow(block * BLOCK, new Uint8Array(BLOCK).fill(7));
  host.machine.input(() => device.backing?.bitmap.setRange(bitmapSlot, block * 8, 8));
}

test.each([
  ['a Primary', 'kernel'],
  ['a Secondary beside our Primary', 'ours'],
  ['a Secondary beside another', 'nobody'],
])('%s has blocks marked for us', (_who, primary) => {
  const { world, a: kernel, b: ours } = twoInSync(5);
  if (primary !== 'kernel') kernel.secondary();
  if (primary === 'ours') ours.primary();
  world.run(3000);
  forgetLikeKernel(kernel, ours);
  writeAlone(kernel, ours, 5);
  world.network.resetStreams(kernel.address, ours.address);
  world.run(1);
  const isSettled = (): boolean =>
    kernel.inSyncWith(ours) && ours.inSyncWith(kernel) && ours.kernelLog().includes('Resync done (total');
  expect(world.runUntil(isSettled, 60_000)).toBe(true);
  expect(ours.kernelLog()).toContain('Peer has marked 1 blocks for us');
  expect(Buffer.compare(kernel.contents(), ours.contents())).toBe(0);
  // What a Primary has counts, else what was marked.
  expect(ours.contents()[5 * BLOCK]).toBe(primary === 'ours' ? 0 : 7);
});
