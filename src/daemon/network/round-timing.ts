/** When the bytes that a stream has collected leave. */
import { type SocketOptions } from '../../engine/ports';
import { type InputQueue, type RoundEnd } from './input-queue';

/** Smaller writes are joined. */
export const LARGE = 16 * 1024;
/**
 * So much leaves at once, although more may follow in this round: the peer begins with the first eight writes of 4 KiB
 * while the next ones are taken.
 */
export const EAGER = 32 * 1024;
/** Less than this waits for the end of the turn: acknowledgements leave together, after the disk operations. */
const URGENT = 256;

export class RoundTiming {
  /** `endRound` of the writer is going to be called. */
  isAsked = false;
  isProtocolA = false;
  private isUrgent = false;
  private corks = true;
  private readonly uncorked = { run: () => this.writer.endRound() };

  constructor(
    readonly queue: InputQueue,
    private readonly writer: RoundEnd,
  ) {}

  tune(options: SocketOptions): void {
    this.corks = options.tcpCork;
    this.isProtocolA = options.protocol === 'A';
  }
  /** The writer now holds so many bytes. */
  ask(held: number): void {
    if (held >= URGENT || !this.corks) {
      if (this.isUrgent) return;
      this.isUrgent = this.isAsked = true;
      if (!this.corks) this.queue.soon(this.uncorked);
      else if (this.isProtocolA) this.queue.afterDisks(this.writer);
      else this.queue.afterInputs(this.writer);
    } else if (!this.isAsked) {
      this.isAsked = true;
      this.queue.afterTurn(this.writer);
    }
  }
  /** For `endRound`. False if the bytes were first not urgent and then were, and so have left already. */
  isDue(): boolean {
    const { isAsked } = this;
    this.isAsked = this.isUrgent = false;
    return isAsked;
  }
}
