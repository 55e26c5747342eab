/** What a node tells a peer about its disk and about the positions that it knows (P_POSITION). */
import { type DiskMark } from '../../metadata/disk-record';
import { type Position, type Timeline } from '../../metadata/timeline';
import { type PacketOf } from '../../wire/packets';
import { type ConfirmedPosition } from '../ports';

export interface PositionReport {
  readonly disk: DiskMark;
  /** The current UUID of that disk, and its timeline. The timeline is empty unless the disk is consistent. */
  readonly currentUuid: bigint;
  readonly timeline: Timeline;
  /** What the node has recorded of the receiver's disk. */
  readonly yourDisk: DiskMark;
  /** The last step that the node has heard of. The UUID is 0 if there is none. */
  readonly heard: Position;
  /** That step waits for nothing on the node: its disk has stored it, or has another UUID. */
  readonly isStored: boolean;
  /** The node announces `heard` itself, and the receiver is to store it. */
  readonly leads: boolean;
  /** The furthest confirmed position that the node knows of. No disk need have it any more. */
  readonly known: ConfirmedPosition;
  /** Set if the receiver seems to be behind a disk that is connected to the node: that disk's position. */
  readonly nearby: ConfirmedPosition;
  /** `--discard-my-data` is in force on the node. */
  readonly discards: boolean;
  /** The node has neither attached its disk nor met a node with quorum since it booted, so its vote may be a restored one. */
  readonly isVoteUnproven: boolean;
  /** The UpToDate disks that `quorum-minimum-redundancy` asks for by the node's count. */
  readonly copiesNeeded: number;
}

type Fields = Omit<PacketOf<'P_POSITION'>, 'type' | 'volume'>;
const FLAG = { LEADS: 1, DISCARDS: 2, VOTE_UNPROVEN: 4, STORED: 8 };
const HALF = 32n;

export function fieldsOf(report: PositionReport): Fields {
  const { disk, yourDisk, heard, known, nearby } = report;
  return {
    flags:
      (report.leads ? FLAG.LEADS : 0) |
      (report.isStored ? FLAG.STORED : 0) |
      (report.discards ? FLAG.DISCARDS : 0) |
      (report.isVoteUnproven ? FLAG.VOTE_UNPROVEN : 0),
    copiesNeeded: report.copiesNeeded,
    identity: disk.identity,
    lastStep: disk.lastStep,
    yourIdentity: yourDisk.identity,
    yourLastStep: yourDisk.lastStep,
    currentUuid: report.currentUuid,
    heardUuid: heard.uuid,
    heardReached: heard.reached,
    heardConfirmed: heard.confirmed,
    knownUuid: known.uuid,
    knownConfirmed: known.confirmed,
    nearbyUuid: nearby.uuid,
    nearbyConfirmed: nearby.confirmed,
    timeline: report.timeline.flatMap(({ uuid, reached, confirmed }) => [
      uuid,
      (BigInt(reached) << HALF) | BigInt(confirmed),
    ]),
  };
}

/** Undefined if no node would send that. */
export function positionReportOf(fields: Fields): PositionReport | undefined {
  const { flags, timeline: words } = fields;
  const timeline = Array.from({ length: Math.floor(words.length / 2) }, (_, index): Position => {
    const [uuid = 0n, values = 0n] = words.slice(2 * index);
    return { uuid, reached: Number(values >> HALF), confirmed: Number(BigInt.asUintN(32, values)) };
  });
  const heard = { uuid: fields.heardUuid, reached: fields.heardReached, confirmed: fields.heardConfirmed };
  const isValid = ({ uuid, reached, confirmed }: Position): boolean =>
    (uuid & 1n) === 0n && confirmed <= reached;
  if (words.length % 2 !== 0 || ![heard, ...timeline].every(isValid)) return undefined;
  return {
    disk: { identity: fields.identity, lastStep: fields.lastStep },
    currentUuid: fields.currentUuid,
    copiesNeeded: fields.copiesNeeded,
    timeline,
    yourDisk: { identity: fields.yourIdentity, lastStep: fields.yourLastStep },
    heard,
    isStored: (flags & FLAG.STORED) !== 0,
    leads: (flags & FLAG.LEADS) !== 0,
    known: { uuid: fields.knownUuid, confirmed: fields.knownConfirmed },
    nearby: { uuid: fields.nearbyUuid, confirmed: fields.nearbyConfirmed },
    discards: (flags & FLAG.DISCARDS) !== 0,
    isVoteUnproven: (flags & FLAG.VOTE_UNPROVEN) !== 0,
  };
}

const sameConfirmed = (one: ConfirmedPosition, two: ConfirmedPosition): boolean =>
  one.uuid === two.uuid && one.confirmed === two.confirmed;

/** A node that follows the steps of a Primary reports each of them once, when it is stored. */
export function isNewPositionReport(report: PositionReport, told: PositionReport): boolean {
  const { disk, heard, leads, known, isStored } = report;
  const isNewStep = heard.uuid !== told.heard.uuid || heard.reached !== told.heard.reached;
  const isOtherPosition = ({ uuid, reached }: Position, index: number): boolean => {
    const before = told.timeline[index];
    return uuid !== before?.uuid || (reached !== before.reached && uuid !== heard.uuid);
  };
  return (
    (isNewStep ? leads || isStored : isStored !== told.isStored) ||
    (leads && heard.confirmed !== told.heard.confirmed) ||
    leads !== told.leads ||
    disk.identity !== told.disk.identity ||
    (disk.lastStep !== told.disk.lastStep && report.timeline.length === 0) ||
    report.currentUuid !== told.currentUuid ||
    report.timeline.length !== told.timeline.length ||
    report.timeline.some(isOtherPosition) ||
    (!sameConfirmed(known, told.known) && !sameConfirmed(known, heard)) ||
    !sameConfirmed(report.nearby, told.nearby) ||
    report.discards !== told.discards ||
    report.copiesNeeded !== told.copiesNeeded ||
    report.isVoteUnproven !== told.isVoteUnproven
  );
}
