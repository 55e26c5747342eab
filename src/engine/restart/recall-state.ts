/** Restores what a resource knew before a restart of its daemon, beyond what its meta-data hold. */
import { fromHex64 } from '../../contract/snapshot';
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { allOfSome } from '../all-of-some';
import { noteDroppedWrite, noteInheritedWrites, noteOwedFlushError } from '../data/writes/own-cache';
import { hasOwnData, needsNewCurrentUuid, servesData } from '../facts/node-data';
import { hasKeptOurVote } from '../facts/tiebreaker-vote';
import { sameUuid } from '../model/lineage';
import {
  type Device,
  directlyConnected,
  type PeerDevice,
  type Resource,
  wantsBitmap,
} from '../model/objects';
import { NO_NODES, nodesOf } from '../node-mask';
import { noteFormerConnection } from '../reactions/finish-link';
import { afterPromotion, noteWhyPrimary } from '../roles/set-role';
import { sendUuids } from '../send/announce';
import { recallExposedUuid } from '../state/exposed-uuid';
import { countAsVoter, noteLeftDisks } from '../state/members';
import { raiseDisk } from '../state/raise-disk';
import { afterDeferred, changeState, refreshDerivedState } from '../state/transaction';
import { keepVotes } from '../twopc/keep-votes';
import { askForNewUuid } from '../uuid/create-needed-uuid';
import { noteMayLackWrites } from '../uuid/last-writes';
import { hadDoubtfulDisk, isInUse, peerDiskOf, type ResourceRecord, volumeOf } from './resource-record';

/** The previous daemon outdated the peers that it left. Without that knowledge, fencing would suspend I/O for them. */
function recallOutdatedPeers({ connections }: Resource, record: ResourceRecord): void {
  const { DUnknown, Outdated } = DiskState;
  for (const { peerDevices } of connections.filter(({ options }) => options.fencing !== 'dont-care'))
    for (const peer of peerDevices)
      if (peer.next.pdsk === DUnknown && (peerDiskOf(record, peer) ?? DUnknown) !== DUnknown)
        peer.next.pdsk = Outdated;
}

/**
 * The peers were outdated by the reload, not by an operator, so `quorum-minimum-redundancy` keeps counting their disks. Otherwise this node
 * would write alone if they did not return.
 */
function recallCopies(resource: Resource, record: ResourceRecord): void {
  if (!resource.requiresCopies) return;
  for (const peer of resource.connections.flatMap(({ peerDevices }) => peerDevices))
    if (peerDiskOf(record, peer) === DiskState.UpToDate) countAsVoter(peer);
  refreshDerivedState(resource, 'reload');
}

function recallUuidOf(device: Device, record: ResourceRecord): void {
  const uuid = volumeOf(record, device.minor)?.exposedUuid;
  if (uuid !== undefined) recallExposedUuid(device, fromHex64(uuid));
}

/**
 * A Secondary returns to its Primary as after a lost connection: its disks have all that it acknowledged, flushed or not, and as a
 * tiebreaker it knows which data had its vote.
 */
export function recallPrimaryPeers(resource: Resource, record: ResourceRecord): void {
  if (hadDoubtfulDisk(record)) return;
  const primaries = resource.connections.filter(({ peerNodeId }) => record.primaries.includes(peerNodeId));
  for (const connection of primaries) noteFormerConnection(connection, Role.Primary);
  if (primaries.every(({ options }) => options.protocol === 'C'))
    for (const device of resource.devices)
      if (volumeOf(record, device.minor)?.hasAllWrites) noteMayLackWrites(device, false);
  if (primaries.length === 0) return;
  for (const device of resource.devices) if (device.options.intentionalDiskless) recallUuidOf(device, record);
}

/** The application has yet to learn that completed writes may be lost. */
export function recallDroppedWrites({ devices }: Resource, record: ResourceRecord): void {
  if (!isInUse(record.snapshot)) return;
  for (const device of devices) {
    const volume = volumeOf(record, device.minor);
    if (volume?.flushFails) noteDroppedWrite(device);
    if (volume?.flushErrorOwed) noteOwedFlushError(device);
  }
}

/** The crashed daemon's unflushed writes cannot be resent, so an absent disk must not return as current. Our own disk would resync it. */
export function recallUnflushedWrites(device: Device, isOnOwnDisk: boolean): void {
  const isOwnHere = isOnOwnDisk || device.options.intentionalDiskless;
  const areAllHere = isOwnHere && device.peerDevices.filter(wantsBitmap).every(servesData);
  if (areAllHere || !needsNewCurrentUuid(device)) return;
  noteInheritedWrites(device);
  if (!hasOwnData(device)) askForNewUuid(device);
}

/** A peer that is connected by now no longer counts as left. */
export function recallLeftDisks(resource: Resource, { leftDisks = [] }: ResourceRecord): void {
  const left = nodesOf(leftDisks.map((peerNodeId) => ({ peerNodeId })));
  noteLeftDisks(resource, left & ~directlyConnected(resource), true);
}

export function recallVotes(resource: Resource, { votes = [] }: ResourceRecord): void {
  keepVotes(resource, nodesOf(resource.connections.filter(({ peerNodeId }) => votes.includes(peerNodeId))));
}

/**
 * A diskless Primary that crashed may have exposed a UUID that no disk got, so it takes the recorded UUID only when its UpToDate peers have
 * it. It then sends that UUID to them, since they need it before they count on this node's vote again.
 */
export function recallSharedUuids({ devices }: Resource, record: ResourceRecord): void {
  for (const device of devices) {
    const recorded = volumeOf(record, device.minor)?.exposedUuid;
    if (recorded === undefined || !device.options.intentionalDiskless || device.exposedUuid !== 0n) continue;
    const servers = device.peerDevices.filter(servesData);
    const hasIt = ({ peerUuid }: PeerDevice): boolean => sameUuid(peerUuid, fromHex64(recorded));
    if (!allOfSome(servers, hasIt)) continue;
    recallExposedUuid(device, fromHex64(recorded));
    for (const server of servers) sendUuids(server, 0n);
  }
}

/**
 * Restores the Primary role after a reload, before connecting. The peers are Outdated, so this node is a Primary that has briefly lost its
 * peers, and needs no quorum for the role. If diskless, it exposes the UUID that makes their disks UpToDate again.
 */
export function recallRole(resource: Resource, record: ResourceRecord, done: () => void): void {
  for (const device of resource.devices) if (device.backing === undefined) recallUuidOf(device, record);
  recallCopies(resource, record);
  changeState(resource, { tag: 'reload', verbose: true, isIoHeld: true }, () => {
    // A resource that is still Primary has had its reload refused, perhaps because a peer was lost before it was Outdated.
    if (!resource.isPrimary) recallOutdatedPeers(resource, record);
    resource.next.role = Role.Primary;
  });
  if (!resource.isPrimary) return done();
  noteWhyPrimary(resource, 'command');
  afterDeferred(resource, () => afterPromotion(resource, false, done));
}

/**
 * With fencing a disk attaches as Consistent, and would be resynced from a peer that has fewer writes. UpToDate is as safe here as on a
 * Secondary that has lost its peers: a promotion still has to reach or fence them.
 */
export function recallUpToDate(device: Device): void {
  if (device.now.disk !== DiskState.Consistent) return;
  changeState(device.resource, { tag: 'restart' }, () => void raiseDisk(device, 'restart'));
}

/** Regains the tiebreaker's vote for a node that had quorum until its own daemon or the tiebreaker's was restarted. */
export function regainTiebreaker(resource: Resource): void {
  const mayHaveIt = ({ now, peerDevices }: Device): boolean => {
    const tiebreakers = peerDevices.filter(
      (peer) => peer.now.repl !== ReplicationState.Off && !wantsBitmap(peer),
    );
    return now.disk === DiskState.UpToDate && allOfSome(tiebreakers, hasKeptOurVote);
  };
  if (!resource.isPrimary && resource.leftDisks !== NO_NODES) return;
  const lacking = resource.devices.filter(({ now }) => !now.haveQuorum);
  if (allOfSome(lacking, mayHaveIt))
    changeState(resource, { tag: 'restart', forceRecalc: true, hadQuorum: true });
}
