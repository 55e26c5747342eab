/** How a resource leaves its peers for a reload: so that no peer can take over, and no Primary's I/O fails. */
import { hasCopies, hasVotes, type QuorumNode, tallyAfterLeaving } from '../../contract/quorum';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { disconnect } from '../admin/disconnect';
import { flushDisks } from '../admin/suspend-io';
import { forAll } from '../disk/disk-batch';
import { isDetached, isStale } from '../facts/data-trust';
import { type Host } from '../host';
import { type Connection, type Device, type PeerDevice, type Resource, wantsBitmap } from '../model/objects';
import { resourceOptions } from '../options';
import { noteWhyPrimary } from '../roles/set-role';
import { flushPeerAck, startNewEpoch } from '../send/transfer-log';
import { awaitLeftPeers } from './await-peer';
import { isInUse, recordOf, type ResourceRecord } from './resource-record';
import { connectSteps, refusalText, requestStep, runSteps } from './set-up';
import { forgetLeftOut } from '../twopc/keep-votes';
import { hasNode } from '../node-mask';
import { needsUuidBeforePeerLeaves } from '../facts/left-in-order';
import { servesData } from '../facts/node-data';
import { hasYetToConfirmUuid } from '../facts/unflushed-writes';
import { createNeededUuid } from '../uuid/create-needed-uuid';

/** Milliseconds between two checks whether the peers have all writes. */
const LOOK = 5;
/** Milliseconds between two checks whether a connection has ended. */
const LOOK_AGAIN = 200;

function isOnlyDataOfPrimary({ devices, connections }: ResourceSnapshot): boolean {
  const isGood = ({ info }: { readonly info: { readonly disk: DiskState } }): boolean =>
    info.disk === DiskState.UpToDate;
  const peerDevices = connections.flatMap((connection) => connection.peerDevices);
  const isOnlyCopy = ({ volume }: { readonly volume: number }): boolean =>
    !peerDevices.some((peer) => peer.volume === volume && isGood(peer));
  return (
    connections.some(({ info }) => info.role === Role.Primary) && devices.filter(isGood).some(isOnlyCopy)
  );
}

/**
 * A diskless Primary has quorum as long as its peers report it, so it learns only afterwards that it needed a node.
 * Where that would fail its requests, the leaving node counts the copies that would remain.
 */
function isCopyForDisklessPrimary({ options, devices, connections }: ResourceSnapshot): boolean {
  const { quorum, quorumMinimumRedundancy, onNoQuorum } = resourceOptions(options);
  if (quorum === 'off' || onNoQuorum !== 'io-error') return false;
  return devices.some(({ volume, info: own }) => {
    const peers = connections.flatMap(({ info: { role }, peerDevices }) =>
      peerDevices.filter((peer) => peer.volume === volume).map(({ info }) => ({ ...info, role })),
    );
    if (own.intentionalDiskless) return false;
    if (!peers.some(({ role, disk }) => role === Role.Primary && disk <= DiskState.Failed)) return false;
    const voters = peers
      .filter(({ intentionalDiskless }) => intentionalDiskless !== true)
      .map(({ replication, disk }): QuorumNode => ({
        isVoter: true,
        link: replication === ReplicationState.Off ? 'left' : 'connected',
        disk,
      }));
    const left = tallyAfterLeaving([...voters, { isVoter: true, link: 'left', disk: own.disk }], true);
    return !hasVotes(quorum, left) || !hasCopies(quorumMinimumRedundancy, left);
  });
}

/** Why the resource cannot leave at this moment; undefined if it can try. */
export function whyNotNow(snapshot: ResourceSnapshot): string | undefined {
  if (isOnlyDataOfPrimary(snapshot)) return 'the Primary has no other UpToDate data';
  if (isCopyForDisklessPrimary(snapshot)) return 'the Primary has no disk, and needs this host for quorum';
  const ending = snapshot.connections.find(({ info }) => info.connection === ConnectionState.Disconnecting);
  if (ending !== undefined) return `it is still disconnecting from ${ending.name}`;
  if (!isInUse(snapshot)) return undefined;
  const { suspUser, suspNoData, suspFencing, suspQuorum } = snapshot.info;
  if (suspUser || suspNoData || suspFencing || suspQuorum) return 'its I/O is suspended';
  const isSettled = snapshot.devices.every(
    ({ info: { disk } }) => disk === DiskState.UpToDate || disk === DiskState.Diskless,
  );
  return isSettled ? undefined : 'it is in use, and its disk is not UpToDate yet';
}

/** The record for the next daemon was made earlier. The returned function reports a disk failure that has invalidated it since. */
function watchDisks({ devices }: Resource): () => string | undefined {
  const attached = devices.filter(({ now }) => !isDetached(now.disk));
  return () => (attached.some(({ now }) => isDetached(now.disk)) ? 'its disk has just failed' : undefined);
}

/**
 * Checks that leaving would be quick: the disks respond, and the peers have all writes. `done` gets the
 * obstacle that remains after `patience` milliseconds, if any. The caller holds back new requests.
 */
export function drain(
  resource: Resource,
  patience: number,
  done: (obstacle: string | undefined) => void,
): void {
  const deadline = resource.time + patience;
  const lostDisk = watchDisks(resource);
  let isFlushed = false;
  forAll(resource.devices, flushDisks, () => (isFlushed = true));
  const look = (): void => {
    startNewEpoch(resource);
    flushPeerAck(resource);
    for (const device of resource.devices.filter(needsUuidBeforePeerLeaves)) createNeededUuid(device);
    if (isFlushed && resource.io.logHead === undefined && !resource.devices.some(awaitsUuid))
      done(lostDisk());
    else if (resource.time < deadline) resource.after(LOOK, look);
    else done(isFlushed ? 'a peer has not received all writes yet' : 'its disk does not answer');
  };
  look();
}

/** The record must contain the current UUID that the peers have stored. */
const awaitsUuid = (device: Device): boolean =>
  needsUuidBeforePeerLeaves(device) ||
  device.peerDevices.some((peer) => servesData(peer) && hasYetToConfirmUuid(peer));

const inOrderOfLeaving = ({ connections }: Resource): Connection[] =>
  connections
    .filter(({ now }) => now.cstate !== ConnectionState.StandAlone)
    .sort((one, two) => turnOf(one) - turnOf(two));
const isPrimaryPeer = ({ now }: Connection): boolean => now.peerRole === Role.Primary;

function turnOf(connection: Connection): number {
  // A Primary refuses the disconnect of a node that it needs for quorum, and then nothing has changed.
  if (isPrimaryPeer(connection)) return 0;
  // Leaving such a disk first would cost a diskless Primary a new current UUID, for which that node would not vote afterwards.
  const isBehind = ({ device, now }: PeerDevice): boolean => isDetached(device.now.disk) && isStale(now.pdsk);
  return connection.resource.isPrimary && connection.peerDevices.some(isBehind) ? 2 : 1;
}

/** The Secondary side of each connection becomes Outdated. Stops at the first refusal; `rejoinPeers` undoes it. Once per reload. */
export function leavePeers(resource: Resource, done: (refusal: string | undefined) => void): void {
  const rivals = resource.connections
    .flatMap(({ peerDevices }) => peerDevices)
    .filter(({ now }) => resource.isPrimary && now.pdsk === DiskState.UpToDate);
  const lostDisk = watchDisks(resource);
  const leave = ([connection, ...rest]: readonly Connection[]): void => {
    if (lostDisk() !== undefined) return done(lostDisk());
    if (connection === undefined) {
      // A connection that breaks meanwhile counts as disconnected, too.
      const missed = rivals.find(
        (peer) => peer.now.pdsk > DiskState.Outdated && !peer.connection.leftInOrder,
      );
      return done(missed && `it has lost ${missed.connection.name} before that peer was Outdated`);
    }
    const isPrimary = isPrimaryPeer(connection);
    disconnect(connection, { force: false, forReload: true, tag: 'reload' }, (code, infoTexts) => {
      const refusal = refusalText({ code, infoTexts });
      if (refusal === undefined) leave(rest);
      else if (isPrimary) done(`the Primary ${connection.name} cannot do without this host (${refusal})`);
      else done(`it cannot disconnect from ${connection.name}: ${refusal}`);
    });
  };
  forgetLeftOut(resource);
  leave(inOrderOfLeaving(resource));
}

/** Undoes `leavePeers`. Requests that the caller releases from now on wait for the peers that they need. */
export function rejoinPeers(
  host: Host,
  resource: Resource,
  snapshot: ResourceSnapshot,
  done: () => void,
): void {
  if (snapshot.devices.every(({ info }) => info.hasQuorum)) awaitLeftPeers(resource);
  connectAgain(host, resource, snapshot, done);
}

/** A connection ends only when the disk has completed its writes, which may take until the disk is detached. */
function connectAgain(host: Host, resource: Resource, snapshot: ResourceSnapshot, done: () => void): void {
  const { connections } = resource;
  if (resource.unregistered || resource.downInProgress) return done();
  const isEnding = connections.some(({ now }) => now.cstate === ConnectionState.Disconnecting);
  runSteps(host, connectSteps(host, snapshot), () => {
    if (!isEnding) return done();
    resource.after(LOOK_AGAIN, () => connectAgain(host, resource, snapshot, done));
  });
}

/** Keeps a Primary from being demoted at its last close, so that it leaves its peers as Primary. The record keeps why it was promoted. */
export function keepRole(resource: Resource): void {
  if (resource.isPrimary) noteWhyPrimary(resource, 'command');
}

/** Called once the users have closed the devices. `done` gets the record, updated with the disks' final UUIDs. */
export function takeDown(
  host: Host,
  resource: Resource,
  record: ResourceRecord,
  done: (record: ResourceRecord, refusal: string | undefined) => void,
): void {
  const { name } = resource;
  if (resource.devices.some(({ io }) => io.lastIsClosing))
    return void resource.after(1, () => takeDown(host, resource, record, done));
  runSteps(host, [requestStep(host, { command: 'secondary', resource: name, force: false })], ([refusal]) => {
    if (refusal !== undefined) return done(record, refusal);
    const last = recordOf(resource);
    const left = recordAfterLeaving(resource, record);
    const devices = left.snapshot.devices.map((device, index) => {
      const statistics = last.snapshot.devices[index]?.statistics;
      return { ...device, ...(statistics && { statistics }) };
    });
    runSteps(host, [requestStep(host, { command: 'down', resource: name })], ([second]) =>
      done({ ...left, snapshot: { ...left.snapshot, devices } }, second),
    );
  });
}

/** `record` is from before `leavePeers`, since which the peers may have stopped counting each other, or got a new current UUID from us. */
export function recordAfterLeaving<Record extends ResourceRecord>(
  resource: Resource,
  record: Record,
): Record {
  const last = recordOf(resource);
  const { volumes: recorded, votes = [] } = record;
  const volumes = recorded.map((volume, index) => ({
    ...volume,
    exposedUuid: last.volumes[index]?.exposedUuid ?? volume.exposedUuid,
  }));
  const kept = votes.filter((node) => !hasNode(resource.leftOut, node));
  return withVotes({ ...record, volumes }, kept, !hasGivenUpQuorum(resource));
}

/** The record for a crash during `leavePeers`, when it is unknown which peers were already left. */
export const recordWhileLeaving = <Record extends ResourceRecord>(record: Record): Record =>
  withVotes(record, [], false);

function withVotes<Record extends ResourceRecord>(
  record: Record,
  votes: readonly number[],
  keepsQuorum: boolean,
): Record {
  const devices = record.snapshot.devices.map((device) => ({
    ...device,
    info: { ...device.info, hasQuorum: device.info.hasQuorum && keepsQuorum },
  }));
  return { ...record, votes, snapshot: { ...record.snapshot, devices } };
}

/** The peer that we left had lost the tiebreaker, and keeps quorum alone. The tiebreaker does not know that, and would give us its vote. */
const hasGivenUpQuorum = ({ devices, leftOut }: Resource): boolean =>
  devices.some(({ peerDevices }) =>
    peerDevices.some((peer) => !wantsBitmap(peer) && hasNode(leftOut, peer.peerNodeId)),
  );
