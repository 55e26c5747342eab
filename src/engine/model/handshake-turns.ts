/**
 * Limits how many connections to one peer host are in their handshake at once. With hundreds at once, as after a host's start, each is so
 * slow that both sides time out and start over. A handshake that the peer has begun never waits.
 */
import { type Scheduler, type TimerHandle } from '../ports';

/** Further handshakes wait while this many are running. */
const TOGETHER = 4;
/**
 * Milliseconds after which one more handshake begins regardless, since a peer may be slow or not respond. On a busy processor timers are
 * late, and the next pause grows by BACK_OFF times that delay.
 */
const [PAUSE, BACK_OFF, LONGEST_PAUSE] = [10, 8, 500];

export class HandshakeTurn {
  constructor(
    private readonly peer: PeerTurns,
    private readonly onBegin: () => void,
  ) {}

  /** Begins the handshake now, or queues it. */
  request(): void {
    this.peer.waiting.add(this);
    if (this.peer.running.size < TOGETHER) this.begin();
    else this.peer.arm();
  }
  /** Moves the handshake to the front of the queue, because I/O waits for it. */
  hurry(): void {
    if (this.isWaiting) this.peer.hurried.add(this);
  }
  get isWaiting(): boolean {
    return this.peer.waiting.has(this);
  }
  /** Begins the handshake at once, regardless of the limit. */
  begin(): void {
    if (!this.peer.waiting.delete(this)) return;
    this.peer.hurried.delete(this);
    this.peer.running.add(this);
    this.onBegin();
  }
  /** The connection is made or given up. A handshake that is still queued gets its `onBegin`, which then has nothing to do. */
  end(): void {
    this.begin();
    if (this.peer.running.delete(this)) this.peer.onTurnEnded();
  }
}

class PeerTurns {
  readonly waiting = new Set<HandshakeTurn>();
  /** The waiting turns that go first. */
  readonly hurried = new Set<HandshakeTurn>();
  readonly running = new Set<HandshakeTurn>();
  private timer: TimerHandle | undefined;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly onIdle: () => void,
  ) {}

  onTurnEnded(): void {
    if (this.waiting.size > 0) this.scheduler.soon({ run: () => this.fill() });
    else if (this.running.size === 0) {
      this.timer?.cancel();
      this.onIdle();
    }
  }

  private fill(): void {
    if (this.running.size < TOGETHER) this.beginNext();
  }
  private beginNext(): void {
    const [next] = this.hurried.size > 0 ? this.hurried : this.waiting;
    next?.begin();
  }
  arm(pause = PAUSE): void {
    const due = this.scheduler.now() + pause;
    this.timer ??= this.scheduler.after(pause, {
      onTimer: () => {
        this.timer = undefined;
        this.beginNext();
        const late = this.scheduler.now() - due;
        if (this.waiting.size > 0) this.arm(Math.min(LONGEST_PAUSE, PAUSE + BACK_OFF * late));
      },
    });
  }
}

export class HandshakeTurns {
  private readonly peers = new Map<string, PeerTurns>();

  constructor(private readonly scheduler: Scheduler) {}

  turnOf(peerHost: string, onBegin: () => void): HandshakeTurn {
    const peer = this.peers.get(peerHost) ?? new PeerTurns(this.scheduler, () => this.peers.delete(peerHost));
    this.peers.set(peerHost, peer);
    return new HandshakeTurn(peer, onBegin);
  }
}
