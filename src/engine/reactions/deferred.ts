/** Deferred actions: what follows a committed change outside of its transaction, in order (engine.md 2.7). */
import { ConnectionState, DiskState, Role } from '../../contract/states';
import { followFlushes } from '../data/writes/flush-requests';
import { mayReturnToUpToDate } from '../facts/data-trust';
import { isDemotion, primaryLacksData } from '../facts/derived';
import { ceases, comesIntoDoubt, goes, goesTo } from '../facts/transitions';
import { type LinkChange, type StateChange } from '../model/state-change';
import { resumeAfterFencing } from '../roles/fencing';
import { sendRole } from '../send/announce';
import { runHelper } from '../send/run-helper';
import { setState } from '../state/transaction';
import { askCluster } from '../twopc/ask-cluster';
import { createNeededUuids } from '../uuid/create-needed-uuid';
import { deferDevice, outdateBehindDisklessPeer } from './deferred-device';
import { deferPeerDevices } from './deferred-peer';
import { peersOf } from './finish-link';

export function runDeferred(change: StateChange): void {
  const { resource } = change;
  deferPeerDevices(change);
  for (const node of change.devices) deferDevice(change, node);
  for (const node of change.devices) outdateBehindDisklessPeer(node);
  if (isDemotion(change))
    for (const { connection } of change.links)
      if (connection.now.cstate === ConnectionState.Connected) sendRole(connection);
  followFlushes(change);
  for (const link of change.links) deferLink(change, link);
  if (goesTo(change, 'suspUuid', true))
    createNeededUuids(resource, () =>
      setState(resource, { suspUuid: false }, { tag: 'susp-uuid', hard: true }),
    );
  scheduleReturn(change);
}

/** Step 6: starts connecting, resumes I/O after fencing, and calls `unfence-peer`. */
function deferLink(change: StateChange, link: LinkChange): void {
  const { connection } = link;
  if (goes(link, 'cstate', ConnectionState.StandAlone, ConnectionState.Unconnected))
    change.resource.host.actions.startReceiver(connection);
  if (link.new.suspFencing) resumeAfterFencing(connection);
  if (connection.options.fencing !== 'dont-care' && peerBecameUpToDate(change, link))
    runHelper('unfence-peer', connection);
}

/** The peer's last volume became UpToDate, beside ours: the source of a resync lifts the fence, the target does not. */
function peerBecameUpToDate(change: StateChange, link: LinkChange): boolean {
  const peers = peersOf(change, link);
  const { UpToDate } = DiskState;
  return (
    change.devices.every((node) => node.new.disk === UpToDate) &&
    peers.every((peer) => peer.new.pdsk === UpToDate) &&
    peers.some((peer) => peer.old.pdsk !== UpToDate)
  );
}

/** Step 7: asks the cluster whether our Consistent disk may be UpToDate again, or a Primary that has regained data may resume. */
function scheduleReturn(change: StateChange): void {
  const { resource } = change;
  const healed = change.new.role === Role.Primary && ceases((side) => primaryLacksData(change, side));
  const doubted = change.devices.some((node) => comesIntoDoubt(node) && mayReturnToUpToDate(node, 'new'));
  if (doubted || healed)
    askCluster(resource, healed && resource.now.awaitsOutdating ? 'primary-resume' : 'lost-peer');
}
