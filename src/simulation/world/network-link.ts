import { type RandomStream } from './random-stream';

/** What travels from one address to another: one direction of a cable. */
export class NetworkLink {
  /** Nothing arrives; the sender is not told. What was sent arrives when this ends, as TCP sends it again. */
  blackholed = false;
  /** Milliseconds. */
  latency: number;
  jitter: number;
  /** Probability that a packet is lost once and arrives a retransmission timeout later. */
  loss = 0;
  /** Bytes per millisecond. */
  bandwidth = 200000;
  /** Bytes per millisecond that one stream can send: unlike with `bandwidth`, a packet waits for those before it. */
  rate = Infinity;
  /** Milliseconds more on one of DRBD's two streams: the other one overtakes it. */
  readonly lag = { data: 0, control: 0 };

  constructor(
    readonly from: string,
    readonly to: string,
    private readonly random: RandomStream,
  ) {
    this.latency = 0.02 + random.fraction() * 0.2;
    this.jitter = random.fraction() * 0.3;
  }
  /** Bytes that a link with a rate has on the way when it is busy. */
  get holds(): number {
    return this.rate === Infinity ? 0 : this.rate * this.latency;
  }
  /** Milliseconds that one packet takes. */
  delay(bytes: number): number {
    const retransmission = this.loss > 0 && this.random.chance(this.loss) ? 200 : 0;
    return this.latency + this.random.fraction() * this.jitter + bytes / this.bandwidth + retransmission;
  }
}
