/** A disk that is behind a diskless Primary looks for a peer with the Primary's UUID (engine.md 5.12). */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { mayReturnToUpToDate } from '../facts/data-trust';
import { isOrBecomesSyncTarget, isSyncTarget } from '../facts/derived';
import { type Device, type PeerDevice } from '../model/objects';
import { targetRunOf } from '../model/resync-run';
import { committedDevice } from '../model/state-change';
import { sendUuids } from '../send/announce';
import { raiseDisk } from '../state/raise-disk';
import { changeState } from '../state/transaction';
import { resyncAfterUnstable } from './resync-after-unstable';
import { type Strategy } from './strategy';
import { strategyWhileConnected } from './sync-handshake';

const PREFERENCE_AS_TARGET = { 'if-both-failed': 4, 'use-bitmap': 3, 'set-bitmap': 2, 'clear-bitmap': 1 };

/** Ranks a strategy, the higher the better; 0: of no use. */
function preference(strategy: Strategy): number {
  if (strategy.kind === 'no-sync') return 5;
  return strategy.kind === 'target' ? PREFERENCE_AS_TARGET[strategy.how] : 0;
}

export function tryToGetResync(device: Device): void {
  const { resource } = device;
  let best: { readonly peer: PeerDevice; readonly strategy: Strategy; readonly rank: number } | undefined;
  const behind = !mayReturnToUpToDate(committedDevice(device), 'new');
  for (const peer of device.peerDevices) {
    if (peer.now.pdsk !== DiskState.UpToDate || peer.now.repl < ReplicationState.Established) continue;
    const strategy = strategyWhileConnected(peer);
    if (strategy === undefined) continue;
    // A peer whose data are as old as ours is of no use.
    if (strategy.kind === 'no-sync' && behind) continue;
    const rank = preference(strategy);
    if (rank > (best?.rank ?? 0)) best = { peer, strategy, rank };
  }
  if (best === undefined) return;
  const { peer, strategy } = best;
  if (strategy.kind === 'no-sync') {
    changeState(resource, { tag: 'get-resync', verbose: true }, () => {
      raiseDisk(device, 'equal-peer');
    });
  } else if (
    !isOrBecomesSyncTarget(peer.now.repl) ||
    (isSyncTarget(peer.now.repl) && targetRunOf(peer)?.isSourceUnstable === true)
  ) {
    sendUuids(peer, UUID_FLAG.RESYNC | UUID_FLAG.DISKLESS_PRIMARY);
    resyncAfterUnstable(peer, true);
  }
}
