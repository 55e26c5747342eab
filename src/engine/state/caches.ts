/** Derived values that are kept with the objects, because the data path reads them for every request (engine.md 1.5). */
import { failsRequests, hasAccessibleData, isSuspended, isUnstableForIo } from '../facts/derived';
import { computeQuorum } from '../facts/quorum-view';
import { type Resource } from '../model/objects';
import { committedState, type StateChange } from '../model/state-change';
import { QUORUM_OFF } from '../options';

export function updateCaches(change: StateChange): void {
  const { resource } = change;
  resource.cachedSuspended = isSuspended(change, 'new');

  for (const node of change.devices) {
    node.device.cachedErrIo = failsRequests(change, node, 'new');
    node.device.cachedUnstable = isUnstableForIo(node, 'new');
    node.device.cachedDataAccessible = hasAccessibleData(node, 'new');
  }
}

/** The name of a derived value that no longer follows from its inputs, if there is one. */
export function staleDerivedValue(resource: Resource): string | undefined {
  const state = committedState(resource);
  if (resource.cachedSuspended !== isSuspended(state, 'new')) return 'suspension';
  for (const node of state.devices) {
    const { device } = node;
    if (resource.options.quorum !== QUORUM_OFF && device.now.quorum !== computeQuorum(node, 'new').have)
      return 'quorum';
    if (device.cachedDataAccessible !== hasAccessibleData(node, 'new')) return 'access to data';
    if (device.cachedUnstable !== isUnstableForIo(node, 'new')) return 'admission of I/O';
  }
  return undefined;
}
