/** A new current UUID (engine.md 4.4): created when this node keeps writing without some node that has the present one. */
import { DiskState, Role } from '../../contract/states';
import { copySuperblock09 } from '../../metadata/superblock-09';
import { UUID_FLAG } from '../../wire/uuids110';
import { currentUuidOf } from '../facts/data-trust';
import { weakNodes } from '../facts/derived';
import {
  hasOwnData,
  isCurrentUnnamed,
  isNeededOnDisk,
  needsNewCurrentUuid,
  peerKeepingItsUuid,
  servesData,
} from '../facts/node-data';
import { establishedPeers } from '../facts/peer-devices';
import { uuidsMissedBy } from '../facts/unused-uuid';
import { sameUuid } from '../model/lineage';
import { markDirty, superblockOf, syncMetadata } from '../model/meta-data';
import { hex16, logLine } from '../model/object-log';
import { type Device, type PeerDevice, type Resource } from '../model/objects';
import { assumeNewCurrent } from '../model/peer-uuids';
import { committedDevice } from '../model/state-change';
import { whenState } from '../model/waiters';
import { hasNode, NO_NODES, type NodeMask } from '../node-mask';
import { sendCurrentUuid, sendUuids } from '../send/announce';
import { startNewEpoch } from '../send/transfer-log';
import { setExposedUuid } from '../state/exposed-uuid';
import { forgetCrash, noteMayLackWrites } from './last-writes';
import { noteNewCurrentUuid } from './note-node-data';
import { rotateIntoBitmapSlots } from './rotate';
import { rememberCurrent, setCurrentUuid } from './stored-uuids';
import {
  exposeNewUuid,
  noteUnannounced,
  noteUnusedOnDisk,
  takeBackIfReplaced,
  takeUuidsToAnnounce,
} from './unused-uuids';
import { beginPosition } from './disk-record';

/** `settled`: the UUIDs are on disk and announced, or none were needed. */
type Settled = (settled: boolean) => void;

/** A handshake compares UUIDs that must not change under it. */
const inHandshake = (resource: Resource): boolean =>
  resource.devices.some((device) => device.peerDevices.some((peer) => peer.inHandshake));

/**
 * Creates a new current UUID if one is needed, after any handshake has ended. `forced` is for a forced promotion: Inconsistent peers do not
 * take that UUID. `done` is called when the UUID is settled or could not be written, possibly at once.
 */
export function newCurrentUuid(device: Device, forced: boolean, done: Settled = () => undefined): void {
  const { resource } = device;
  const create = (): void => {
    const peer = peerKeepingItsUuid(device);
    if (hasOwnData(device)) newCurrentOnDisk(device, forced, done);
    else if (peer !== undefined && servesData(peer)) resource.host.actions.drbd84.awaitUuidOfPeer(peer, done);
    else done(newCurrentWithoutDisk(device));
  };
  whenState(resource, () => !inHandshake(resource), create);
}

function newCurrentOnDisk(device: Device, forced: boolean, done: Settled): void {
  const { disk, haveQuorum } = device.now;
  // Storing on a hanging disk can take so long that another node is promoted meanwhile.
  const mayGoOn = (): boolean => device.now.disk >= disk && (device.now.haveQuorum || !haveQuorum);
  rotateOnDisk(device, mayGoOn, () => announceNewCurrent(device, forced), done);
}

/** `new-current-uuid` (engine.md 4.11): works in any disk state, and is not announced to the peers. */
export function newCurrentUuidByAdmin(device: Device, done: Settled): void {
  const mayGoOn = (): boolean => device.now.disk >= DiskState.Negotiating;
  rotateOnDisk(device, mayGoOn, () => logNewCurrent(device), done);
}

/**
 * A crash may tear the superblock. So a UUID that only the history will hold is stored there before it is replaced: otherwise a node that
 * has it would find a split brain. `onRotated` is called before `done`, if a new UUID was needed and is stored.
 */
function rotateOnDisk(device: Device, mayGoOn: () => boolean, onRotated: () => void, done: Settled): void {
  if (!isNeededOnDisk(device)) return done(true);
  if (!isCurrentUnnamed(device)) return beginOnDisk(device, onRotated, done);
  const remembered = currentUuidOf(device);
  rememberCurrent(device);
  const stored = device.newUuid.store();
  syncMetadata(device, (error) => {
    stored();
    if (error !== 0 || !mayGoOn()) done(false);
    // A resync to a DRBD 8.4 peer has begun meanwhile, and ends with the UUID that the peer was told.
    else if (peerKeepingItsUuid(device) !== undefined && !isNeededOnDisk(device)) done(true);
    else if (sameUuid(currentUuidOf(device), remembered)) beginOnDisk(device, onRotated, done);
    // Another Primary has sent its new UUID meanwhile, which must not be forgotten either.
    else rotateOnDisk(device, mayGoOn, onRotated, done);
  });
}

function beginOnDisk(device: Device, onRotated: () => void, done: Settled): void {
  const { ports } = device.resource.host;
  const superblock = superblockOf(device);
  const before = copySuperblock09(superblock);
  rotateIntoBitmapSlots(device, NO_NODES);
  noteNewCurrentUuid(device);
  noteMayLackWrites(device, false);
  setCurrentUuid(device, ports.random.u64());
  beginPosition(device, superblock.currentUuid);
  noteUnusedOnDisk(device, before.currentUuid);
  const stored = device.newUuid.store();
  syncMetadata(device, (error) => {
    stored();
    if (error === 0) takeBackIfReplaced(device);
    // The new UUID was withdrawn meanwhile.
    if (sameUuid(superblock.currentUuid, before.currentUuid)) return done(false);
    if (error === 0 && device.now.disk >= DiskState.Negotiating) {
      // Peers that we have not compared with since our crash now have an older UUID.
      forgetCrash(device);
      onRotated();
      return done(true);
    }
    // A failed or detaching disk may have stored the UUID, but its UUIDs are no longer sent to peers.
    noteUnannounced(device, superblock.currentUuid, before.currentUuid);
    // A disk is detached only after its last meta-data write has ended, so the superblock can still be rolled back.
    if (error !== 0) {
      Object.assign(superblock, before);
      setExposedUuid(device, before.currentUuid);
      markDirty(device);
    }
    done(false);
  });
}

function logNewCurrent(device: Device): NodeMask {
  const weak = weakNodes(committedDevice(device), 'new');
  logLine(device, 'info', `new current UUID: ${hex16(currentUuidOf(device))} weak: ${hex16(weak)}`);
  return weak;
}

function announceNewCurrent(device: Device, forced: boolean): void {
  startNewEpoch(device.resource);
  const weak = logNewCurrent(device);
  for (const peer of establishedPeers(device)) sendUuids(peer, forced ? 0n : UUID_FLAG.NEW_DATAGEN, weak);
}

/** False: there is no UpToDate peer to store the UUID. Our disk may have failed since the UUID was requested. */
function newCurrentWithoutDisk(device: Device): boolean {
  const { resource } = device;
  const { actions, ports } = resource.host;
  if (resource.now.role !== Role.Primary || !device.peerDevices.some(servesData)) return false;
  if (!needsNewCurrentUuid(device)) return true;
  startNewEpoch(resource);
  for (const peer of device.peerDevices.filter(servesData))
    for (const uuid of uuidsMissedBy(peer)) tellOfCurrent(device, uuid, [peer]);
  const unused = takeUuidsToAnnounce(device);
  for (const uuid of unused) tellOfCurrent(device, uuid);
  exposeNewUuid(device, ports.random.u64(), unused);
  noteNewCurrentUuid(device);
  logLine(device, 'info', `sending new current UUID: ${hex16(device.exposedUuid)}`);
  actions.newUuidAnnounced(device);
  tellOfCurrent(device, device.exposedUuid);
  return true;
}

/** A weak node with a disk does not take the new UUID (receive-new-current.ts). */
const keepsItsUuid = ({ peerNodeId, now }: PeerDevice, weak: NodeMask): boolean =>
  hasNode(weak, peerNodeId) && now.pdsk >= DiskState.Inconsistent;

function tellOfCurrent(device: Device, uuid: bigint, peers = establishedPeers(device)): void {
  const weak = weakNodes(committedDevice(device), 'new');
  for (const peerDevice of peers) {
    if (peerDevice.uuids && !keepsItsUuid(peerDevice, weak)) assumeNewCurrent(peerDevice.uuids, uuid, weak);
    sendCurrentUuid(peerDevice, uuid, weak);
  }
}
