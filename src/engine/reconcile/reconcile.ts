/** Starts each resync that has been due for long enough (due-resyncs.ts). One that stays due is retried, so no caller has to do that. */
import { StateCode } from '../../contract/codes';
import { ConnectionState, ReplicationState } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { tryToGetResync } from '../handshake/get-resync';
import { resyncAfterUnstable } from '../handshake/resync-after-unstable';
import { outOfSyncBits } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type Device } from '../model/objects';
import { noteResyncRefused } from '../out-of-sync/peer-data';
import { type TimerHandle } from '../ports';
import { announceClearedSlots, sendBehindUuids, sendUuids } from '../send/announce';
import { agreeOnResync } from '../twopc/agree-on-resync';
import { announceExposedUuid } from '../uuid/unused-uuids';
import { type DueResync, dueResyncs } from './due-resyncs';
import { raiseNewestData } from './newest-data';

/** Milliseconds between two checks while any resync is due, and the minimum between two tries. */
const LOOK = 1000;

interface Waiting {
  readonly due: DueResync;
  /** Scheduler time; Infinity while the peer is being asked. */
  since: number;
  bits: number;
}

const agendas = new WeakMap<Device, { readonly waiting: readonly Waiting[]; readonly timer: TimerHandle }>();

const isSame = (one: DueResync, other: DueResync): boolean =>
  one.peer === other.peer && one.kind === other.kind;

/** The time that was spent waiting for something else does not count. */
const isUnblocked = (before: DueResync, { patience, kind }: DueResync): boolean =>
  patience === Infinity || (kind === 'find-source' && patience < before.patience);

/** To be called after every change of state, and when a peer's UUIDs or late out-of-sync bits have come. */
export function reconcile(device: Device): readonly Waiting[] {
  const { scheduler } = device.resource;
  announceClearedSlots(device);
  announceExposedUuid(device);
  raiseNewestData(device);
  const before = agendas.get(device);
  const now = scheduler.now();
  const waiting = dueResyncs(device).map((due) => {
    const known = before?.waiting.find((other) => isSame(other.due, due));
    const bits = due.kind === 'one-sided' ? 0 : outOfSyncBits(due.peer);
    // The wait begins again while the bits become fewer: a third node is still reporting what is in sync. That ends no one-sided resync.
    const isNew = known === undefined || bits < known.bits || isUnblocked(known.due, due);
    const since = isNew ? now : known.since;
    return Object.assign(known ?? {}, { due, since, bits });
  });
  before?.timer.cancel();
  agendas.delete(device);
  if (waiting.length === 0) return waiting;
  const delay = Math.min(LOOK, ...waiting.map(({ due, since }) => since + due.patience - now));
  agendas.set(device, {
    waiting,
    timer: scheduler.after(Math.max(1, Math.ceil(delay)), { onTimer: () => startDue(device) }),
  });
  return waiting;
}

function startDue(device: Device): void {
  const { scheduler } = device.resource;
  for (const one of reconcile(device)) {
    if (scheduler.now() < one.since + one.due.patience) continue;
    one.since = Infinity;
    start(one.due, () => (one.since = scheduler.now() + Math.max(0, LOOK - one.due.patience)));
  }
}

function start(due: DueResync, done: () => void): void {
  const { peer, kind } = due;
  if (kind === 'find-source') {
    tryToGetResync(peer.device);
    return done();
  }
  const reconnect = (reason: string): void => {
    logLine(peer, 'info', `${reason}, connecting again.`);
    peer.resource.host.actions.failConnection(peer.connection, ConnectionState.NetworkFailure);
    done();
  };
  if (kind === 'reconnect') return reconnect('The Primary waits for our data');
  if (kind === 'equivalent-uuid') return reconnect('The peer has our data under another UUID');
  if (kind === 'one-sided') return reconnect('The peer has not begun this resync');
  if (kind === 'compare') {
    sendUuids(peer, UUID_FLAG.RESYNC);
    sendBehindUuids(peer, () => resyncAfterUnstable(peer, false));
    return done();
  }
  const isDue = (): boolean =>
    dueResyncs(peer.device).some((other) => isSame(other, due) && other.patience < Infinity);
  const answered = (code: number): void => {
    if (code === StateCode.RefusedByPeer && kind !== 'catch-up' && isDue()) noteResyncRefused(peer);
    done();
  };
  if (kind === 'bits-as-source') peer.resource.host.settings.onPeerAway?.(peer.connection);
  const repl = kind === 'bits-as-source' ? ReplicationState.WFBitMapS : ReplicationState.WFBitMapT;
  agreeOnResync(peer, repl, kind === 'catch-up' ? kind : 'pass-on', answered, isDue);
}
