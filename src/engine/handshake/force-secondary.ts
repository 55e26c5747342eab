/** `on-suspended-primary-outdated force-secondary`: a suspended Primary meets newer data (engine.md 5.9). */
import { Role } from '../../control/contract/states';
import { type PeerDevice } from '../objects';
import { afterDemotion } from '../roles/after-role-change';
import { logLine } from '../state/object-log';
import { changeState } from '../state/transaction';

/** In the handshake, which both hosts go through: how a connect has failed only the one learns that began it. */
export function yieldToNewerData(peerDevice: PeerDevice): void {
  const { resource } = peerDevice;
  if (!resource.cachedSuspended || resource.options.onSuspendedPrimaryOutdated !== 'force-secondary') return;
  logLine(peerDevice, 'warning', 'force secondary!');
  changeState(resource, { tag: 'peer-state', verbose: true, hard: true }, () => {
    resource.next.role = Role.Secondary;
    if (resource.devices.some((device) => device.openCount > 0)) resource.next.failIo = true;
  });
  afterDemotion(resource);
}
