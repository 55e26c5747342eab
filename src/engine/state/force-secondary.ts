/** `on-suspended-primary-outdated force-secondary`: a suspended Primary meets newer data (engine.md 5.9). */
import { Role } from '../../control/contract/states';
import { withoutPrimaryBit } from '../model/lineage';
import { markDirty, syncMetadata } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type PeerDevice, type Resource } from '../model/objects';
import { changeState } from './transaction';

/** Done in the handshake, which runs on both nodes: only the initiator of a connect learns why it failed. */
export function yieldToNewerData(peerDevice: PeerDevice): void {
  const { resource } = peerDevice;
  if (!resource.isSuspended || resource.options.onSuspendedPrimaryOutdated !== 'force-secondary') return;
  logLine(peerDevice, 'warning', 'force secondary!');
  changeState(resource, { tag: 'peer-state', verbose: true, hard: true }, () => {
    resource.next.role = Role.Secondary;
    if (resource.devices.some((device) => device.openCount > 0)) resource.next.failIo = true;
  });
  afterDemotion(resource);
}

export function afterDemotion(resource: Resource): void {
  for (const device of resource.devices) {
    if (device.backing === undefined) continue;
    device.backing.superblock.currentUuid = withoutPrimaryBit(device.backing.superblock.currentUuid);
    markDirty(device);
    syncMetadata(device);
  }
}
