/** What an agreed protocol version allows. The oldest that is accepted is 118 (connection/offer.ts). */

const SINCE = {
  /** The better disk is the source, also if neither is Inconsistent. */
  ranksDisks: 119,
  /** Two nodes with one current UUID can agree on a resync of their out-of-sync bits. */
  resyncsEqualUuids: 120,
  /** Under protocols A and B a crashed Primary is the source. */
  prefersCrashedPrimary: 121,
  /** Resync and verify requests carry a block id, and have replies of their own. */
  hasBlockIds: 122,
  /** P_FLUSH_REQUESTS before the end of a resync. */
  flushesRequests: 123,
  /** A missed end of a resync can be made good with nothing left to resync. */
  repairsMissedEnd: 124,
} as const;

export type Capabilities = Readonly<Record<keyof typeof SINCE, boolean>>;

const byProtocol: Capabilities[] = [];

export const capabilitiesOf = (protocol: number): Capabilities =>
  (byProtocol[protocol] ??= Object.fromEntries(
    Object.entries(SINCE).map(([name, since]) => [name, protocol >= since]),
  ) as Capabilities);
