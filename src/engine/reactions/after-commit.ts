/** What follows a commit at once, with `now` and the cached values current. */
import { ConnectionState } from '../../control/contract/states';
import { stateCommitted } from '../data/writes/write-actions';
import { queueDeferred } from '../model/deferred-queue';
import { type Resource } from '../model/objects';
import { type StateChange } from '../model/state-change';
import { wakeStateWaiters } from '../model/waiters';
import { oweNewCurrentUuid, oweUuidToAbsentDisks } from '../state/arm-new-uuid';
import { updateExposedUuids } from '../state/exposed-uuid';
import { runDeferred } from './deferred';

/** Steps 9 to 12 of engine.md 2.2. */
export function afterCommit(change: StateChange): void {
  const { resource } = change;

  for (const { device } of change.devices) {
    if (!device.newCurrentUuidArmed) continue;
    device.newCurrentUuidArmed = false;
    oweNewCurrentUuid(device);
  }
  oweUuidToAbsentDisks(resource);
  updateExposedUuids(change);
  const connects = change.links.some(
    (link) => link.old.cstate === ConnectionState.Connecting && link.new.cstate === ConnectionState.Connected,
  );
  if (connects) releaseUuidLocks(resource);
  stateCommitted(change);
  queueDeferred(resource, () => runDeferred(change));
  wakeStateWaiters(resource);
}

function releaseUuidLocks(resource: Resource): void {
  for (const connection of resource.connections) {
    for (const peerDevice of connection.peerDevices) peerDevice.inHandshake = false;
  }
}
