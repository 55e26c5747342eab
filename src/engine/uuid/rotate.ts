/** Rotating the current UUID into the bitmap slots of nodes that do not follow (engine.md 4.3). */
import { trackedSlot } from '../../metadata/bookmark';
import { DiskState } from '../../contract/states';
import { PeerFlag, UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { follows } from '../facts/node-data';
import { isOlder } from '../model/lineage';
import { slotOf, superblockOf } from '../model/meta-data';
import { hex16, logLine } from '../model/object-log';
import { type Device } from '../model/objects';
import { hasNode, MAX_NODES, NO_NODES, nodeBit, type NodeMask } from '../node-mask';
import { noteLeftBehind } from '../state/members';
import { setBitmapUuid } from './stored-uuids';

function previousUuid(device: Device): bigint {
  const { currentUuid } = superblockOf(device);
  if (currentUuid !== UUID_JUST_CREATED) return currentUuid;
  const uuid = device.resource.host.ports.random.u64();
  logLine(device, 'info', `Bitmap UUID for initial resync: ${hex16(uuid)}`);
  return uuid;
}

/**
 * Every node that stays at the present UUID gets it as its bitmap UUID, unless it already has an older one. Returns the
 * nodes that got one.
 */
export function rotateIntoBitmapSlots(
  device: Device,
  weak: NodeMask,
  dagtag: number | bigint = device.resource.dagtag,
): NodeMask {
  const superblock = superblockOf(device);
  const previous = previousUuid(device);
  let got = NO_NODES;
  for (const peerDevice of device.peerDevices) {
    const node = peerDevice.peerNodeId;
    const slot = slotOf(superblock, node);
    if (isOlder(slot.bitmapUuid, previous)) continue;
    const hasBitmap = (slot.flags & PeerFlag.HAVE_BITMAP) !== 0;
    if (peerDevice.now.pdsk === DiskState.Diskless && !hasBitmap) continue;
    if (follows(peerDevice) && !hasNode(weak, node)) continue;
    leaveBehind(device, node, previous, dagtag);
    got |= nodeBit(node);
  }
  return got | rotateForAbsentNodes(device, previous, dagtag);
}

function leaveBehind(device: Device, node: number, previous: bigint, dagtag: number | bigint): void {
  const { bitmapUuid, bitmapIndex } = slotOf(superblockOf(device), node);
  if (bitmapUuid === 0n) {
    noteLeftBehind(device, node);
    if (bitmapIndex >= 0) device.backing?.bitmap.noteNewBitmapUuid(bitmapIndex);
  }
  setBitmapUuid(device, node, previous, dagtag);
}

/** Nodes without a peer device: their slots, and the slots that no node owns yet (day 0). */
function rotateForAbsentNodes(device: Device, previous: bigint, dagtag: number | bigint): NodeMask {
  const superblock = superblockOf(device);
  const owned = new Set(superblock.peers.map((slot) => slot.bitmapIndex).filter((index) => index >= 0));
  const handled = new Set(
    device.peerDevices.map(({ peerNodeId }) => slotOf(superblock, peerNodeId).bitmapIndex),
  );
  let free = 0;
  const nextFree = (): number => {
    while (owned.has(free) || free === trackedSlot(superblock)) free++;
    return free++;
  };
  let got = NO_NODES;
  for (let node = 0; node < MAX_NODES; node++) {
    if (node === device.resource.nodeId || device.peerDeviceOf(node) !== undefined) continue;
    const slot = slotOf(superblock, node);
    const index = slot.bitmapIndex >= 0 ? slot.bitmapIndex : nextFree();
    if (handled.has(index)) continue;
    handled.add(index);
    if (isOlder(slot.bitmapUuid, previous)) continue;
    leaveBehind(device, node, previous, dagtag);
    if (index < superblock.bmMaxPeers) got |= nodeBit(node);
  }
  return got;
}
