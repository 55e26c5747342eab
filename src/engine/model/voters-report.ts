/** What a node tells its peers about a volume's membership (P_VOTERS). */
import {
  type Membership,
  sameMembership,
  sameVoters,
  type Voters,
  type VoterSet,
} from '../../contract/membership';
import { type PacketOf, VOTERS_FLAG } from '../../wire/packets';

export interface VotersReport {
  /** As stored, so a report is also the confirmation of a change. */
  readonly membership: Membership;
  /** The voters that the node would agree to now. Only a node with an attached disk has a say. */
  readonly wish: Voters | undefined;
  /** The node's disk has the UUID of its vote, so the membership belongs to these data and not to an earlier resource of that name. */
  readonly matchesDisk: boolean;
  /** The UUID of the node's vote when it sent this. A change alone is not reported. */
  readonly votedUuid: bigint;
  readonly usesQuorum: boolean;
  /** Milliseconds for which an answered ping binds the node (state/leases.ts). */
  readonly leaseTerm: number;
}

type Fields = Omit<PacketOf<'P_VOTERS'>, 'type' | 'volume'>;
const HALF = 32n;

/** The loss of the disk is no news: the peers see it in the node's state. */
export function isNewReport(report: VotersReport, told: VotersReport): boolean {
  if (!sameMembership(report.membership, told.membership) || report.usesQuorum !== told.usesQuorum)
    return true;
  if (report.leaseTerm !== told.leaseTerm) return true;
  if (report.wish === undefined) return false;
  return (
    told.wish === undefined || !sameVoters(report.wish, told.wish) || report.matchesDisk !== told.matchesDisk
  );
}

export const fieldsOf = ({
  membership,
  wish,
  matchesDisk,
  usesQuorum,
  leaseTerm,
  votedUuid,
}: VotersReport): Fields => ({
  votedUuid,
  leaseTerm,
  origin: membership.origin,
  wishedDisks: Number(wish?.disks ?? 0n),
  wishedDiskless: Number(wish?.diskless ?? 0n),
  flags:
    (wish ? VOTERS_FLAG.HAS_WISH : 0) |
    (matchesDisk ? VOTERS_FLAG.MATCHES_DISK : 0) |
    (usesQuorum ? 0 : VOTERS_FLAG.QUORUM_OFF),
  sets: membership.sets.flatMap(({ version, disks, diskless }) => [
    BigInt(version),
    (disks << HALF) | diskless,
  ]),
});

/** Undefined if no node would send that. */
export function reportOf({
  origin,
  wishedDisks,
  wishedDiskless,
  flags,
  leaseTerm,
  votedUuid,
  sets: words,
}: Fields): VotersReport | undefined {
  const sets = Array.from({ length: Math.floor(words.length / 2) }, (_, index): VoterSet => {
    const [version = 0n, nodes = 0n] = words.slice(2 * index);
    return { version: Number(version), disks: nodes >> HALF, diskless: BigInt.asUintN(Number(HALF), nodes) };
  });
  const isValid = ({ version, disks, diskless }: VoterSet, index: number): boolean =>
    version < 2 ** 52 && version >= (sets[index - 1]?.version ?? 0) && (disks & diskless) === 0n;
  const [first, ...later] = sets;
  if (first === undefined || words.length % 2 !== 0 || !sets.every(isValid)) return undefined;
  const wish = { disks: BigInt(wishedDisks), diskless: BigInt(wishedDiskless) };
  return {
    membership: { origin, sets: [first, ...later] },
    wish: (flags & VOTERS_FLAG.HAS_WISH) === 0 ? undefined : wish,
    matchesDisk: (flags & VOTERS_FLAG.MATCHES_DISK) !== 0,
    usesQuorum: (flags & VOTERS_FLAG.QUORUM_OFF) === 0,
    leaseTerm,
    votedUuid,
  };
}
