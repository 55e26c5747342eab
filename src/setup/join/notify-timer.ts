/** The timer of `udrbd init --notify`. One serves all resources of a node. */
import { NOTIFY_TIMER } from '../../health/systemd-names';
import { notifyTargets } from '../../status/notify/notify-command';
import { type Cluster } from '../cluster';
import { type Action, actionIf } from './action';
import { hasUnits } from './joining';
import { ask, enableAndStart, isActive, isEnabled, run } from '../../command/programs';

export const hasNotifyUnits = (): boolean =>
  hasUnits() && ask('systemctl', 'cat', NOTIFY_TIMER) !== undefined;

/** For a resource that is removed, as for one without a target. */
export function notifyActions({ name, notify }: Pick<Cluster, 'name' | 'notify'>): Action[] {
  if (!hasNotifyUnits()) return [];
  const isOn = isEnabled(NOTIFY_TIMER);
  if (notify !== undefined)
    return actionIf(!isOn || !isActive(NOTIFY_TIMER), `enable and start ${NOTIFY_TIMER}`, () =>
      enableAndStart(NOTIFY_TIMER),
    );
  return actionIf(
    isOn &&
      notifyTargets()
        .keys()
        .every((one) => one === name),
    `stop and disable ${NOTIFY_TIMER}`,
    () => run('systemctl', 'disable', '--now', NOTIFY_TIMER),
  );
}
