/** One worker's side of resync-turns.ts: it reports its claims when they change, and follows what it is told. */
import { type ResyncClaim, type ResyncsElsewhere } from '../../contract/between-workers';
import { followResyncsElsewhere, resyncClaims } from '../../engine/data/resync/resync-after';
import { type Host } from '../../engine/host';
import { type InputQueue } from '../network/input-queue';

/** Milliseconds for which changes are collected: when a peer connects, hundreds of resyncs begin. */
const COLLECT = 5;

export class OwnResyncs {
  private reported = '[]';
  private timer: NodeJS.Timeout | undefined;
  report: (claims: readonly ResyncClaim[]) => void = () => undefined;

  constructor(
    private readonly host: () => Host,
    private readonly queue: InputQueue,
  ) {}

  get claims(): readonly ResyncClaim[] {
    return resyncClaims(this.host());
  }
  follow(elsewhere: ResyncsElsewhere | undefined): void {
    this.queue.input(() => followResyncsElsewhere(this.host(), elsewhere), 'the resyncs of other workers');
  }
  readonly onChanged = (): void => {
    if (this.host().resyncsElsewhere === undefined) return;
    this.timer ??= setTimeout(() => {
      this.timer = undefined;
      const { claims } = this;
      if (JSON.stringify(claims) !== this.reported) this.report(claims);
      this.reported = JSON.stringify(claims);
    }, COLLECT).unref();
  };
}
