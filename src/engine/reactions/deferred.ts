/** Deferred actions: what follows a committed change outside of its transaction, in order (engine.md 2.7). */
import { ConnectionState, DiskState, Role } from '../../control/contract/states';
import { followFlushes } from '../data/writes/flush-requests';
import { mayReturnToUpToDate } from '../facts/data-trust';
import { hasAccessibleData, isDemotion } from '../facts/derived';
import {
  type DeviceChange,
  type LinkChange,
  type PeerDeviceChange,
  type Side,
  type StateChange,
} from '../model/state-change';
import { resumeAfterFencing } from '../roles/fencing';
import { sendRole } from '../send/announce';
import { runHelper } from '../send/run-helper';
import { setState } from '../state/transaction';
import { askCluster } from '../twopc/ask-cluster';
import { createNeededUuids } from '../uuid/create-needed-uuid';
import { deferDevice, outdateBehindDisklessPeer } from './deferred-device';
import { clearAfterConnectWithoutResync, deferPeerDevice, type PeerOutlook } from './deferred-peer';
import { peersOf } from './finish-link';
import { becomes, comesIntoDoubt, goes } from './transitions';

export function runDeferred(change: StateChange): void {
  const { resource } = change;
  resource.host.notices.stateChanged(change);
  const outlook = firstPass(change);
  for (const node of change.devices)
    for (const peer of node.peers) deferPeerDevice(change, node, peer, outlook);
  for (const node of change.devices) deferDevice(change, node);
  for (const node of change.devices) outdateBehindDisklessPeer(node);
  if (isDemotion(change))
    for (const { connection } of change.links)
      if (connection.now.cstate === ConnectionState.Connected) sendRole(connection);
  followFlushes(change);
  for (const link of change.links) deferLink(change, link);
  if (becomes(change, 'suspUuid', true))
    createNeededUuids(resource, () =>
      setState(resource, { suspUuid: false }, { tag: 'susp-uuid', hard: true }),
    );
  scheduleReturn(change, outlook.healed);
}

/** Steps 2 and 3. */
function firstPass(change: StateChange): PeerOutlook {
  const outlook: PeerOutlook = { tellOthers: new Set(), healed: false, lostData: false };
  // The peer with which the initial sync was skipped. All other peers are sent our state, for this volume and the following ones.
  let skipped: PeerDeviceChange | undefined;
  for (const node of change.devices) {
    for (const peer of node.peers) {
      if (skipsInitialSync(node, peer)) skipped = peer;
      clearAfterConnectWithoutResync(node, peer);
    }
    if (skipped === undefined) continue;
    for (const peer of node.peers) if (peer !== skipped) outlook.tellOthers.add(peer.peerDevice);
  }
  const lacksData = (side: Side): boolean =>
    change[side].role === Role.Primary && change.devices.some((node) => !hasAccessibleData(node, side));
  outlook.healed = change.new.role === Role.Primary && lacksData('old') && !lacksData('new');
  outlook.lostData = lacksData('new') && !lacksData('old');
  return outlook;
}

const skipsInitialSync = (node: DeviceChange, peer: PeerDeviceChange): boolean =>
  goes(node, 'disk', DiskState.Inconsistent, DiskState.UpToDate) &&
  goes(peer, 'pdsk', DiskState.Inconsistent, DiskState.UpToDate);

/** Step 6. */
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

/** Step 7. */
function scheduleReturn(change: StateChange, healed: boolean): void {
  const { resource } = change;
  const doubted = change.devices.some((node) => comesIntoDoubt(node) && mayReturnToUpToDate(node, 'new'));
  if (!doubted && !healed) return;
  const kind = healed && resource.now.awaitsOutdating ? 'primary-resume' : 'lost-peer';
  askCluster(resource, kind);
}
