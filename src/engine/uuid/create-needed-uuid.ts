/** Creates the new current UUID that a device needs (model/new-uuid.ts). `done` is called afterwards, on success or failure. */
import { DiskState } from '../../contract/states';
import { currentUuidOf } from '../facts/data-trust';
import { needsNewCurrentUuid } from '../facts/node-data';
import { hasWritesInLog } from '../facts/unflushed-writes';
import { sameUuid } from '../model/lineage';
import { type Connection, type Device, type PeerDevice, type Resource } from '../model/objects';
import { checkPeers } from '../send/keep-alive';
import { needUuidForAbsentDisks } from '../state/need-new-uuid';
import { whenAll } from '../when-all';
import { whenClusterHasAnswered, whenClusterKnows } from './await-cluster';
import { whenFollowed } from './await-followers';
import { newCurrentUuid } from './new-current-uuid';
import { beginToUse } from './unused-uuids';

type Done = () => void;
const nothing: Done = () => undefined;

/** Pings all peers first, so that one new UUID covers all peers that are lost. */
export function createNeededUuidAfterPing(device: Device, done: Done = nothing): void {
  if (device.newUuid.begin(done)) checkPeers(device.resource, () => create(device));
}

/** Called for a request that waits for the new UUID. */
export function askForNewUuid(device: Device): void {
  if (device.newUuid.isBeingCreated || isAnyDiskAttaching(device)) return;
  // The lost peer may be back by now. Under protocol A a write does not wait for the link without a reason.
  const isAsynchronous = device.resource.connections.some(({ options }) => options.protocol === 'A');
  if (isAsynchronous && !needsNewCurrentUuid(device)) createNeededUuid(device);
  else createNeededUuidAfterPing(device);
}

/** Without a ping, where the absence of the peers is known. */
export function createNeededUuid(device: Device, done: Done = nothing): void {
  if (device.newUuid.begin(done)) create(device);
}

const devicesInNeed = ({ devices }: Resource): Device[] => devices.filter(({ newUuid }) => newUuid.isNeeded);

export function createNeededUuids(resource: Resource, done: Done): void {
  whenAll(devicesInNeed(resource), createNeededUuid, done);
}

/** Both nodes compare the UUIDs of an attaching disk with the present one. Only then is it known whether a new UUID is needed. */
export const isAnyDiskAttaching = ({ now: { disk }, peerDevices }: Device): boolean =>
  disk === DiskState.Negotiating ||
  peerDevices.some(({ session, now }) => session.peerAttaching || now.pdsk === DiskState.Negotiating);

const mayWrite = ({ now, hasData }: Device): boolean => now.haveQuorum && hasData;

function create(device: Device): void {
  whenClusterHasAnswered(device, () => {
    device.newUuid.takeReasons();
    if (isAnyDiskAttaching(device) || !mayWrite(device)) return end(device, false);
    const former = currentUuidOf(device);
    newCurrentUuid(device, false, (isSettled) => {
      if (!isSettled) return end(device, false);
      const isFormer = (): boolean => sameUuid(currentUuidOf(device), former);
      const isCreated = !isFormer();
      // A handshake may take the UUID back meanwhile, and then fail. The reason for a new one remains.
      const finish = (): void => end(device, mayWrite(device) && !(isCreated && isFormer()));
      whenFollowed(device, former, () => whenClusterKnows(device, finish));
    });
  });
}

function end(device: Device, isSettled: boolean): void {
  // Another peer was lost meanwhile, and may have this UUID.
  if (isSettled && device.newUuid.takeReasons()) return create(device);
  if (mayWrite(device) && beginToUse(device, () => end(device, isSettled))) return;
  const waiters = device.newUuid.end(isSettled);
  if (isSettled) needUuidForAbsentDisks(device.resource);
  device.resource.host.actions.newCurrentUuidSettled(device);
  for (const waiter of waiters) waiter();
}

/** The peer sent P_NEG_ACK but still has our current UUID; only the bitmap records the difference. */
export const hasRefusedWrites = ({ slot, refusedWrite }: PeerDevice): boolean =>
  refusedWrite !== undefined && slot?.bitmapUuid === 0n;

/**
 * A connection ends: a new current UUID is stored before requests in the transfer log complete without that peer
 * (engine.md 6.1 step 6).
 */
export function createUuidForLostPeer(connection: Connection, done: Done): void {
  const { resource } = connection;
  // Under protocol A nothing is retained for resending: writes in the log may have completed, suspended or not.
  const isKept = resource.isSuspended && connection.options.protocol !== 'A';
  const lacks = hasWritesInLog(resource) || connection.peerDevices.some(hasRefusedWrites);
  if (isKept || !lacks) return done();
  whenAll(devicesInNeed(resource).filter(mayWrite), createNeededUuidAfterPing, done);
}

/**
 * A suspended Primary retains the writes that a lost peer has not flushed, and needs a new current UUID (engine.md 4.4, 10.6). A demotion
 * would drop both (2.6 step 9), and a detach would leave a disk that records neither, so nothing would show that the peer may lack writes.
 * Unlike the kernel module, we therefore create the UUID first.
 */
export function createUuidBeforeLeaving(resource: Resource, done: Done): void {
  const retains = resource.isSuspended && hasWritesInLog(resource);
  // Without quorum no UUID can be created.
  const inNeed = devicesInNeed(resource).filter(({ now }) => retains && now.haveQuorum);
  whenAll(inNeed, createNeededUuidAfterPing, done);
}
