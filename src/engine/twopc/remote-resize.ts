/** A participant's part in a cluster-wide size change (engine.md 7.5). */
import { commitResize } from '../../wire/twopc';
import { logLine } from '../model/object-log';
import { type Connection, ownNode } from '../model/objects';
import { type PrepareResize, type RemoteTransaction, type Verdict } from '../model/twopc-state';
import { NO_NODES, nodeBit } from '../node-mask';
import { applyAgreedSize, isDiskfulPrimary, maximumSize } from '../size/cluster-resize';
import { followDeviceDisks } from '../size/look-at-disks';

/**
 * Re-reads the size of the disks, which limits that of the device. The answer carries our maximum size and, in place of the Primaries,
 * those with a disk (wire-protocol.md 13.2).
 */
export function prepareResize(remote: RemoteTransaction, from: Connection, vote: () => void): void {
  const { resource, packet, outcome } = remote;
  const prepare = (): void => {
    if (resource.twopc.remote !== remote) return;
    const device = resource.volume(packet.volume);
    const maximum = device === undefined ? 0 : maximumSize(device);
    outcome.weakNodes = BigInt(maximum);
    outcome.primaryNodes = device && isDiskfulPrimary(device) ? ownNode(resource) : NO_NODES;
    const text = `Preparing remote state change ${packet.tid} (local_max_size = ${maximum / 2} KiB)`;
    logLine(from, 'info', text);
    vote();
  };
  const device = resource.volume(packet.volume);
  if (device?.backing === undefined) prepare();
  else followDeviceDisks(device, prepare);
}
export function commitAgreedSize(resize: PrepareResize, packet: Verdict, from: Connection): void {
  const device = from.resource.volume(packet.volume);
  const agreed = commitResize(packet);
  if (device === undefined || agreed === null) return;
  const maximum = maximumSize(device);
  if (agreed.exposedSize > maximum) {
    const text = `Refusing a size of ${agreed.exposedSize} sectors: ${maximum} are the most possible here`;
    return logLine(device, 'error', text);
  }
  applyAgreedSize(device, {
    size: agreed.exposedSize,
    userSize: resize.userSize,
    ddsFlags: resize.ddsFlags,
    diskfulPrimaries: agreed.diskfulPrimaryNodes,
    committedBy: nodeBit(from.peerNodeId),
    committedTo: packet.nodesToReach,
  });
}
