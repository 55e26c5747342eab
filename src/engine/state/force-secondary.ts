/** `on-suspended-primary-outdated force-secondary`: a suspended Primary meets newer data (engine.md 5.9). */
import { Role } from '../../contract/states';
import { type ChangeOptions } from '../model/change-options';
import { withoutPrimaryBit } from '../model/lineage';
import { markDirty, syncMetadata } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type PeerDevice, type Resource } from '../model/objects';
import { setState } from './transaction';

/** Done in the handshake, which runs on both nodes: only the initiator of a connect learns why it failed. */
export function yieldToNewerData(peerDevice: PeerDevice): void {
  const { resource } = peerDevice;
  if (!resource.isSuspended || resource.options.onSuspendedPrimaryOutdated !== 'force-secondary') return;
  logLine(peerDevice, 'warning', 'force secondary!');
  forceSecondary(resource, { tag: 'peer-state', verbose: true });
  afterDemotion(resource);
}

/** Whoever still has a device open gets I/O errors. */
export function forceSecondary(resource: Resource, options: ChangeOptions): void {
  const failIo = resource.now.failIo || resource.devices.some((device) => device.openCount > 0);
  setState(resource, { role: Role.Secondary, failIo }, { ...options, hard: true });
}

export function afterDemotion(resource: Resource): void {
  for (const device of resource.devices) {
    if (device.backing === undefined) continue;
    device.backing.superblock.currentUuid = withoutPrimaryBit(device.backing.superblock.currentUuid);
    markDirty(device);
    syncMetadata(device);
  }
}
