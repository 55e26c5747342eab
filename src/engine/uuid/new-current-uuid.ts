/** A new generation (engine.md 4.4): made when this node writes on without some node that has the present one. */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { copySuperblock09 } from '../../metadata/superblock-09';
import { UUID_FLAG } from '../../wire/uuids110';
import { weakNodes } from '../facts/derived';
import {
  hasOwnData,
  isCurrentUnnamed,
  isNeededOnDisk,
  needsNewCurrentUuid,
  peerKeepingItsUuid,
  servesData,
} from '../facts/node-data';
import { hasWritesInLog } from '../facts/unflushed-writes';
import { skippedUuids } from '../facts/unused-uuid';
import { sameUuid } from '../model/lineage';
import { markDirty, superblockOf, syncMetadata } from '../model/meta-data';
import { hex16, logLine } from '../model/object-log';
import { type Connection, type Device, type PeerDevice, type Resource } from '../model/objects';
import { committedDevice } from '../model/state-change';
import { wakeStateWaiters, whenStateChanges } from '../model/waiters';
import { hasNode, NO_NODES, type NodeMask } from '../node-mask';
import { sendCurrentUuid, sendUuids } from '../send/announce';
import { checkPeers } from '../send/keep-alive';
import { startNewEpoch } from '../send/transfer-log';
import { clearOwedUuid } from '../state/arm-new-uuid';
import { setExposedUuid } from '../state/exposed-uuid';
import { whenClusterHasAnswered, whenClusterKnows } from './await-cluster';
import { whenFollowed } from './await-followers';
import { rememberCurrent, setCurrentUuid } from './generation';
import { noteNewCurrentUuid } from './note-node-data';
import { rotateIntoBitmapSlots } from './rotate';
import { beginToUse, noteUnusedOnDisk, noteUnusedWithoutDisk } from './unused-uuids';

type Done = () => void;
const nothing: Done = () => undefined;
/** `settled`: the identifiers are on disk and announced, or none were needed. */
type Settled = (settled: boolean) => void;

/** A handshake compares identifiers that must not change under it. */
const inHandshake = (resource: Resource): boolean =>
  resource.devices.some((device) => device.peerDevices.some((peer) => peer.inHandshake));

/**
 * Starts a new generation if some node would need to know; waits for handshakes to end. `forced` is the one of a forced
 * promotion: Inconsistent peers do not follow. `done` is called when it is settled, or could not be written; possibly at
 * once.
 */
export function newCurrentUuid(device: Device, forced: boolean, done: Settled = nothing): void {
  const { resource } = device;
  if (inHandshake(resource)) {
    whenStateChanges(resource, () => {
      if (inHandshake(resource)) return false;
      newCurrentUuid(device, forced, done);
      return true;
    });
    return;
  }
  const peer = peerKeepingItsUuid(device);
  if (hasOwnData(device)) newCurrentOnDisk(device, forced, done);
  else if (peer !== undefined && servesData(peer)) resource.host.actions.drbd84.awaitUuidOfPeer(peer, done);
  else done(newCurrentWithoutDisk(device));
}

function newCurrentOnDisk(device: Device, forced: boolean, done: Settled): void {
  rotateOnDisk(device, (outcome) => {
    if (outcome === 'rotated') announceNewCurrent(device, forced);
    done(outcome !== 'failed');
  });
}

/** `new-current-uuid` (engine.md 4.11): whatever the disk's state is, and nobody is told. */
export function newCurrentUuidByAdmin(device: Device, done: Done): void {
  rotateOnDisk(device, (outcome) => {
    if (outcome === 'rotated') logNewCurrent(device);
    done();
  });
}

/** `needless`: no node stays behind. */
type Rotation = 'rotated' | 'needless' | 'failed';

/**
 * A crash may tear the superblock. A generation that only the history will name has to be there before another one is current: who is at it
 * would meet with a split brain.
 */
function rotateOnDisk(device: Device, done: (outcome: Rotation) => void): void {
  if (!isNeededOnDisk(device)) return done('needless');
  if (!isCurrentUnnamed(device)) return beginOnDisk(device, done);
  rememberCurrent(device);
  device.storingCurrentUuid = true;
  syncMetadata(device, (error) => {
    device.storingCurrentUuid = false;
    if (error !== 0 || device.backing === undefined || device.now.disk < DiskState.Negotiating)
      done('failed');
    else beginOnDisk(device, done);
  });
}

function beginOnDisk(device: Device, done: (outcome: Rotation) => void): void {
  const { ports } = device.resource.host;
  const superblock = superblockOf(device);
  const before = copySuperblock09(superblock);
  rotateIntoBitmapSlots(device, NO_NODES);
  noteNewCurrentUuid(device);
  device.mayLackWrites = false;
  setCurrentUuid(device, ports.random.u64());
  noteUnusedOnDisk(device, before.currentUuid);
  device.storingCurrentUuid = true;
  syncMetadata(device, (error) => {
    device.storingCurrentUuid = false;
    // A disk that is being let go may have it, and no peer is told of what such a disk holds.
    const leaves = error === 0 && device.now.disk < DiskState.Negotiating;
    if (leaves || error !== 0)
      device.unwrittenGeneration = { uuid: superblock.currentUuid, predecessor: before.currentUuid };
    if (leaves) {
      done('failed');
      return;
    }
    // A disk is let go only after its last write of meta-data has ended: it is still there.
    if (error !== 0) {
      Object.assign(superblock, before);
      setExposedUuid(device, before.currentUuid);
      markDirty(device);
    }
    // Who was not compared with since a crash of ours is now known to be behind.
    else device.crashedPrimary = false;
    done(error === 0 ? 'rotated' : 'failed');
  });
}

function logNewCurrent(device: Device): NodeMask {
  const weak = weakNodes(committedDevice(device), 'new');
  const current = device.backing?.superblock.currentUuid ?? device.exposedUuid;
  logLine(device, 'info', `new current UUID: ${hex16(current)} weak: ${hex16(weak)}`);
  return weak;
}

function announceNewCurrent(device: Device, forced: boolean): void {
  const { resource } = device;
  startNewEpoch(resource);
  const weak = logNewCurrent(device);
  for (const peerDevice of device.peerDevices) {
    if (peerDevice.now.repl < ReplicationState.Established) continue;
    sendUuids(peerDevice, forced ? 0n : UUID_FLAG.NEW_DATAGEN, weak);
  }
}

/** False: there is nobody to tell. The disk may have failed since the generation was asked for. */
function newCurrentWithoutDisk(device: Device): boolean {
  const { resource } = device;
  const { actions, ports } = resource.host;
  if (!device.peerDevices.some(servesData)) return false;
  if (!needsNewCurrentUuid(device)) return true;
  startNewEpoch(resource);
  nameUnwritten(device);
  for (const uuid of skippedUuids(device)) tellOfCurrent(device, uuid);
  device.exposedUuidPredecessor = device.exposedUuid;
  setExposedUuid(device, ports.random.u64());
  noteUnusedWithoutDisk(device, device.exposedUuidPredecessor);
  logLine(device, 'info', `sending new current UUID: ${hex16(device.exposedUuid)}`);
  actions.generationBegan(device);
  tellOfCurrent(device, device.exposedUuid);
  return true;
}

/**
 * The failed disk may hold the name that could not be written to it, or may not. Once others have been through that generation as well it
 * is an ancestor, and not a split brain, when it comes back.
 */
function nameUnwritten(device: Device): void {
  const { unwrittenGeneration, exposedUuid } = device;
  if (unwrittenGeneration === undefined || !sameUuid(unwrittenGeneration.predecessor, exposedUuid)) return;
  device.unwrittenGeneration = undefined;
  if (!skippedUuids(device).includes(unwrittenGeneration.uuid))
    tellOfCurrent(device, unwrittenGeneration.uuid);
}

/** The disk of a weak node stays behind (receive-new-current.ts). */
const keepsItsGeneration = ({ peerNodeId, now }: PeerDevice, weak: NodeMask): boolean =>
  hasNode(weak, peerNodeId) && now.pdsk >= DiskState.Inconsistent;

function tellOfCurrent(device: Device, uuid: bigint): void {
  const weak = weakNodes(committedDevice(device), 'new');
  for (const peerDevice of device.peerDevices) {
    if (peerDevice.now.repl < ReplicationState.Established) continue;
    if (peerDevice.uuids && !keepsItsGeneration(peerDevice, weak)) peerDevice.uuids.currentUuid = uuid;
    sendCurrentUuid(peerDevice, uuid, weak);
  }
}

/** Who waits for the owed generation of a device that is being written. */
const waitingForOwed = new WeakMap<Device, Done[]>();

/**
 * One generation at a time: a second one begun before the first is on disk would be announced in its place. True if `done` waits
 * for the one that is under way.
 */
function joinsOwed(device: Device, done: Done): boolean {
  if (!device.writingNewCurrentUuid) return false;
  waitingForOwed.set(device, [...(waitingForOwed.get(device) ?? []), done]);
  return true;
}

/**
 * The first write after a loss finds `newCurrentUuidOwed` and asks for this: ping all peers, make the generation, let
 * the waiting writes go. Whoever asks while it is under way is told when it is done.
 */
export function writeOwedCurrentUuid(device: Device, done: Done = nothing): void {
  if (joinsOwed(device, done)) return;
  device.writingNewCurrentUuid = true;
  const { resource } = device;
  checkPeers(resource, () => makeOwed(device, done));
}

/** What it refused is marked, and nothing else tells that this generation is not the same on both sides. */
export const hasRefusedWrites = ({ device, peerNodeId, lacksRefused }: PeerDevice): boolean =>
  lacksRefused && device.backing?.superblock.peers[peerNodeId]?.bitmapUuid === 0n;

/**
 * A connection is being wound up: before requests in the transfer log may complete without that peer, the generation
 * that it does not know is on disk (engine.md 6.1 step 6). The peer takes part in no handshake any more.
 */
export function writeOwedForLostPeer(connection: Connection, done: Done): void {
  const { resource } = connection;
  for (const peerDevice of connection.peerDevices) peerDevice.inHandshake = false;
  wakeStateWaiters(resource);
  const owing = resource.devices.filter(
    ({ newCurrentUuidOwed, cachedDataAccessible, now }) =>
      newCurrentUuidOwed && cachedDataAccessible && now.haveQuorum,
  );
  // Under protocol A nothing is kept for a resend: what is in the log may have been answered, suspended or not.
  const isKept = resource.cachedSuspended && connection.options.protocol !== 'A';
  const lacks = hasWritesInLog(resource) || connection.peerDevices.some(hasRefusedWrites);
  if (owing.length === 0 || isKept || !lacks) {
    done();
    return;
  }
  let open = owing.length;
  const oneDone = (): void => {
    if (--open === 0) done();
  };
  for (const device of owing) writeOwedCurrentUuid(device, oneDone);
}

/** As above, without asking the peers first: their absence is known. */
export function settleOwedCurrentUuid(device: Device, done: Done = nothing): void {
  if (joinsOwed(device, done)) return;
  device.writingNewCurrentUuid = true;
  makeOwed(device, done);
}

function makeOwed(device: Device, done: Done): void {
  whenClusterHasAnswered(device, () => makeOwedNow(device, done));
}

function makeOwedNow(device: Device, done: Done): void {
  // Without a disk and peers to tell, or with a disk that fails, it stays owed: the next write asks again.
  const reasons = device.newCurrentUuidReasons;
  const ended = (settled: boolean): void => {
    // Another peer was lost meanwhile, and shares this generation, maybe.
    if (settled && device.newCurrentUuidReasons !== reasons) return makeOwed(device, done);
    if (device.now.haveQuorum && beginToUse(device, () => ended(settled))) return;
    if (settled) clearOwedUuid(device);
    device.writingNewCurrentUuid = false;
    device.resource.host.actions.newCurrentUuidSettled(device);
    const waiting = waitingForOwed.get(device) ?? [];
    waitingForOwed.delete(device);
    done();
    for (const next of waiting) next();
  };
  // A peer that attaches stays behind or not: that is seen when it has told.
  const decided = !device.peerDevices.some(
    (peer) => peer.peerAttaching || peer.now.pdsk === DiskState.Negotiating,
  );
  const former = device.backing?.superblock.currentUuid ?? 0n;
  if (decided && device.now.haveQuorum && device.cachedDataAccessible)
    newCurrentUuid(device, false, (settled) =>
      settled
        ? whenFollowed(device, former, () => whenClusterKnows(device, () => ended(device.now.haveQuorum)))
        : ended(false),
    );
  else ended(false);
}
