/** The log lines of a state change (engine.md 15.2). */
import { type Change, type Changed, type LoggedEvent } from '../../contract/logged-events';
import { stateCodeText } from '../../contract/codes';
import { connectionStateName, diskStateName, replicationStateName, roleName } from '../../contract/states';
import { isInconsistentSource, isSuspendedByFencing, resyncSuspended } from '../facts/derived';
import { type LoggedObject, logLine } from '../model/object-log';
import { type DeviceChange, type PeerDeviceChange, type Side, type StateChange } from '../model/state-change';

const LINE_LIMIT = 150;
const yesNo = (value: boolean): string => (value ? 'yes' : 'no');

const item = <T>(what: Changed, print: (value: T) => string, from: T, to: T): Change | undefined =>
  from === to ? undefined : { what, from: print(from), to: print(to) };
const listOrNo = (reasons: readonly (string | false)[]): string =>
  reasons.filter((reason) => reason !== false).join(',') || 'no';

function suspendedReasons(change: StateChange, side: Side): string {
  const state = change[side];
  return listOrNo([
    state.suspUser && 'user',
    state.suspNoData && 'no-disk',
    isSuspendedByFencing(change, side) && 'fencing',
    state.suspQuorum && 'quorum',
    state.suspUuid && 'uuid',
  ]);
}

function resyncReasons(node: DeviceChange, peer: PeerDeviceChange, side: Side): string {
  const state = peer[side];
  return listOrNo([
    state.resyncSuspUser && 'user',
    state.resyncSuspPeer && 'peer',
    state.resyncSuspDependency && 'after dependency',
    state.resyncSuspOtherConnection && 'connection dependency',
    state.resyncSuspMaxParallel && 'max-parallel',
    isInconsistentSource(state, node[side]) && 'disk inconsistent',
  ]);
}

function peerDeviceItems(node: DeviceChange, peer: PeerDeviceChange): (Change | undefined)[] {
  const { old, new: next } = peer;
  const toggles = resyncSuspended(old, node.old) !== resyncSuspended(next, node.new);
  return [
    item('pdsk', diskStateName, old.pdsk, next.pdsk),
    item('repl', replicationStateName, old.repl, next.repl),
    toggles ? item('resync-susp', (side: Side) => resyncReasons(node, peer, side), 'old', 'new') : undefined,
    item('replication', yesNo, old.replication, next.replication),
    item('peer_replication', yesNo, old.peerReplication, next.peerReplication),
  ];
}

/** The changed items of every changed object, in the order of the log. */
function changeLines(change: StateChange): { object: LoggedObject; text: string; event: LoggedEvent }[] {
  const lines: ReturnType<typeof changeLines> = [];
  const add = (object: LoggedObject, items: readonly (Change | undefined)[]): void => {
    const changes = items.filter((one) => one !== undefined);
    if (changes.length === 0) return;
    const text = changes.map(({ what, from, to }) => `${what}( ${from} -> ${to} )`).join(' ');
    const tag = change.tag === '' ? '' : ` [${change.tag}]`;
    lines.push({
      object,
      text: text.slice(0, LINE_LIMIT) + tag,
      event: { kind: 'change', changes, cause: change.tag },
    });
  };
  add(change.resource, [
    item('role', roleName, change.old.role, change.new.role),
    item('susp-io', String, suspendedReasons(change, 'old'), suspendedReasons(change, 'new')),
    item('force-io-failures', yesNo, change.old.failIo, change.new.failIo),
  ]);
  for (const { connection, old, new: next } of change.links)
    add(connection, [
      item('conn', connectionStateName, old.cstate, next.cstate),
      item('peer', roleName, old.peerRole, next.peerRole),
    ]);
  for (const node of change.devices) {
    add(node.device, [
      item('disk', diskStateName, node.old.disk, node.new.disk),
      item('quorum', yesNo, node.old.haveQuorum, node.new.haveQuorum),
    ]);
    for (const peer of node.peers) add(peer.peerDevice, peerDeviceItems(node, peer));
  }
  return lines;
}

export function logChange(change: StateChange): void {
  for (const { object, text, event } of changeLines(change)) logLine(object, 'info', text, event);
}

/** Logs why a change was refused, and what it would have changed. */
export function logRefusal(change: StateChange, code: number): void {
  logLine(change.resource, 'error', `State change failed: ${stateCodeText(code) ?? '?'} (${code})`, {
    kind: 'change-refused',
    code,
  });
  for (const { object, text } of changeLines(change)) logLine(object, 'info', `Failed: ${text}`);
}
