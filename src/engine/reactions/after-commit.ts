/** What follows a commit at once, with `now` and the cached values current. */
import { ConnectionState } from '../../contract/states';
import { stateCommitted } from '../data/writes/resume-requests';
import { goes } from '../facts/transitions';
import { type StateChange } from '../model/state-change';
import { wakeStateWaiters } from '../model/waiters';
import { needUuidForAbsentDisks } from '../state/need-new-uuid';
import { afterDeferred, holdDeferred } from '../state/transaction';
import { endHandshake } from '../twopc/exchange';
import { hasUnstoredOutdated } from '../twopc/store-outdated';
import { updateExposedUuids } from '../uuid/follow-exposed';
import { runDeferred } from './deferred';
import { hasUnstoredUuid, syncMetadata } from '../model/meta-data';
import { type Resource } from '../model/objects';
import { whenAll } from '../when-all';
import { storeVote } from '../uuid/store-vote';
import { followMembership } from '../uuid/change-membership';
import { followServedSize } from '../size/persist-size';
import { followPositions } from '../uuid/advance-position';
import { noteContact } from '../state/since-boot';

/** Steps 9 to 12 of engine.md 2.2. */
export function afterCommit(change: StateChange): void {
  const { resource } = change;
  noteContact(change);
  needUuidForAbsentDisks(resource);
  updateExposedUuids(change);
  resource.devices.forEach(followServedSize);
  resource.devices.forEach(storeVote);
  for (const link of change.links)
    if (goes(link, 'cstate', ConnectionState.Connecting, ConnectionState.Connected))
      endHandshake(link.connection);
  stateCommitted(change);
  // The event does not wait for the meta-data: a disk that hangs would hide the loss of a connection.
  afterDeferred(resource, () => resource.host.notices.stateChanged(change));
  afterDeferred(resource, () => awaitStoredUuids(resource));
  afterDeferred(resource, () => runDeferred(change));
  resource.devices.forEach(followMembership);
  afterDeferred(resource, () => resource.devices.forEach(followPositions));
  wakeStateWaiters(resource);
}

/** Peers must not learn of a new current UUID, or that our disk is Outdated or Inconsistent, before that is stored. */
function awaitStoredUuids(resource: Resource): void {
  const storing = resource.devices.filter((device) => hasUnstoredUuid(device) || hasUnstoredOutdated(device));
  if (storing.length > 0) whenAll(storing, syncMetadata, holdDeferred(resource));
}
