/**
 * Few connections to one peer agree at a time. When hundreds do so at once, as after the start of a host, each of them is so
 * slow that both sides take the other one for dead and begin anew. One that the peer has begun with never waits.
 */
import { type Scheduler, type TimerHandle } from '../ports';

/** Others wait while so many are under way. */
const TOGETHER = 4;
/**
 * Milliseconds until one more begins whatever is under way: a peer may be far away, or not answer. Where the processor is
 * busy timers are late, and the next pause is longer by so many times that.
 */
const [PAUSE, BACK_OFF, LONGEST_PAUSE] = [10, 8, 500];

export class HandshakeTurn {
  constructor(
    private readonly peer: PeerTurns,
    readonly onBegin: () => void,
  ) {}

  /** Begins now or later. */
  request(): void {
    this.peer.add(this);
  }
  /** I/O waits for it. */
  hurry(): void {
    this.peer.hurry(this);
  }
  get isWaiting(): boolean {
    return this.peer.waiting.has(this);
  }
  /** Out of turn. */
  begin(): void {
    this.peer.begin(this);
  }
  /** It is connected or given up. One that still waits is told to begin, and finds that it is not wanted any more. */
  end(): void {
    this.peer.end(this);
  }
}

class PeerTurns {
  readonly waiting = new Set<HandshakeTurn>();
  /** Of those that wait. */
  private readonly hurried = new Set<HandshakeTurn>();
  private readonly running = new Set<HandshakeTurn>();
  private timer: TimerHandle | undefined;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly onIdle: () => void,
  ) {}

  add(turn: HandshakeTurn): void {
    this.waiting.add(turn);
    if (this.running.size < TOGETHER) this.begin(turn);
    else this.arm();
  }
  hurry(turn: HandshakeTurn): void {
    if (this.waiting.has(turn)) this.hurried.add(turn);
  }
  begin(turn: HandshakeTurn): void {
    if (!this.waiting.delete(turn)) return;
    this.hurried.delete(turn);
    this.running.add(turn);
    turn.onBegin();
  }
  end(turn: HandshakeTurn): void {
    this.begin(turn);
    if (!this.running.delete(turn)) return;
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
    if (next !== undefined) this.begin(next);
  }
  private arm(pause = PAUSE): void {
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
    let peer = this.peers.get(peerHost);
    if (peer === undefined) {
      peer = new PeerTurns(this.scheduler, () => this.peers.delete(peerHost));
      this.peers.set(peerHost, peer);
    }
    return new HandshakeTurn(peer, onBegin);
  }
}
