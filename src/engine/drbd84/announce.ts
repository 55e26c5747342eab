/** What a DRBD 8.4 peer is told of us, and when (wire-protocol.md 7.6, 7.8, 7.9). */
import { DiskState, ReplicationState } from '../../contract/states';
import { FEATURE } from '../../wire/features';
import { packState, STATE_MASK, stateToWire, unpackState } from '../../wire/state-word';
import { UUID_FLAG } from '../../wire/uuids110';
import { currentUuidOf, isSetTo } from '../facts/data-trust';
import { lineageOf, remembers, sameUuid, withoutPrimaryBit } from '../model/lineage';
import { outOfSyncBits, slotOf, superblockOf } from '../model/meta-data';
import { type PeerDevice } from '../model/objects';
import {
  announcedBacking,
  announcedFlags,
  noteAnnounced,
  noteInitialStateSent,
  sendSizes,
  sendSyncParameters,
  stateWord,
} from '../send/announce';
import { setBitmapUuidWithHistory } from '../uuid/stored-uuids';
import { SYNC_UUID_STEP, type UuidSet } from './compare-uuids';
import { volumeOf } from './session';

const KNOWN_FLAGS =
  UUID_FLAG.DISCARD_MY_DATA |
  UUID_FLAG.CRASHED_PRIMARY |
  UUID_FLAG.INCONSISTENT |
  UUID_FLAG.SKIP_INITIAL_SYNC;

/** Only two of our 32 history UUIDs fit. First come the peer's current UUID, and the one by which it detects a lost P_SYNC_UUID. */
function historyFor(peerDevice: PeerDevice, bitmap: bigint): readonly bigint[] {
  const superblock = superblockOf(peerDevice.device);
  const beforeSync = BigInt.asUintN(64, bitmap - SYNC_UUID_STEP);
  const theirs = volumeOf(peerDevice).heard?.current ?? 0n;
  const first = [theirs, beforeSync].filter((uuid) => remembers(lineageOf(superblock), uuid));
  const all = [...first, ...superblock.historyUuids].filter(
    (uuid) => !sameUuid(uuid, superblock.currentUuid) && !sameUuid(uuid, bitmap),
  );
  return [...new Set(all.map(withoutPrimaryBit))];
}

/**
 * `asSource`: a resync is wanted even if the current UUIDs are equal. DRBD 8.4 has no flag for that, but it becomes the target if only its
 * peer has a bitmap UUID, or if it is Secondary and its peer is a crashed Primary.
 */
function ownUuids(peerDevice: PeerDevice, extra: bigint, asSource: boolean): UuidSet {
  const { device, resource, connection, inHandshake } = peerDevice;
  const superblock = superblockOf(device);
  const { bitmapUuid } = slotOf(superblock, peerDevice.peerNodeId);
  const flags = announcedFlags(peerDevice, false, extra);
  // The peer reads the INCONSISTENT flag only if our disk state is Negotiating.
  const known =
    device.now.disk === DiskState.Negotiating ? KNOWN_FLAGS : KNOWN_FLAGS & ~UUID_FLAG.INCONSISTENT;
  const hasMore =
    inHandshake && device.now.disk >= DiskState.Consistent && (flags & UUID_FLAG.PRIMARY_LOST_QUORUM) !== 0n;
  const { isPrimary } = resource;
  // Before 8.4.7 a crashed Primary refuses a Primary that has not created a UUID yet.
  const mayBeRefused = inHandshake && (connection.agreedFeatures & FEATURE.WSAME) === 0;
  const leads =
    asSource || (isPrimary && device.now.disk === DiskState.UpToDate && (hasMore || mayBeRefused));
  const [history0 = 0n, history1 = 0n] = historyFor(peerDevice, bitmapUuid);
  return {
    current: superblock.currentUuid,
    bitmap: bitmapUuid === 0n && leads ? superblock.currentUuid : bitmapUuid,
    history0,
    history1,
    dirtyBits: outOfSyncBits(peerDevice),
    flags:
      (flags & known) | (hasMore && !isPrimary && !connection.discardMyData ? UUID_FLAG.CRASHED_PRIMARY : 0n),
  };
}

/** Without a disk nothing is sent. */
export function sendUuids(peerDevice: PeerDevice, extra = 0n, asSource = false): void {
  const { device, connection, now, uuids } = peerDevice;
  const superblock = announcedBacking(device)?.superblock;
  if (superblock === undefined) return;
  const told = ownUuids(peerDevice, extra, asSource);
  connection.link.sendData({ type: 'P_UUIDS', volume: device.vnr, ...told });
  volumeOf(peerDevice).told = told;
  noteAnnounced(peerDevice, {
    currentUuid: told.current,
    bitmapUuid: slotOf(superblock, peerDevice.peerNodeId).bitmapUuid,
    formerUuid: superblock.historyUuids[0] ?? 0n,
    uuidFlags: told.flags,
    dirtyBits: told.dirtyBits,
  });
  // A diskless peer exposes whatever UUID it is sent, without a reply.
  if (uuids !== undefined && now.pdsk <= DiskState.Failed) uuids.currentUuid = told.current;
}

/** Filters the engine's UUID announcements, many of which concern only third nodes. */
export function sendUuidsIfNews(peerDevice: PeerDevice, extra: bigint): void {
  const { device, now, peerUuid } = peerDevice;
  // A new UUID is announced once it is stored.
  if (device.newUuid.isBeingStored) return;
  const current = currentUuidOf(device);
  const isKnown =
    volumeOf(peerDevice).wasToldCurrent(current) ||
    (now.pdsk >= DiskState.Inconsistent && sameUuid(peerUuid, current));
  // An attach skips the comparison of UUIDs if the peer is diskless. That peer may be attaching at the same moment, and would then
  // compare its UUIDs with our outdated ones.
  const isNewDisk = unpackState(volumeOf(peerDevice).stateWord).disk < DiskState.Negotiating;
  const isCompared =
    isNewDisk || device.now.disk === DiskState.Negotiating || now.repl === ReplicationState.Off;
  const skips = (extra & UUID_FLAG.SKIP_INITIAL_SYNC) !== 0n;
  if (!isKnown || isCompared || skips) sendUuids(peerDevice, extra);
  if (skips) noteSkippedSync(peerDevice);
}

/** The peer infers that we are UpToDate. The peer itself has to say so: its last P_STATE, with Inconsistent, may have crossed our UUIDs. */
function noteSkippedSync(peerDevice: PeerDevice): void {
  const volume = volumeOf(peerDevice);
  volume.stateWord = packState({ ...unpackState(volume.stateWord), disk: DiskState.UpToDate });
}

const wordFor84 = (peerDevice: PeerDevice): number => (stateWord(peerDevice) & ~STATE_MASK.quorum) >>> 0;

/** `asTarget`: a resync is wanted even if the current UUIDs are equal. Only an Inconsistent disk gets one from DRBD 8.4 then. */
export function sendState(peerDevice: PeerDevice, asTarget = false): void {
  const { connection, device } = peerDevice;
  const word = wordFor84(peerDevice);
  const told = asTarget ? packState({ ...unpackState(word), disk: DiskState.Inconsistent }) : word;
  const state = stateToWire(told, connection.agreedProtocol);
  connection.link.sendData({ type: 'P_STATE', volume: device.vnr, state });
  volumeOf(peerDevice).stateWord = word;
  noteAnnounced(peerDevice, { disk: device.now.disk });
}

/**
 * State changes into and within a resync are not sent. DRBD 8.4 infers them, and would treat a disk that is reported as Outdated as
 * UpToDate, or stop replicating to it.
 */
export function sendStateIfNews(peerDevice: PeerDevice): void {
  const volume = volumeOf(peerDevice);
  const word = wordFor84(peerDevice);
  const changed = word ^ volume.stateWord;
  const { repl } = peerDevice.now;
  const isInferred = repl > ReplicationState.Established && repl !== ReplicationState.Ahead;
  const toldAlways = STATE_MASK.role | STATE_MASK.afterIsp | STATE_MASK.userIsp;
  const isNews = changed & (isInferred ? toldAlways : toldAlways | STATE_MASK.conn | STATE_MASK.disk);
  if (isNews !== 0 || unpackState(volume.stateWord).conn <= ReplicationState.Off) sendState(peerDevice);
  else volume.stateWord = word;
}

/** Milliseconds. DRBD 8.4 itself never waits. */
const FOR_PEERS_UUIDS = 500;

/** If the peer has older data, the history UUIDs that we must send depend on its UUIDs, so we wait for those. */
export function sendInitialParameters(peerDevice: PeerDevice): void {
  const { connection, resource, inHandshake } = peerDevice;
  sendSyncParameters(peerDevice);
  sendSizes(peerDevice, 0);
  if (!inHandshake || (peerDevice.slot?.bitmapUuid ?? 0n) === 0n) return introduce(peerDevice);
  resource.after(
    FOR_PEERS_UUIDS,
    connection.link.streams.guard(() => sendFirstState(peerDevice)),
  );
}

export function sendFirstState(peerDevice: PeerDevice): void {
  if (!peerDevice.session.initialStateSent) introduce(peerDevice);
}

function introduce(peerDevice: PeerDevice): void {
  const { device, peerNodeId } = peerDevice;
  const { mayHaveReached } = peerDevice.known;
  const { heard } = volumeOf(peerDevice);
  const current = device.backing?.superblock.currentUuid;
  // The peer finished our last resync without our hearing of it, and our bitmap covers all that it has missed since.
  const hasReached = heard !== undefined && isSetTo(mayHaveReached, heard.current);
  if (hasReached && current !== undefined && !sameUuid(current, mayHaveReached))
    setBitmapUuidWithHistory(device, peerNodeId, mayHaveReached);
  sendUuids(peerDevice);
  sendState(peerDevice);
  noteInitialStateSent(peerDevice);
}
