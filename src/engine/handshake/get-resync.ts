/** A disk that is behind a diskless Primary looks for a peer with the Primary's UUID (engine.md 5.12). */
import { UUID_FLAG } from '../../wire/uuids110';
import { mayReturnToUpToDate } from '../facts/data-trust';
import { isOrBecomesSyncTarget, isSyncTarget } from '../facts/derived';
import { servesData } from '../facts/node-data';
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

/** Ranks a strategy, the higher the better; 0: of no use, as is a peer with our own data while we are `behind`. */
function preference(strategy: Strategy, behind: boolean): number {
  if (strategy.kind === 'no-sync') return behind ? 0 : 5;
  return strategy.kind === 'target' ? PREFERENCE_AS_TARGET[strategy.how] : 0;
}

export function tryToGetResync(device: Device): void {
  let best: { readonly peer: PeerDevice; readonly strategy: Strategy; readonly rank: number } | undefined;
  const behind = !mayReturnToUpToDate(committedDevice(device), 'new');
  for (const peer of device.peerDevices.filter(servesData)) {
    const strategy = strategyWhileConnected(peer);
    if (strategy === undefined) continue;
    const rank = preference(strategy, behind);
    if (rank > (best?.rank ?? 0)) best = { peer, strategy, rank };
  }
  if (best === undefined) return;
  const { peer, strategy } = best;
  if (strategy.kind === 'no-sync') {
    changeState(device.resource, { tag: 'get-resync', verbose: true }, () => raiseDisk(device, 'equal-peer'));
  } else if (
    !isOrBecomesSyncTarget(peer.now.repl) ||
    (isSyncTarget(peer.now.repl) && targetRunOf(peer)?.isSourceUnstable === true)
  ) {
    sendUuids(peer, UUID_FLAG.RESYNC | UUID_FLAG.DISKLESS_PRIMARY);
    resyncAfterUnstable(peer, true);
  }
}
