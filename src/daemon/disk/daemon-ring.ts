/**
 * The daemon's one io_uring, for disks and ublk devices. What the inputs of a round ask for is submitted together, after the packets
 * that writes wait for.
 */
import { IoRing, type RingRequest } from '../../system/io-ring';
import { type InputQueue, type RoundEnd } from '../network/input-queue';

const rings = new WeakMap<InputQueue, DaemonRing>();

export class DaemonRing implements RoundEnd {
  private readonly ring = IoRing.open(() => this.queue.data(this.reaping));
  private readonly reaping = { run: () => this.ring.reap(), what: 'completions of io_uring' };
  private isDue = false;

  /** Throws where io_uring cannot be used. */
  static of(queue: InputQueue): DaemonRing {
    const ring = rings.get(queue) ?? new DaemonRing(queue);
    rings.set(queue, ring);
    return ring;
  }
  private constructor(private readonly queue: InputQueue) {}

  add(request: RingRequest): void {
    this.ring.add(request);
    if (!this.isDue) this.queue.afterWriters(this);
    this.isDue = true;
  }
  submitNow(): void {
    this.ring.submit();
  }
  endRound(): void {
    this.isDue = false;
    this.ring.submit();
  }
}
