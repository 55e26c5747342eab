/**
 * The resyncs that are due although no handshake has started them. A pure function of the committed state, the UUIDs and the bitmap, so the
 * history does not matter. Peers offer a resync when they become stable (engine.md 5.11), but only once, and never with equal UUIDs.
 */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import {
  awaitsLastWrites,
  currentUuidOf,
  hasNewerUuidThan,
  hasReconcileHold,
  isStale,
  mayReturnToUpToDate,
} from '../facts/data-trust';
import {
  actsAsEstablished,
  hasDisk,
  isInResync,
  isOrBecomesSyncSource,
  isOrBecomesSyncTarget,
  peerSays,
} from '../facts/derived';
import { whoLacksWrites } from '../facts/equal-uuids';
import { missesFarWrites } from '../facts/far-primaries';
import { hasStableSource } from '../facts/stable-source';
import { servesForExposed } from '../handshake/diskless';
import { reportsUuid } from '../model/lineage';
import { outOfSyncBits } from '../model/meta-data';
import { type Device, type PeerDevice, type Resource } from '../model/objects';
import { committedDevice, type DeviceChange, type PeerDeviceChange } from '../model/state-change';

export interface DueResync {
  readonly peer: PeerDevice;
  readonly kind:
    /** Both nodes have the same current UUID, and their out-of-sync bits say which blocks to resync. */
    | 'bits-as-source'
    | 'bits-as-target'
    /** The same for a disk below UpToDate, even without bits: the end of that resync makes it UpToDate. */
    | 'catch-up'
    /** The peer has a later UUID: both compare again. */
    | 'compare'
    /** Our disk is Inconsistent, or behind a diskless Primary: the best of the UpToDate peers is asked. */
    | 'find-source'
    /** No disk is UpToDate, and a diskless Primary exposes our UUID: a new handshake makes our disk UpToDate, if it lacks nothing. */
    | 'reconnect'
    /** We are that Primary, and the peer has our data under another UUID, which only a handshake can expose. */
    | 'equivalent-uuid'
    /** We are the source of a resync that the peer has never begun, or wait for its bitmap: a new handshake settles it. */
    | 'one-sided';
  /** Milliseconds for which the resync must stay due, since other nodes may make it needless. Infinity: something else has to end first. */
  readonly patience: number;
}

const { Inconsistent, Outdated, Consistent, UpToDate } = DiskState;
const PATIENCE = 1000;
/** A Consistent or Outdated disk usually becomes UpToDate without a resync. */
const PATIENCE_OF_CONSISTENT = 10_000;
/** Under a Primary without an UpToDate disk no peer offers a resync. */
const PATIENCE_WITHOUT_OFFER = 100;
/**
 * Milliseconds, per node id, that a node waits for others to resync first. The wait is limited because the peers' reports of their bits may
 * be out of date, and three nodes may wait for each other in a ring.
 */
const TURN = 3000;

export const dueResyncs = (device: Device): DueResync[] => [
  ...device.peerDevices.flatMap(dueByBits),
  ...dueByDisks(device),
  ...dueByUnusedUuid(device),
  ...device.peerDevices
    .filter(isOneSided)
    .map((peer) => ({ peer, kind: 'one-sided' as const, patience: PATIENCE_OF_CONSISTENT })),
];

/** The peer has not reported its side of our resync. Only for udrbd under protocol C: otherwise its P_STATE may be late, or never sent. */
function isOneSided(peer: PeerDevice): boolean {
  if (peer.connection.options.protocol !== 'C' || !peerSays(peer, UUID_FLAG.FROM_UDRBD)) return false;
  const { lastReplState, peerBitmap } = peer.session;
  const isIdle = actsAsEstablished(lastReplState);
  // The source of an earlier resync need not have reported its end.
  if (peer.now.repl === ReplicationState.SyncSource) return isIdle || isOrBecomesSyncSource(lastReplState);
  return peer.now.repl === ReplicationState.WFBitMapT && peerBitmap.isAwaited && isIdle;
}

// --- out-of-sync bits between two disks with the same current UUID

function dueByBits(peer: PeerDevice): DueResync[] {
  const side = sideInResync(peer);
  const { device, resource } = peer;
  // As a sync target, our data are about to be replaced.
  if (side === undefined || device.peerDevices.some(({ now }) => isOrBecomesSyncTarget(now.repl))) return [];
  const turn = isPrimaryFirst(peer) || isThirdNodeFirst(peer) ? TURN * (1 + resource.nodeId) : 0;
  const waits = hasReconcileHold(device) || awaitsPeerAcks(resource) || needsOneTargetAtATime(device);
  return [{ peer, kind: `bits-as-${side}`, patience: waits ? Infinity : PATIENCE + turn }];
}

const hasOurUuid = (peer: PeerDevice): boolean =>
  actsAsEstablished(peer.now.repl) &&
  peer.connection.capabilities.resyncsEqualUuids &&
  reportsUuid(peer, currentUuidOf(peer.device));

/** The better disk is the sync source. In equal states: the Primary, else the disk that cannot lack writes, else the one with the bits. */
function sideInResync(peer: PeerDevice): 'source' | 'target' | undefined {
  if (outOfSyncBits(peer) === 0 || !hasOurUuid(peer)) return undefined;
  const { disk } = peer.device.now;
  const { pdsk } = peer.now;
  const isPrimary = peer.resource.now.role === Role.Primary;
  const isPeerPrimary = peer.connection.now.peerRole === Role.Primary;
  if (disk === UpToDate && pdsk === Outdated) return isPeerPrimary ? undefined : 'source';
  if (disk === Outdated && pdsk === UpToDate) return isPrimary ? undefined : 'target';
  if (disk !== pdsk || (disk !== UpToDate && disk !== Outdated)) return undefined;
  return isPeerPrimary || (!isPrimary && whoLacksWrites(peer) === 'we') ? 'target' : 'source';
}

/** Sync targets do not count as copies, so with `quorum-minimum-redundancy` only one peer is resynced at a time. */
const needsOneTargetAtATime = ({ resource, peerDevices }: Device): boolean =>
  resource.requiresCopies &&
  peerDevices.some(
    ({ now }) => now.repl === ReplicationState.WFBitMapS || now.repl === ReplicationState.SyncSource,
  );

/** A full activity log makes us set bits for writes whose peer ack, which clears them again, has not come yet. A former Primary sends none. */
const awaitsPeerAcks = ({ connections }: Resource): boolean =>
  connections.some(
    ({ io, now }) =>
      now.peerRole === Role.Primary && io.awaitingPeerAck().some((write) => !write.holdsExtents),
  );

/** We are about to become a Primary's sync target. Two targets at a time would cost that Primary its quorum. */
const isPrimaryFirst = (peer: PeerDevice): boolean =>
  peer.device.peerDevices.some(
    (other) =>
      other !== peer && other.connection.now.peerRole === Role.Primary && sideInResync(other) !== undefined,
  );

/** A third node has bits for us, and may replace the blocks that we would pass on. If both have bits, the lower node id begins. */
const isThirdNodeFirst = (peer: PeerDevice): boolean =>
  peer.device.peerDevices.some(
    (other) =>
      other !== peer &&
      isSource(other) &&
      other.peerBits > 0 &&
      (other.peerNodeId < peer.resource.nodeId || sideInResync(other) !== 'source'),
  );

// --- a disk below UpToDate beside a peer that is UpToDate

function dueByDisks(device: Device): DueResync[] {
  const { disk } = device.now;
  if (!isStale(disk) && disk !== Consistent) return [];
  if (device.lastResync === 'failed' || missesFarWrites(device.resource)) return [];
  if (!device.peerDevices.every(bringsNothing)) return [];
  const node = committedDevice(device);
  const sources = node.peers.filter((peer) => isStableSource(node, peer)).map(({ peerDevice }) => peerDevice);
  const due = (kind: DueResync['kind'], peer: PeerDevice | undefined, patience: number): DueResync[] =>
    peer === undefined ? [] : [{ peer, kind, patience }];
  if (disk === Inconsistent) return due('find-source', sources[0], PATIENCE);
  const ahead = sources.find((source) => hasNewerUuidThan(source, currentUuidOf(device)));
  // A peer that has not lost that Primary reports no position. If it has a later UUID, none is needed.
  const held = ahead === undefined || awaitsLastWrites(device.resource) ? Infinity : PATIENCE_OF_CONSISTENT;
  const unlessHeld = (patience: number): number => (hasReconcileHold(device) ? held : patience);
  const patience = unlessHeld(PATIENCE_OF_CONSISTENT);
  const { isPrimary } = device.resource;
  if (ahead !== undefined) {
    const soon = unlessHeld(PATIENCE_WITHOUT_OFFER);
    const primary = device.peerDevices.find(isDisklessPrimary);
    // A resync to an earlier UUID than the Primary's ends as Outdated. That makes the Primary create another, and so on.
    const isCurrent = sources.every((source) => reportsUuid(source, primary?.peerUuid ?? 0n));
    if (primary !== undefined) return due('find-source', ahead, isCurrent ? soon : patience);
    return due('compare', ahead, isPrimary ? soon : patience);
  }
  if (!mayReturnToUpToDate(node, 'new')) return [];
  if (!isPrimary && !node.peers.some((peer) => peer.new.pdsk === UpToDate))
    return due('reconnect', device.peerDevices.find(waitsForOurData), patience);
  return due('catch-up', sources.find(hasOurUuid), patience);
}

function dueByUnusedUuid({ resource, now, hasData, peerDevices }: Device): DueResync[] {
  if (!resource.isPrimary || now.disk !== DiskState.Diskless || hasData) return [];
  const peer = peerDevices.find(
    (one) => hasDisk(one.now) && one.now.pdsk >= Outdated && mayReconnect(one) && servesForExposed(one),
  );
  return peer === undefined ? [] : [{ peer, kind: 'equivalent-uuid', patience: PATIENCE_OF_CONSISTENT }];
}

/** No resync is running. A paused one does not count if we are its source, or its source is Inconsistent: both may wait for our disk. */
const bringsNothing = ({ now: { repl, pdsk } }: PeerDevice): boolean =>
  !isInResync(repl) ||
  repl === ReplicationState.PausedSyncS ||
  (repl === ReplicationState.PausedSyncT && pdsk === Inconsistent);

const isDisklessPrimary = ({ connection, now }: PeerDevice): boolean =>
  connection.now.peerRole === Role.Primary && now.pdsk === DiskState.Diskless;

/** Not under fencing, where dropping the connection would get this host fenced. */
const mayReconnect = ({ connection }: PeerDevice): boolean => connection.options.fencing === 'dont-care';

const waitsForOurData = (peer: PeerDevice): boolean =>
  isDisklessPrimary(peer) && hasOurUuid(peer) && mayReconnect(peer);

const isSource = ({ now: { repl, pdsk } }: PeerDevice): boolean =>
  actsAsEstablished(repl) && pdsk === UpToDate;

const isStableSource = (node: DeviceChange, peer: PeerDeviceChange): boolean =>
  isSource(peer.peerDevice) &&
  (peerSays(peer.peerDevice, UUID_FLAG.STABLE) || hasStableSource(node, peer, 'new'));
