/** max_parallel_resyncs: how many devices of a host sync or verify at a time (engine.md 12.7). */
import { DiskState, ReplicationState } from '../../../contract/states';
import { isSync, isSyncTarget, isVerify } from '../../facts/derived';
import { type Device, type HostState, type PeerDevice, type PeerDeviceState } from '../../model/objects';
import { changeState } from '../../state/transaction';

/** Polling interval in milliseconds: a target that pauses because of its own limit causes no state change here. */
const LOOK = 1000;

/** Which resync runs first. A verify cannot be paused. */
const Claim = { Verifies: 0, Receives: 1, Sends: 2, Waits: 3, None: 4 } as const;

/** The resync is paused by the operator, the peer or resync-after. */
export const isToldToPause = (now: PeerDeviceState): boolean =>
  now.resyncSuspUser || now.resyncSuspPeer || now.resyncSuspDependency;

function claimOfPeer({ now, device, session: { lastReplState } }: PeerDevice): number {
  if (isVerify(now.repl)) return Claim.Verifies;
  if (!isSync(now.repl) || isToldToPause(now)) return Claim.None;
  if (now.repl === ReplicationState.SyncTarget) return Claim.Receives;
  if (isSyncTarget(now.repl)) return now.pdsk >= DiskState.Outdated ? Claim.Waits : Claim.None;
  // Otherwise two hosts that resync each other could each reserve a turn for the resync that the other one has paused.
  if (lastReplState === ReplicationState.PausedSyncT || device.now.disk <= DiskState.Inconsistent)
    return Claim.None;
  return now.repl === ReplicationState.SyncSource ? Claim.Sends : Claim.Waits;
}
const claimOf = ({ peerDevices }: Device): number => Math.min(Claim.None, ...peerDevices.map(claimOfPeer));
const hasTurn = (device: Device): boolean => claimOf(device) < Claim.Waits;

/** Whether a resync of this device that begins now has to wait. */
export function exceedsResyncLimit(device: Device): boolean {
  const { host } = device.resource;
  if (host.resyncLimit.most === 0 || hasTurn(device)) return false;
  return [...host.minors.values()].filter(hasTurn).length >= turnsOf(host);
}

const turnsOf = (host: HostState): number => host.resyncsElsewhere?.turns ?? host.resyncLimit.most;

/** The devices that want a turn, each with its rank: the lowest get one. */
export function turnRanks({ minors }: HostState): ReadonlyMap<Device, number> {
  const claiming = [...minors.values()].filter((device) => claimOf(device) < Claim.None);
  // A resource is usable only when all its volumes are in sync, so one that has begun is finished first.
  const begun = new Set(claiming.filter(hasTurn).map(({ resource }) => resource));
  return new Map(claiming.map((one) => [one, claimOf(one) * 2 + (begun.has(one.resource) ? 0 : 1)]));
}

/** 0: no limit. */
export function limitResyncs(host: HostState, most: number): void {
  host.resyncLimit.most = most;
  dealTurnsAfter(host, 0);
}
/** A resync has begun, paused or ended, or a verify is over. */
export function reconsiderResyncLimit(host: HostState): void {
  if (host.resyncLimit.most > 0) dealTurnsAfter(host, 0);
}

function dealTurnsAfter(host: HostState, delay: number): void {
  host.resyncLimit.timer?.cancel();
  host.resyncLimit.timer = host.ports.scheduler.after(delay, { onTimer: () => dealTurns(host) });
}

function dealTurns(host: HostState): void {
  const { most } = host.resyncLimit;
  const devices = [...host.minors.values()];
  const syncs = devices.some(({ peerDevices }) => peerDevices.some(({ now }) => isSync(now.repl)));
  host.resyncLimit.timer = undefined;
  if (most > 0 && syncs) dealTurnsAfter(host, LOOK);
  const ranked = [...turnRanks(host)].sort(([, one], [, two]) => one - two);
  const chosen = new Set(ranked.slice(0, turnsOf(host)).map(([device]) => device));
  const isFull = most > 0 && chosen.size === turnsOf(host);
  host.settings.onResyncsChanged?.();
  for (const device of devices) holdBack(device, isFull && !chosen.has(device));
}

function holdBack({ resource, peerDevices }: Device, waits: boolean): void {
  const wanted = ({ now }: PeerDevice): boolean => waits && isSync(now.repl);
  if (peerDevices.every((peer) => peer.now.resyncSuspMaxParallel === wanted(peer))) return;
  changeState(resource, { hard: true, tag: 'resync-max-parallel' }, () => {
    for (const peer of peerDevices) peer.next.resyncSuspMaxParallel = wanted(peer);
  });
}
