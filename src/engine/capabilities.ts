/** What an agreed protocol version allows. Accepted are 86 to 101 (DRBD 8) and 118 to 124 (DRBD 9). */
import { FEATURE, PROTOCOL_84_MAX, PROTOCOL_9_MIN } from '../wire/features';

const SINCE = {
  /** Online verify, and its algorithm among the sync parameters. */
  verifies: 88,
  /** Checksum-based resync, and P_SYNC_PARAM89. */
  comparesChecksums: 89,
  /** A handshake repairs a missed start or end of a resync. */
  correctsUuids: 91,
  /** `connect --tentative`. */
  connectsTentatively: 92,
  /** `resize --assume-clean`. */
  growsWithoutResync: 93,
  /** Ahead and Behind, and P_OUT_OF_SYNC. */
  pullsAhead: 96,
  /** A resync's UUID follows from the bitmap UUID. */
  derivesSyncUuid: 96,
  /** Several volumes, and packets that concern the whole connection. */
  hasVolumes: 100,
  /** Each write says how it is to be acknowledged, and the protocol can change while connected. */
  asksForAcks: 100,
  /** The source of a verify says when it is over. */
  reportsEndOfVerify: 101,
  /** Dagtags, peer acks and P_PEERS_IN_SYNC, by which third nodes are kept track of. */
  knowsThirdNodes: 110,
  /** A connected Secondary takes over the Primary's new current UUID. */
  followsNewUuids: 110,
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
  /** A missed end of a resync can be repaired even if no bits are left. */
  repairsMissedEnd: 124,
} as const;

const UNTIL = {
  /** Handshake, UUIDs, state changes and resize are those of drbd84/. */
  speaks84: PROTOCOL_84_MAX,
  /** A resync begins with P_SYNC_UUID. */
  usesSyncUuid: PROTOCOL_84_MAX,
} as const;

export type Capabilities = Readonly<Record<keyof typeof SINCE | keyof typeof UNTIL, boolean>>;

const byProtocol: Capabilities[] = [];

/** Before the first handshake (0), those of the oldest DRBD 9. */
export function capabilitiesOf(agreed: number): Capabilities {
  const protocol = agreed || PROTOCOL_9_MIN;
  return (byProtocol[protocol] ??= Object.fromEntries([
    ...Object.entries(SINCE).map(([name, since]) => [name, protocol >= since]),
    ...Object.entries(UNTIL).map(([name, until]) => [name, protocol <= until]),
  ]) as Capabilities);
}

export const FEATURES_84 = FEATURE.TRIM | FEATURE.THIN_RESYNC | FEATURE.WSAME | FEATURE.WZEROES;

/** The protocol range and features that this engine offers; every flag named here is implemented. */
export const OFFER = {
  protocolMin: 86,
  protocolMax: 124,
  features: FEATURES_84 | FEATURE.RESYNC_DAGTAG | FEATURE.TWOPC_V2 | FEATURE.BM_BLOCK_SHIFT,
} as const;
