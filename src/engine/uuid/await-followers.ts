/**
 * Peers that take a Primary's new current UUID report when they have stored it (engine.md 4.6). Until then no write
 * completes under it: a peer that lost power earlier would have the write, but the same UUID as a node that lacks it.
 * The exception is a peer that lags under protocol A, which may lose the last writes anyway.
 */
import { ConnectionState } from '../../contract/states';
import { currentUuidOf } from '../facts/data-trust';
import { hasYetToConfirm, isFollower } from '../facts/followers';
import { follows } from '../facts/node-data';
import { sameUuid } from '../model/lineage';
import { logLine } from '../model/object-log';
import { type Connection, type Device, type PeerDevice } from '../model/objects';
import { wakeStateWaiters, whenStateChanges } from '../model/waiters';
import { type TimerHandle, type TimerWaiter } from '../ports';
import { requestPing } from '../send/keep-alive';
import { noteUnconfirmed } from './note-node-data';

/** A peer that has not confirmed the UUID after this long is pinged: it may be dead. */
const PING_AFTER_MILLISECONDS = 2000;

/** The same limit as for an unacknowledged write (engine.md 6.3). A timeout disconnects the peer; it never lets a write complete. */
const isOverdue = ({ options: { koCount, timeout } }: Connection, milliseconds: number): boolean =>
  koCount > 0 && milliseconds >= koCount * timeout * 100;

/** The peer was to take the new UUID, but left while we stored it: no bitmap UUID records which UUID it has. */
const hasLeftMeanwhile = (peer: PeerDevice): boolean =>
  !follows(peer) && peer.bitmapSlot >= 0 && peer.slot?.bitmapUuid === 0n;

/**
 * Calls `done` when writes may continue, possibly at once; `former` is the previous current UUID. For a diskless Primary see
 * data/writes/confirm-uuid.ts.
 */
export function whenFollowed(device: Device, former: bigint, done: () => void): void {
  const current = device.backing?.superblock.currentUuid;
  if (current === undefined || sameUuid(current, former)) return done();
  new Followers(device, former, current, done).watch();
}

class Followers implements TimerWaiter {
  private awaited: readonly PeerDevice[];
  /**
   * Peers under protocol A that answer pings, so the UUID is only queued behind earlier writes, in a proxy's buffer for minutes. No write
   * waits for them, but they are still watched: their bitmap UUID has to be right if they are lost before they confirm.
   */
  private readonly lagging = new Set<PeerDevice>();
  private timer: TimerHandle | undefined;
  private waited = 0;

  constructor(
    private readonly device: Device,
    private readonly former: bigint,
    private readonly current: bigint,
    private done: (() => void) | undefined,
  ) {
    this.awaited = device.peerDevices.filter(
      (peer) => hasYetToConfirm(peer, current) || hasLeftMeanwhile(peer),
    );
  }

  watch(): void {
    if (this.review()) return;
    this.pingLater();
    whenStateChanges(this.device.resource, () => this.review());
  }

  /** True when no peer is awaited any more. */
  private review(): boolean {
    this.awaited = this.stillAwaited();
    const { awaited, done } = this;
    if (awaited.length === 0) this.timer?.cancel();
    if (awaited.every((peer) => this.lagging.has(peer))) {
      this.done = undefined;
      done?.();
    }
    return awaited.length === 0;
  }

  private stillAwaited(): readonly PeerDevice[] {
    const { device, former, current } = this;
    // Another UUID has been created, or our disk is gone: this UUID needs no confirmation any more.
    if (!sameUuid(currentUuidOf(device), current)) return [];
    // A peer whose disk has failed may report the UUID that it could not store.
    for (const peer of this.awaited) if (!isFollower(peer)) noteUnconfirmed(peer, former);
    return this.awaited.filter((peer) => hasYetToConfirm(peer, current));
  }

  private pingLater(): void {
    this.timer = this.device.resource.scheduler.after(PING_AFTER_MILLISECONDS, this);
  }
  onTimer(): void {
    this.pingLater();
    this.waited += PING_AFTER_MILLISECONDS;
    for (const peer of this.awaited) {
      const { connection } = peer;
      if (isOverdue(connection, this.waited)) giveUp(connection);
      else requestPing(connection, () => this.noteAnswer(peer));
    }
  }
  private noteAnswer(peer: PeerDevice): void {
    if (peer.connection.options.protocol !== 'A') return;
    this.lagging.add(peer);
    wakeStateWaiters(peer.resource);
  }
}

function giveUp(connection: Connection): void {
  logLine(connection, 'error', 'The peer has not confirmed the new current UUID, connecting again.', {
    kind: 'uuid-timeout',
  });
  connection.resource.host.actions.failConnection(connection, ConnectionState.Timeout);
}
