/** Adjusts the result of a comparison by disk states, options and roles (engine.md 5.9). */
import { StateCode } from '../../contract/codes';
import { DiskState, diskStateName, Role } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import { noteDivergence, noteRefusal, noteVolumeRefusal } from '../model/refusals';
import { runHelper } from '../send/run-helper';
import { yieldToNewerData } from '../state/force-secondary';
import { setState } from '../state/transaction';
import { setBitmapUuidWithHistory } from '../uuid/stored-uuids';
import { avoidFullSync, coversDivergence } from './avoid-full-sync';
import {
  attachesBesideLoser,
  hasStableLoser,
  isDecidedLater,
  sideByQuorum,
  waitsForQuorum,
} from './by-quorum';
import { bitmapUuidFor, type ComparedNode, has } from './compare-uuids';
import { type View } from './handshake-view';
import { overrideByDisks } from './override-by-disks';
import { resolveSplitBrain } from './split-brain';
import {
  type Decision,
  isSource,
  isSplitBrain,
  isTarget,
  NO_SYNC,
  type RequiredProtocol,
  reversed,
  type Rule,
  source,
  sourceIf,
  type Strategy,
  strategyName,
  target,
} from './strategy';

export function applyPolicies(view: View, decision: Decision): Strategy {
  const { peerDevice } = view;
  if (decision.strategy.kind === 'unrelated-data') return refuseUnrelatedData(peerDevice);
  const unsolvable = missedEndWithoutBits(view, decision);
  if (unsolvable !== undefined) return unsolvable;
  let strategy = avoidFullSync(view, decision.rule, asDisksDemand(view, decision));
  if (view.attach && isSplitBrain(strategy)) strategy = discardAttachedDisk(view, strategy);
  if (view.attach && strategy.kind === 'split-brain-auto-recover')
    strategy = replaceInconsistent(view, strategy);
  if (strategy.kind === 'split-brain-auto-recover' || (isSplitBrain(strategy) && attachesBesideLoser(view)))
    strategy = whileUnstable(view, strategy);
  if (isSplitBrain(strategy)) strategy = solveSplitBrain(view, strategy);
  if (!view.attach) strategy = discardMyData(view, strategy);
  strategy = refuseTargetAsPrimary(view, strategy, decision.rule);
  return skipWithoutGoodSource(view, decision, strategy);
}

/** `attach --discard-my-data`. The other node's flag may be left from its `connect`, so only that of the attaching node counts. */
function discardAttachedDisk(view: View, found: Strategy): Strategy {
  const { peerDevice, self, peer, ownDisk, peerDisk } = view;
  const isOurs = peerDevice.device.now.disk === DiskState.Negotiating;
  const [attaching, sourceDisk] = isOurs ? [self, peerDisk] : [peer, ownDisk];
  if (!has(attaching, UUID_FLAG.DISCARD_MY_DATA) || sourceDisk !== DiskState.UpToDate) return found;
  const ambiguous = found.kind === 'split-brain-disconnect';
  const how = `${ambiguous ? 'Full sync' : 'Sync'} from ${isOurs ? 'peer' : 'this'} node`;
  logLine(peerDevice, 'warning', `Split-Brain detected during attach, manually solved. ${how}`);
  return sourceIf(!isOurs, ambiguous ? 'set-bitmap' : 'use-bitmap');
}

/**
 * A disk is attached beside a Primary with another UUID. Because of that Primary it never becomes stable, and without a resync it would
 * count as UpToDate. If it is Inconsistent it has nothing to lose, so it becomes the sync target.
 */
function replaceInconsistent({ self, peer }: View, found: Strategy): Strategy {
  const isGood = ({ flags }: ComparedNode): boolean =>
    (flags & (UUID_FLAG.STABLE | UUID_FLAG.INCONSISTENT)) === UUID_FLAG.STABLE;
  if (has(self, UUID_FLAG.INCONSISTENT) && isGood(peer)) return target('use-bitmap');
  if (has(peer, UUID_FLAG.INCONSISTENT) && isGood(self)) return source('use-bitmap');
  return found;
}

/** A split brain beside a Primary is ignored. Not under quorum: once connected, each side would be a vote for the other's data. */
function whileUnstable(view: View, found: Strategy): Strategy {
  const { peerDevice, self, peer, attach } = view;
  if ((self.flags & peer.flags & UUID_FLAG.STABLE) !== 0n) return found;
  if (waitsForQuorum(view)) return hasStableLoser(view) ? found : awaitQuorum(peerDevice);
  const text = attach
    ? 'Ignoring split-brain during attach: at least one side unstable'
    : 'Ignore Split-Brain, for now, at least one side unstable';
  logLine(peerDevice, 'warning', text);
  return NO_SYNC;
}

/** `connect --tentative` has its answer, and does not wait. */
function awaitQuorum(peerDevice: PeerDevice): Strategy {
  const { dryRun } = peerDevice.connection;
  const next = dryRun ? 'dry-run connect ends' : 'connecting again until quorum decides';
  logLine(peerDevice, 'warning', `The data have diverged, ${next}.`);
  noteDivergence(peerDevice, 'split-brain');
  return { kind: dryRun ? 'disconnect' : 'retry-connect' };
}

function asDisksDemand(view: View, decision: Decision): Strategy {
  const { peerDevice, ownDiskAsSeen: ownDisk, peerDisk } = view;
  const strategy = overrideByDisks(view, decision, ownDisk);
  if (strategy === undefined) return decision.strategy;
  const disks = `${diskStateName(ownDisk)}/${diskStateName(peerDisk)}`;
  logLine(peerDevice, 'info', `strategy = ${strategyName(strategy)} due to disk states. (${disks})`);
  return strategy;
}

/** Before protocol 124, a missed end of a resync with no bits left could not be repaired (5.9 step 1). */
function missedEndWithoutBits(view: View, { rule }: Decision): Strategy | undefined {
  const { peerDevice, selfBits, peerBits } = view;
  const { connection, resource } = peerDevice;
  if (connection.capabilities.repairsMissedEnd || selfBits > 0 || peerBits > 0) return undefined;
  if (rule === 'sync-source-missed-finish') return { kind: 'retry-connect' };
  if (rule !== 'sync-target-peer-missed-finish' || resource.now.role !== Role.Primary) return undefined;
  return requireProtocol(peerDevice, 124);
}

export function requireProtocol(peerDevice: PeerDevice, protocol: RequiredProtocol): Strategy {
  const text = `To resolve this both sides have to support at least protocol ${protocol}`;
  logLine(peerDevice, 'alert', text);
  noteRefusal(peerDevice.connection, { kind: 'protocol-version', text });
  return { kind: 'requires-proto', protocol };
}

export function refuseUnrelatedData(peerDevice: PeerDevice): Strategy {
  logLine(peerDevice, 'alert', 'Unrelated data, aborting!', { kind: 'unrelated-data' });
  noteDivergence(peerDevice, 'unrelated-data');
  return { kind: 'unrelated-data' };
}

const duringAttach = ({ attach }: View): string => (attach ? ' during attach' : '');

export function solveSplitBrain(view: View, found: Strategy): Strategy {
  const { peerDevice } = view;
  const { connection } = peerDevice;
  const isRetry = isDecidedLater(view) && connection.refusal?.kind === 'split-brain';
  if (!isRetry) runHelper('initial-split-brain', peerDevice);
  const ambiguous = found.kind === 'split-brain-disconnect';
  let strategy: Strategy = found;
  const quorumDecides = waitsForQuorum(view) && sideByQuorum(view) !== 'undecided';
  if (!ambiguous || connection.options.alwaysAsbp || quorumDecides)
    strategy = automatically(view, found, ambiguous);
  const self = connection.discardMyData;
  const peer = has(view.peer, UUID_FLAG.DISCARD_MY_DATA);
  if (isSplitBrain(strategy) && self !== peer && !view.attach) {
    strategy = sourceIf(peer, ambiguous ? 'set-bitmap' : 'use-bitmap');
    const sync = ambiguous ? 'Full sync' : 'Sync';
    const from = self ? 'peer' : 'this';
    logLine(peerDevice, 'warning', `Split-Brain detected, manually solved. ${sync} from ${from} node`);
  }
  if (!isSplitBrain(strategy)) return strategy;
  if (isDecidedLater(view)) return awaitQuorum(peerDevice);
  const text = `Split-Brain detected${duringAttach(view)} but unresolved, dropping connection!`;
  logLine(peerDevice, 'alert', text, { kind: 'split-brain' });
  noteDivergence(peerDevice, 'split-brain');
  runHelper('split-brain', peerDevice);
  return strategy;
}

function automatically(view: View, found: Strategy, ambiguous: boolean): Strategy {
  const { peerDevice } = view;
  const { connection, resource } = peerDevice;
  const selfPrimary = resource.now.role === Role.Primary;
  const peerPrimary = view.peerRole === Role.Primary;
  const primaries = Number(selfPrimary) + Number(peerPrimary);
  let side = sideByQuorum(view);
  if (side === 'undecided') {
    const decision = resolveSplitBrain({
      options: connection.options,
      selfPrimary,
      peerPrimary,
      selfWasPrimary: (bitmapUuidFor(view.self, view.peer) & 1n) === 1n,
      peerWasPrimary: (bitmapUuidFor(view.peer, view.self) & 1n) === 1n,
      selfChanges: view.selfBits,
      peerChanges: view.peerBits,
      resolveConflicts: connection.resolveConflicts,
    });
    side = decision.side;
    if (decision.demoteFirst && !giveUpPrimary(peerDevice, primaries)) side = 'undecided';
  }
  if (side === 'undecided') return found;
  const from = side === 'target' ? 'peer' : 'this';
  const text = view.attach
    ? `Split-Brain detected during attach, ${primaries} primary(ies), automatically resolved. Sync from ${from} node`
    : `Split-Brain detected, ${primaries} primaries, automatically solved. Sync from ${from} node`;
  logLine(peerDevice, 'warning', text);
  if (!ambiguous || coversDivergence(view)) return { kind: side, how: 'use-bitmap' };
  const ambiguousText = view.attach
    ? 'Doing a full sync since UUIDs were ambiguous.'
    : 'Doing a full sync, since UUIDs where ambiguous.';
  logLine(peerDevice, 'warning', ambiguousText);
  return { kind: side, how: 'set-bitmap' };
}
function giveUpPrimary(peerDevice: PeerDevice, primaries: number): boolean {
  const { resource } = peerDevice;
  const tag = primaries === 1 ? 'after-sb-1pri' : 'after-sb-2pri';
  const code = setState(resource, { role: Role.Secondary }, { tag, verbose: true });
  if (code >= StateCode.Success) {
    logLine(peerDevice, 'warning', 'Successfully gave up primary role.');
    return true;
  }
  runHelper('pri-lost-after-sb', peerDevice);
  return false;
}

/** A resync is due in the one direction, discard-my-data asks for the other (5.9 step 8). */
function discardMyData(view: View, strategy: Strategy): Strategy {
  const { peerDevice } = view;
  const self = peerDevice.connection.discardMyData;
  const peer = has(view.peer, UUID_FLAG.DISCARD_MY_DATA);
  const isAgainst = self ? isSource(strategy) : isTarget(strategy);
  if (self === peer || !isAgainst) return strategy;
  const other = reversed(strategy);
  const newSourceDisk = isSource(strategy) ? view.peerDisk : view.ownDisk;
  if (other === undefined || newSourceDisk <= DiskState.Inconsistent) {
    const text = self
      ? 'Ignoring --discard-my-data'
      : 'Can not reverse resync direction (requested via --discard-my-data)';
    logLine(peerDevice, 'warning', text);
    return strategy;
  }
  const text = 'Resync direction reversed by --discard-my-data. Reverting to older data!';
  logLine(peerDevice, 'warning', text);
  return other;
}

export function refuseTargetAsPrimary(view: View, strategy: Strategy, rule?: Rule): Strategy {
  const { peerDevice } = view;
  const { resource, connection, device } = peerDevice;
  if (strategy.kind !== 'target' || strategy.how === 'if-both-failed') return strategy;
  // Whatever its meta-data say, the application reads nothing from a disk that is being attached.
  if (resource.now.role !== Role.Primary || device.now.disk < DiskState.Consistent) return strategy;
  const copiesNothing = view.selfBits === 0 && view.peerBits === 0 && strategy.how === 'use-bitmap';
  if (copiesNothing && (view.attach || view.peerDisk === DiskState.UpToDate)) return strategy;
  const { rrConflict } = connection.options;
  if (rrConflict === 'violently') {
    logLine(peerDevice, 'warning', 'Becoming SyncTarget, violating the stable-dataassumption');
    return strategy;
  }
  if (rrConflict === 'auto-discard' && strategy.how === 'use-bitmap' && rule === 'crashed-primary') {
    logLine(peerDevice, 'warning', 'reversing resync by auto-discard');
    return source('use-bitmap');
  }
  if (rrConflict === 'call-pri-lost') runHelper('pri-lost', peerDevice);
  if (rrConflict !== 'auto-discard')
    logLine(peerDevice, 'error', `I shall become SyncTarget${duringAttach(view)}, but I am primary!`);
  noteVolumeRefusal(peerDevice, 'primary-is-older');
  if (rrConflict !== 'retry-connect') return { kind: 'disconnect' };
  yieldToNewerData(peerDevice);
  return { kind: 'retry-connect' };
}

/** A missed end of a resync is repaired only from a good source (5.9 step 10). */
function skipWithoutGoodSource(view: View, decision: Decision, strategy: Strategy): Strategy {
  const { peerDevice } = view;
  const missed =
    decision.rule === 'sync-source-missed-finish' || decision.rule === 'sync-target-peer-missed-finish';
  if (!missed) return strategy;
  if (isSource(strategy) && view.ownDiskAsSeen !== DiskState.UpToDate) {
    const text = `Resync (rule=${decision.rule}) skipped: sync-source (${diskStateName(view.ownDiskAsSeen)})`;
    logLine(peerDevice, 'info', text);
    return otherwiseByDisks(view);
  }
  if (isTarget(strategy) && view.peerDisk !== DiskState.UpToDate) {
    const text = `Resync (rule=${decision.rule}) skipped: peer sync-source (${diskStateName(view.peerDisk)})`;
    logLine(peerDevice, 'info', text);
    setBitmapUuidWithHistory(peerDevice.device, peerDevice.peerNodeId, 0n);
    return otherwiseByDisks(view);
  }
  return strategy;
}

/** The former source may have become Inconsistent as another node's target since: then it is the target here, too. */
const otherwiseByDisks = (view: View): Strategy =>
  asDisksDemand(view, { rule: 'both-off', strategy: NO_SYNC });
