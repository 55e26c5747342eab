/**
 * How much bulk data may be on the way. TCP alone would fill the socket's buffer and the routers' queues, and DRBD's
 * pings would wait behind seconds of data. So no more is sent than the link delivers in a round trip and a little more.
 * Times are milliseconds.
 */
import { ProtocolError } from '../../options/proxy/proxy-error';
import { LONGEST_PIECE } from './frames';
import { RateLimit } from './rate-limit';

const KIB = 1024;
const [SMALLEST, FIRST, LARGEST] = [8 * KIB, 32 * KIB, 32 * KIB * KIB];
/** The queue that is allowed to build up: this long, or a quarter of the round trip. */
const QUEUE = 50;
/** After so long without data, nothing is known about the link. */
const IDLE = 1000;
/** The link is drained this often to measure its round trip; sooner if that seems to have grown. */
const [MEASURE, MEASURE_SOON] = [10_000, 1000];

interface Piece {
  /** Bytes that had been sent with it, and that had been confirmed when it left. */
  readonly end: number;
  readonly confirmed: number;
  readonly at: number;
  readonly isAlone: boolean;
}

export class SendWindow {
  private size = FIRST;
  private sent = 0;
  private confirmed = 0;
  private readonly pieces: Piece[] = [];
  /** A whole window at once would queue for a round trip. */
  private readonly pace = new RateLimit();
  private measuredAt = 0;
  private confirmedAt = 0;
  /** Without a queue. */
  roundTrip = 0;

  /** Until the next piece may be sent. */
  wait(now: number): number {
    return this.pace.wait(now);
  }
  /** Bytes that the next piece may have. */
  room(now: number): number {
    const inFlight = this.sent - this.confirmed;
    if (inFlight === 0 && now - this.confirmedAt > IDLE) this.size = FIRST;
    const period = this.size === SMALLEST ? MEASURE_SOON : MEASURE;
    const isDraining = now - this.measuredAt > period;
    if (inFlight >= this.size || (isDraining && inFlight > 0)) return 0;
    return Math.min(LONGEST_PIECE, Math.floor(this.size / 8));
  }

  /** Bytes that may be sent within `time`: a window at least. */
  takes(time: number): number {
    return this.size * Math.max(1, time / this.allowed);
  }
  /** The round trip with the longest queue. */
  private get allowed(): number {
    return this.roundTrip + Math.max(QUEUE, this.roundTrip / 4);
  }

  onSent(length: number, now: number): void {
    const isAlone = this.sent === this.confirmed;
    if (isAlone) this.measuredAt = now;
    this.pace.onSent(length, this.roundTrip === 0 ? 0 : (1000 * this.size) / this.roundTrip, now);
    this.sent += length;
    this.pieces.push({ end: this.sent, confirmed: this.confirmed, at: now, isAlone });
  }

  onConfirmed(length: number, now: number): void {
    if (length === 0) return;
    this.confirmed += length;
    this.confirmedAt = now;
    if (this.confirmed > this.sent) throw new ProtocolError('it confirms more than was sent');
    for (
      let piece = this.pieces[0];
      piece !== undefined && piece.end <= this.confirmed;
      piece = this.pieces[0]
    ) {
      this.pieces.shift();
      this.learn(piece, Math.max(now - piece.at, 0.01));
    }
  }

  private learn(piece: Piece, took: number): void {
    this.roundTrip = piece.isAlone ? took : Math.min(this.roundTrip, took);
    const { allowed } = this;
    const fitting = (piece.end - piece.confirmed) * Math.min(2, allowed / took);
    // A piece that was quick says nothing against a larger window: there may have been little to send.
    const size = took > allowed ? Math.min(this.size, fitting) : Math.max(this.size, fitting);
    this.size = Math.min(LARGEST, Math.max(SMALLEST, size));
  }
}
