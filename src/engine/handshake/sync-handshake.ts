/**
 * Decides, for one volume, who is to be synced from whom when a connection comes up (engine.md 5.7-5.9), and prepares
 * the bitmap accordingly.
 */
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { UUID_FLAG } from '../../wire/uuids110';
import { mayHaveTakenOlderBlocks } from '../facts/unflushed-writes';
import { peerBitsAwaitChoice, peerDiscards } from '../facts/verify-choice';
import { resolvedCurrent } from '../facts/own-uuids';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { noteRefusal } from '../model/refusals';
import { wantPeersBits } from '../out-of-sync/peer-data';
import { afterDeferred, setState } from '../state/transaction';
import { noteHandshakeUuid } from '../uuid/resync-uuids';
import { setBitmapUuidWithHistory } from '../uuid/stored-uuids';
import { takeBackForPeer } from '../uuid/unused-uuids';
import { afterUnheardEnd, avoidFullSync } from './avoid-full-sync';
import { prepareBitmap } from './bitmap-effects';
import { sharesPrimary, sideByQuorum } from './by-quorum';
import { type ComparedNode, compareUuids } from './compare-uuids';
import { refuseLostWrites } from './diskless';
import { announcementOutdated, logComparison, makeView, type View } from './handshake-view';
import { overrideByDisks } from './override-by-disks';
import {
  type Decision,
  isResolved,
  isResync,
  isSource,
  isSplitBrain,
  source,
  type Strategy,
  strategyName,
  target,
} from './strategy';
import { applyPolicies } from './sync-policies';
import { sameUuid } from '../model/lineage';

/** `retry` and `disconnect` end the connect attempt; a replication state goes on with it. */
export type HandshakeResult = ReplicationState | 'retry' | 'disconnect';

/** `peerDisk` and `peerRole` are from the peer's state word; `attach`: a disk is attached on an existing connection (5.10). */
export function syncHandshake(
  peerDevice: PeerDevice,
  peerDisk: DiskState,
  peerRole: Role,
  attach = false,
): HandshakeResult {
  const view = makeView(peerDevice, peerDisk, peerRole, attach);
  if (view === undefined) return ReplicationState.Established;
  if (!attach && announcementOutdated(view)) return 'retry';
  // Without any data, that peer is our only source: the next flush fails instead (data/writes/own-cache.ts).
  if (!attach && peerDevice.device.hasData && refuseLostWrites(peerDevice, peerDisk)) return 'retry';
  logComparison(view);
  noteHandshakeUuid(peerDevice);
  const compared = compare(view);
  const text = `uuid_compare()=${strategyName(compared.strategy)} by rule=${compared.rule}`;
  logLine(peerDevice, 'info', text);
  if (!attach && settleUnusedUuid(view, compared)) return 'retry';
  if (divergesByMissedUuids(view, compared)) return 'retry';
  const decision = attach ? compared : withoutFullSync(view, compared);
  const strategy = applyPolicies(view, decision);
  if (strategy.kind === 'no-sync' && !attach && needsItsBitsNow(view, decision)) {
    askForPeersBits(view);
    return 'retry';
  }
  return conclude(view, strategy);
}

/**
 * Compares again while connected (engine.md 5.11). Returns the replication state to enter: Established for no resync, undefined if the
 * comparison has no usable result.
 */
export function compareWhileConnected(
  peerDevice: PeerDevice,
  byDisks: boolean,
): ReplicationState | undefined {
  const { pdsk } = peerDevice.now;
  const live = makeView(peerDevice, pdsk, peerDevice.connection.now.peerRole, true);
  if (live === undefined) return undefined;
  // The peer compared with the UUID that we sent. If we have become a sync target since, we offer a resync again when that ends.
  const view = { ...live, self: { ...live.self, current: peerDevice.announced.currentUuid } };
  let strategy = decideConnected(view, byDisks);
  if (strategy.kind === 'split-brain-auto-recover') {
    if (pdsk === DiskState.UpToDate) strategy = target('use-bitmap');
    else if (view.ownDisk === DiskState.UpToDate) strategy = source('use-bitmap');
  }
  if (!isResolved(strategy)) {
    logLine(peerDevice, 'info', `Unexpected result of handshake() ${strategyName(strategy)}!`);
    return undefined;
  }
  prepareBitmap(peerDevice, strategy, currentUuids(view));
  return strategyToRepl(view, strategy);
}

/** Not logged, as in the kernel module. */
function decideConnected(view: View, byDisks: boolean): Strategy {
  const decision = compare(view);
  const disks = [view.ownDisk, view.peerDisk];
  // A resync from an Outdated disk would leave neither UpToDate.
  const areRanked = disks.includes(DiskState.Outdated) && disks.includes(DiskState.UpToDate);
  const demanded = byDisks || areRanked ? overrideByDisks(view, decision, view.ownDisk) : undefined;
  return avoidFullSync(view, decision.rule, demanded ?? decision.strategy, true);
}
/** The result that a comparison with this connected peer would have, without acting on it. */
export function strategyWhileConnected(peerDevice: PeerDevice): Strategy | undefined {
  const { connection, now } = peerDevice;
  const view = makeView(peerDevice, now.pdsk, connection.now.peerRole, true);
  const strategy = view && decideConnected(view, true);
  // A resync from an unstable source has resolved a split brain, but has left us Inconsistent and with our own current UUID.
  const gaveUp = strategy?.kind === 'split-brain-auto-recover' && view?.ownDisk === DiskState.Inconsistent;
  return gaveUp ? target('use-bitmap') : strategy;
}

/** Who missed the end of the last resync. Ignored if the former target is Primary by now: the remaining bits are resynced from it later. */
function missedEnd({ peerDevice, peer, peerRole, peerDisk, ownDiskAsSeen }: View): 'we' | 'peer' | undefined {
  const { session, resource } = peerDevice;
  const [role, disk, sourceRole] =
    session.missedEnd === 'we'
      ? [peerRole, peerDisk, resource.now.role]
      : [resource.now.role, ownDiskAsSeen, peerRole];
  const isPromoted = role === Role.Primary && disk === DiskState.UpToDate && sourceRole !== Role.Primary;
  return isPromoted && (peer.flags & UUID_FLAG.FROM_UDRBD) !== 0n ? undefined : session.missedEnd;
}

function compare(view: View): Decision {
  const { connection } = view.peerDevice;
  return compareUuids({
    self: view.self,
    peer: view.peer,
    protocol: connection.agreedProtocol,
    wireProtocol: connection.options.protocol,
    resolveConflicts: connection.resolveConflicts,
    sourceMissedEnd: missedEnd(view) === 'we',
    peerMissedEnd: missedEnd(view) === 'peer',
  });
}

/**
 * One side has an unused current UUID (uuid/unused-uuids.ts) that the other does not know. Unless it is withdrawn, they would find a split
 * brain, or resync more than differs. True: the handshake has to be repeated.
 */
function settleUnusedUuid({ self, peer, peerDevice }: View, { strategy, rule }: Decision): boolean {
  const isUnused = ({ flags }: ComparedNode): boolean => (flags & UUID_FLAG.UNUSED_CURRENT) !== 0n;
  const haveDiverged = isSplitBrain(strategy) || strategy.kind === 'unrelated-data';
  const isOurs = (haveDiverged || rule === 'bitmap-self-other' || rule === 'history-self') && isUnused(self);
  const isPeers = (haveDiverged || rule === 'bitmap-peer-other' || rule === 'history-peer') && isUnused(peer);
  if (isOurs || isPeers) takeBackForPeer(peerDevice.device, haveDiverged);
  return isOurs || isPeers;
}

/**
 * A sync target reports its source's current UUID, but gets the source's history only at the end: until then an older UUID looks unrelated.
 * A Secondary may also lack a UUID that its Primary knows; the Primary resolves that by a resync or by quorum.
 */
function divergesByMissedUuids(view: View, { rule, strategy }: Decision): boolean {
  const { self, peer, peerDevice, attach } = view;
  const isSaid = (flag: bigint): boolean => ((self.flags | peer.flags) & flag) !== 0n;
  // A kernel module would not try again.
  if ((peer.flags & UUID_FLAG.FROM_UDRBD) === 0n || isSaid(UUID_FLAG.DISCARD_MY_DATA)) return false;
  const usesQuorum = peerDevice.resource.usesQuorum;
  const bothSay = (flag: bigint): boolean => (self.flags & peer.flags & flag) !== 0n;
  // Connected to a Primary and without quorum, the two connect despite this result (sync-policies.ts).
  const endsConnection = usesQuorum || (!attach && bothSay(UUID_FLAG.STABLE));
  // Our resync may have begun since we sent our flags, if this peer answers our attach late.
  if (isSaid(UUID_FLAG.SYNC_TARGET) || resolvedCurrent(peerDevice.device, peerDevice).syncTarget)
    return rule === 'history-both' || (endsConnection && rule === 'bitmap-both');
  if (rule !== 'history-both') return false;
  if (attach) return bothSay(UUID_FLAG.INCONSISTENT);
  // One of the two has withdrawn the other's UUID, and the next resync or promotion gives it a later one.
  const isFormer = (one: ComparedNode, other: ComparedNode): boolean =>
    other.history.some((uuid) => sameUuid(uuid, one.current));
  if (usesQuorum && isFormer(self, peer) && isFormer(peer, self)) return true;
  if (bothSay(UUID_FLAG.STABLE)) return bothSay(UUID_FLAG.INCONSISTENT);
  // Their common Primary has not resolved the split brain, so quorum decides now.
  if (isSplitBrain(strategy) && sharesPrimary(view) && sideByQuorum(view) !== 'undecided') return false;
  return isSaid(UUID_FLAG.INCONSISTENT) || (usesQuorum && isSplitBrain(strategy));
}

/** The peer compared first, and its request to retry overtook its state. We compare now, or we would offer the same UUID forever. */
export function afterAbortedHandshake(peerDevice: PeerDevice, peerDisk: DiskState, peerRole: Role): void {
  if (peerDisk < DiskState.Negotiating) return;
  const view = makeView(peerDevice, peerDisk, peerRole, false);
  if (view !== undefined) settleUnusedUuid(view, compare(view));
}

/** The source stores the target's present UUID as its bitmap UUID, in case the connection breaks again. */
function withoutFullSync(view: View, compared: Decision): Decision {
  const { peerDevice, peer } = view;
  const strategy = afterUnheardEnd(view, compared.rule);
  if (strategy === undefined) return compared;
  const text = `strategy = ${strategyName(strategy)}: the end of a resync was not heard`;
  logLine(peerDevice, 'info', text);
  if (isSource(strategy)) setBitmapUuidWithHistory(peerDevice.device, peerDevice.peerNodeId, peer.current);
  return { rule: compared.rule, strategy };
}
/** The peer's out-of-sync bits for us cannot wait for a later resync: a flush would count on those blocks, or the peer would clear the bits. */
function needsItsBitsNow(
  { peerDevice, peer, peerBits, peerDisk, peerRole, ownDisk }: View,
  { rule }: Decision,
): boolean {
  if (peerBits === 0 || peerDevice.data.wantsPeersBits || rule === 'just-created-both') return false;
  if (ownDisk < DiskState.Outdated || peerDisk < DiskState.Outdated) return false;
  if (ownDisk === DiskState.UpToDate && mayHaveTakenOlderBlocks(peerDevice)) return true;
  // Two disks that are attached at the same moment are compared outside a handshake, where KEEPS_BITS is not sent.
  const keepsBits = peerDevice.inHandshake ? UUID_FLAG.KEEPS_BITS : UUID_FLAG.FROM_UDRBD;
  return (peer.flags & keepsBits) === 0n && !peerBitsAwaitChoice(peerDevice, peerRole);
}

/**
 * We lack the blocks that the peer has set out of sync, and show that in the next attempt by outdating our disk. Not if we are Primary and
 * resync those blocks ourselves, or if the peer is not UpToDate or discards its data.
 */
function askForPeersBits({ peerDevice, peerBits, peerDisk }: View): void {
  const { device, resource } = peerDevice;
  logLine(peerDevice, 'info', `Peer has marked ${peerBits} blocks for us, connecting again to sync them.`);
  wantPeersBits(peerDevice);
  if (resource.isPrimary || peerDisk !== DiskState.UpToDate || peerDiscards(peerDevice)) return;
  afterDeferred(resource, () => {
    if (device.now.disk !== DiskState.UpToDate) return;
    setState(device, { disk: DiskState.Outdated }, { tag: 'marked-by-peer', verbose: true, hard: true });
  });
}

export function conclude(view: View, strategy: Strategy): HandshakeResult {
  const { peerDevice } = view;
  if (strategy.kind === 'retry-connect') return 'retry';
  if (!isResolved(strategy)) return 'disconnect';
  if (peerDevice.connection.dryRun && !view.attach) {
    const sync =
      strategy.kind === 'no-sync'
        ? 'No resync, would become Connected immediately.'
        : `Would become ${strategy.kind === 'source' ? 'SyncSource' : 'SyncTarget'}, doing a ${
            strategy.how === 'set-bitmap' ? 'full' : 'bit-map based'
          } resync.`;
    logLine(peerDevice, 'info', `dry-run connect: ${sync}`);
    noteRefusal(peerDevice.connection, { kind: 'dry-run' });
    return 'disconnect';
  }
  prepareBitmap(peerDevice, strategy, currentUuids(view));
  return strategyToRepl(view, strategy);
}

/** A blank disk may have taken a UUID that is newer than ours, which would look older if we stored it as its bitmap UUID. */
const currentUuids = (view: View): { self: bigint; peer: bigint } => ({
  self: view.self.current,
  peer: compare(view).rule === 'just-created-peer' ? UUID_JUST_CREATED : view.peer.current,
});

function strategyToRepl(view: View, strategy: Strategy): ReplicationState {
  if (!isResync(strategy)) return ReplicationState.Established;
  const { WFBitMapS, WFBitMapT, Established } = ReplicationState;
  if (strategy.how === 'if-both-failed') {
    const isPeerPrimary = view.peerRole === Role.Primary;
    if (view.peerDevice.resource.isPrimary) return isPeerPrimary ? Established : WFBitMapS;
    if (isPeerPrimary) return WFBitMapT;
  }
  return strategy.kind === 'source' ? WFBitMapS : WFBitMapT;
}
