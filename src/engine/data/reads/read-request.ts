/** Reads of the application, from the local disk or from a peer (engine.md 10.10). */
import { DiskState } from '../../../contract/states';
import { type BackingDevice } from '../../disk/backing-device';
import { isSyncTarget } from '../../facts/derived';
import { isBlocked } from '../../facts/may-write';
import { logLine } from '../../model/object-log';
import { type Connection, type Device, type PeerDevice } from '../../model/objects';
import { type ReadRequest } from '../../model/read-request';
import { targetRunOf } from '../../model/resync-run';
import { whenStateChanges } from '../../model/waiters';
import { bitOf } from '../../node-mask';
import { Errno, type ErrnoCode } from '../../ports';
import { type BlockFields } from '../block-packets';
import { isConnectedUpToDate } from '../peers';
import { answer, askPeer, findRead, leavePeer } from './ask-peer';
import { RangeWatch, readPeerCopies } from './copies';
import { handleReadError } from './read-errors';
import { awaitReadLease, holdsReadLease } from './read-lease';
import { askForNewUuid } from '../../uuid/create-needed-uuid';
import { mayStillChange, copiesMayDiffer, differing, readAndSettle, readNeedsUuid } from './settle-read';

/** Milliseconds between two tries, and the longest wait for a peer that refuses reads to report its new state. */
const PAUSE = 100;
const NEWS_TAKES = 10_000;

export function startRead(request: ReadRequest): void {
  const { device } = request;
  if (device.admission === 'fails') answer(request, Errno.EIO);
  else if (isBlocked(device)) awaitAdmission(request);
  else if (device.io.flushFails !== undefined) answer(request, Errno.EIO);
  else if (!holdsReadLease(device, request.began)) awaitReadLease(device, () => startRead(request));
  else if (readNeedsUuid(device)) awaitNewUuid(request);
  else if (mayStillChange(device, request))
    device.io.conflicts.push({ retryAfterConflict: () => startRead(request) });
  else if (copiesMayDiffer(device, request)) compareCopies(request);
  else submitRead(request);
}

function awaitNewUuid(request: ReadRequest): void {
  awaitAdmission(request);
  askForNewUuid(request.device);
}

function compareCopies(request: ReadRequest): void {
  const again = (): void => startRead(request);
  readAndSettle(request, again, () => submitRead(request));
}
/** A peer that was asked before may have the data by the time the request is admitted. */
function awaitAdmission(request: ReadRequest): void {
  request.localTried = false;
  request.tried = 0;
  request.device.io.waiting.push(request);
}

function submitRead(request: ReadRequest): void {
  const { device, sector, sectors } = request;
  const local = request.localTried ? undefined : locallyReadable(device, sector, sectors);
  const peer = pickPeer(request, local);
  if (peer) {
    request.tried |= bitOf(peer.peerNodeId);
    askPeer(request, peer);
  } else if (local) readLocally(request, local);
  else if (device.resource.isSuspended) awaitAdmission(request);
  else if (isNewsAwaited(request)) tryAgainSoon(request);
  else {
    logLine(device, 'error', `IO ERROR: neither local nor remote data, sector ${sector}+${sectors}`);
    if (isBadEverywhere(request)) noteBadRead(request);
    answer(request, Errno.EIO);
  }
}

/** A diskless node has no list of bad blocks for `drbdadm why`. */
function noteBadRead({ device: { io, resource, backing }, sector, sectors }: ReadRequest): void {
  if (backing !== undefined) return;
  if (io.badRead === undefined)
    whenStateChanges(resource, () => {
      io.setBadRead(undefined);
      return true;
    });
  io.setBadRead({ sector, sectors });
}

/**
 * A disk that counts as UpToDate has refused the read, so its new state should be on its way here. The read waits for that; then
 * on-no-data-accessible decides whether it fails.
 */
function isNewsAwaited(request: ReadRequest): boolean {
  const { device } = request;
  const now = device.resource.time;
  if (request.refusedSince === 0) request.refusedSince = now;
  return device.hasData && !isBadEverywhere(request) && now - request.refusedSince < NEWS_TAKES;
}
function isBadEverywhere({ device, badOn }: ReadRequest): boolean {
  const isExcused = (disk: DiskState, nodeId: number): boolean =>
    disk !== DiskState.UpToDate || (badOn & bitOf(nodeId)) !== 0;
  return (
    badOn !== 0 &&
    isExcused(device.now.disk, device.resource.nodeId) &&
    device.peerDevices.every(({ now, peerNodeId }) => isExcused(now.pdsk, peerNodeId))
  );
}
function tryAgainSoon(request: ReadRequest): void {
  request.localTried = false;
  request.tried = request.badOn = 0;
  request.device.resource.after(PAUSE, () => startRead(request));
}

/** Only with a stable source do our bits cover all that the disk lacks: we learn late or never of an unseen Primary's writes. */
const isStableSource = (peer: PeerDevice): boolean =>
  isSyncTarget(peer.now.repl) &&
  peer.now.pdsk === DiskState.UpToDate &&
  targetRunOf(peer)?.isSourceUnstable === false;

/** UpToDate, or a sync target with the range known to be in sync with every peer that has a slot. */
function locallyReadable(device: Device, sector: number, sectors: number): BackingDevice | undefined {
  const { backing } = device;
  const { disk } = device.now;
  if (backing === undefined || backing.aborted) return undefined;
  if (disk === DiskState.UpToDate) return backing;
  if (!device.peerDevices.some(isStableSource)) return undefined;
  const slots = backing.superblock.peers.filter((peer) => peer.bitmapIndex >= 0);
  const stale = slots.some((peer) => backing.bitmap.anyInRange(peer.bitmapIndex, sector, sectors));
  return stale ? undefined : backing;
}

const PROTOCOL_RANK = { A: 0, B: 1, C: 2 } as const;

/** The peers that may serve the read now and have the strongest protocol among those, by ascending node id. */
function candidates(request: ReadRequest): PeerDevice[] {
  const able = request.device.peerDevices.filter(
    (peer) =>
      isConnectedUpToDate(peer) &&
      peer.connection.options.allowRemoteRead &&
      (request.tried & bitOf(peer.peerNodeId)) === 0,
  );
  const best = Math.max(...able.map(({ connection }) => PROTOCOL_RANK[connection.options.protocol]));
  return able
    .filter(({ connection }) => PROTOCOL_RANK[connection.options.protocol] === best)
    .sort((a, b) => a.peerNodeId - b.peerNodeId);
}

function pickPeer(request: ReadRequest, local: BackingDevice | undefined): PeerDevice | undefined {
  const { device } = request;
  const policy = device.diskOptions?.readBalancing ?? 'prefer-local';
  if (local && (policy === 'prefer-local' || policy === 'when-congested-remote')) return undefined;
  const peers = candidates(request);
  const next = peers.find(({ peerNodeId }) => peerNodeId > device.io.lastReadPeer) ?? peers[0];
  if (next === undefined) return undefined;
  if (local && !prefersPeer(policy, request, local, next)) return undefined;
  device.io.lastReadPeer = next.peerNodeId;
  return next;
}

function prefersPeer(policy: string, request: ReadRequest, local: BackingDevice, peer: PeerDevice): boolean {
  const { device } = request;
  if (policy === 'round-robin') return (device.io.readLocallyNext = !device.io.readLocallyNext);
  if (policy === 'least-pending') return local.references > peer.io.pending;
  const stripe = /^(\d+)([KM])-striping$/.exec(policy);
  if (stripe === null) return policy === 'prefer-remote';
  const bytes = Number(stripe[1]) * (stripe[2] === 'K' ? 1024 : 1048576);
  return Math.floor((request.sector * 512) / bytes) % 2 === 1;
}

function readLocally(request: ReadRequest, backing: BackingDevice): void {
  request.backing = backing;
  request.device.io.countRead(request.sectors);
  backing.hold();
  backing.readData(request.sector, request.into, request);
}
export function localReadDone(request: ReadRequest, error: ErrnoCode): void {
  const { backing, device } = request;
  if (error === 0 && backing?.aborted !== true) return answer(request, 0);
  request.localTried = true;
  if (backing && handleReadError(device, backing, request, 'drbd_request_endio') === 'bad')
    request.badOn |= bitOf(device.resource.nodeId);
  if (device.now.disk === DiskState.UpToDate && candidates(request).length > 1) readIfPeersAgree(request);
  else submitRead(request);
}

/** If the peers' copies differ, one is damaged. The read then waits for our own disk, and fails if that has a bad block there. */
function readIfPeersAgree(request: ReadRequest): void {
  const { device, sector, sectors } = request;
  const watch = new RangeWatch(device, request);
  const peers = (): PeerDevice[] => candidates(request);
  readPeerCopies(device, request, peers, (copies) => {
    const [data, ...others] = [...copies.values()].filter((bytes) => bytes !== undefined);
    const disputed = data ? differing(request, data, others).filter(watch.quietness()) : [];
    watch.close();
    if (data === undefined) return submitRead(request);
    if (disputed.length === 0) {
      request.into.set(data);
      return answer(request, 0);
    }
    const isBad = disputed.some((part) => device.backing?.bad.overlaps(part.sector, part.sectors));
    if (!isBad && isNewsAwaited(request)) return tryAgainSoon(request);
    logLine(device, 'error', `IO ERROR: the peers' copies differ, sector ${sector}+${sectors}`);
    answer(request, Errno.EIO);
  });
}

/** P_NEG_DREPLY, P_BAD_BLOCK, or P_RS_CANCEL in place of a digest: the next candidate is asked. */
export function readRefused(peerDevice: PeerDevice, reply: BlockFields, isBad = false): boolean {
  const request = findRead(peerDevice, reply);
  if (request === undefined) return false;
  const { sector, sectors } = request;
  logLine(peerDevice.device, 'error', `Got NegDReply; Sector ${sector}s, len ${sectors * 512}.`);
  leavePeer(request);
  if (isBad) request.badOn |= bitOf(peerDevice.peerNodeId);
  tryElsewhere(request, submitRead);
  return true;
}
/** A read of one peer's copy fails with that peer. */
function tryElsewhere(request: ReadRequest, retry: (request: ReadRequest) => void): void {
  if (request.wanted === 'any-disk') retry(request);
  else answer(request, Errno.EIO);
}
/** The connection is gone: its reads are tried elsewhere. */
export function loseReads(connection: Connection): void {
  for (const request of connection.resource.io.reads.all()) {
    if (request.peerDevice?.connection !== connection) continue;
    leavePeer(request);
    // The peer has not refused the read, and may be back before the others are lost.
    request.tried &= ~bitOf(connection.peerNodeId);
    tryElsewhere(request, startRead);
  }
}
