/** Transitions that no caller may impose (engine.md 2.4). Like the soft rules, these return the code of a refusal, or undefined. */
import { StateCode } from '../../contract/codes';
import { ConnectionState, DiskState } from '../../contract/states';
import { isDisconnectReason } from '../facts/derived';
import { type DeviceChange, type StateChange } from '../model/state-change';

const { StandAlone, Disconnecting, Unconnected } = ConnectionState;

function linkRule(from: ConnectionState, to: ConnectionState): StateCode | undefined {
  if (from === to) return undefined;
  if (from === StandAlone && to !== Unconnected)
    return to === Disconnecting ? StateCode.AlreadyStandAlone : StateCode.NeedConnection;
  if (isDisconnectReason(from) && to !== Unconnected && to !== Disconnecting)
    return StateCode.InTransientState;
  return from === Disconnecting && to !== StandAlone ? StateCode.InTransientState : undefined;
}

const losesMissingDisk = ({ old, new: { disk } }: DeviceChange): boolean =>
  old.disk === DiskState.Diskless && (disk === DiskState.Failed || disk === DiskState.Detaching);

export function checkHardRules({ links, devices }: StateChange): StateCode | undefined {
  const [refusal] = links.flatMap((link) => linkRule(link.old.cstate, link.new.cstate) ?? []);
  return refusal ?? (devices.some(losesMissingDisk) ? StateCode.IsDiskless : undefined);
}
