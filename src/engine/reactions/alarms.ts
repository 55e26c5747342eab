/** The handlers with which a Primary reports that it cannot serve. Administrators often let them reboot the node. */
import { type HelperObject, resourceOf } from '../model/object-log';
import { type StateChange } from '../model/state-change';
import { runHelper } from '../send/run-helper';

/** Milliseconds that the peers get to return after a reload. */
const AFTER_RELOAD = 20_000;

/** A reload leaves the peers on purpose, so then the handler runs only if the cause `persists`. */
export function raiseAlarm(
  change: StateChange,
  handler: 'quorum-lost' | 'pri-on-incon-degr',
  on: HelperObject,
  persists: () => boolean,
): void {
  if (change.tag !== 'reload') return runHelper(handler, on);
  const resource = resourceOf(on);
  resource.after(AFTER_RELOAD, () => {
    if (!resource.unregistered && resource.isPrimary && persists()) runHelper(handler, on);
  });
}
