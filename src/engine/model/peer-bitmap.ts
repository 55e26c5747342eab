/** The peer's bitmap in the exchange before a resync: awaited, arriving in pieces, received. */
import { type BitmapReceiver } from '../../wire/bitmap-transfer';

export class PeerBitmap {
  private receiver: BitmapReceiver | undefined;
  /** While true, a second bitmap is ignored. */
  isReceived = false;

  get isAwaited(): boolean {
    return this.receiver === undefined && !this.isReceived;
  }
  receiverOr(create: () => BitmapReceiver): BitmapReceiver {
    return (this.receiver ??= create());
  }
  /** The last piece has come, or the rest is of no use. */
  endTransfer(): void {
    this.receiver = undefined;
  }
  accept(): void {
    this.isReceived = true;
  }
  /** The resync has begun, or the exchange was aborted. */
  awaitNext(): void {
    this.isReceived = false;
  }
}
