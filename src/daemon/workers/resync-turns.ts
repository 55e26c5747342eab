/** `resync-after` and the limit on parallel resyncs, across the workers of a host. The first worker gathers all claims and deals the turns. */
import { type ResyncClaim, type ResyncsElsewhere } from '../../contract/between-workers';

/** What each worker is to know. `limit`: 0 for none. */
export function dealResyncs(
  claimsByWorker: ReadonlyMap<number, readonly ResyncClaim[]>,
  limit: number,
): Map<number, ResyncsElsewhere> {
  const all = [...claimsByWorker].flatMap(([worker, claims]) => claims.map((claim) => ({ worker, claim })));
  const chosen = all
    .filter(({ claim }) => claim.rank !== undefined)
    .sort((one, two) => (one.claim.rank ?? 0) - (two.claim.rank ?? 0) || one.claim.minor - two.claim.minor)
    .slice(0, limit);
  const awaited = new Set(all.map(({ claim }) => claim.after));
  const links = all.filter(({ claim }) => awaited.has(claim.minor));
  return new Map(
    claimsByWorker.keys().map((own) => [
      own,
      {
        claims: links
          .filter(({ worker }) => worker !== own)
          .map(({ claim: { minor, after, isBusy } }) => ({ minor, after, isBusy })),
        turns: chosen.filter(({ worker }) => worker === own).length,
      },
    ]),
  );
}

/** Tells each worker whenever its part changes. */
export class ResyncDealer {
  private readonly claims = new Map<number, readonly ResyncClaim[]>();
  private readonly told = new Map<number, string>();

  /** `tell` gets undefined when a worker is the only one. */
  constructor(
    private readonly limit: () => number,
    private readonly tell: (worker: number, elsewhere: ResyncsElsewhere | undefined) => void,
  ) {}

  /** The worker is new, or has forgotten what it was told. */
  greet(worker: number): void {
    this.told.delete(worker);
    this.onClaims(worker, this.claims.get(worker) ?? []);
  }
  /** Undefined: the worker has gone. */
  onClaims(worker: number, claims: readonly ResyncClaim[] | undefined): void {
    if (claims === undefined) this.claims.delete(worker);
    else this.claims.set(worker, claims);
    for (const [one, elsewhere] of dealResyncs(this.claims, this.limit())) {
      const part = this.claims.size > 1 ? elsewhere : undefined;
      if (this.told.get(one) === JSON.stringify(part ?? null)) continue;
      this.told.set(one, JSON.stringify(part ?? null));
      this.tell(one, part);
    }
  }
}
