/** Positions say how far the writes under a current UUID have got (docs/internals/positions.md). They compare only within one UUID. */

export interface Position {
  /** Without the Primary bit. */
  readonly uuid: bigint;
  /** Counts up while a Primary writes under this UUID. */
  readonly reached: number;
  /** Every disk with this UUID has stored at least this value. A disk that shows less has gone back in time. */
  readonly confirmed: number;
}

/** A position for each recent UUID, the newest first. A UUID without one has an unknown position, not a low one. */
export type Timeline = readonly Position[];

export const LONGEST_TIMELINE = 28;

export const startOf = (uuid: bigint): Position => ({ uuid: uuid & ~1n, reached: 0, confirmed: 0 });

export function positionIn(timeline: Timeline, uuid: bigint): Position | undefined {
  const bare = uuid & ~1n;
  return timeline.find((position) => position.uuid === bare);
}

export const covers = (one: Position, other: Position): boolean =>
  one.uuid === other.uuid && one.reached >= other.reached && one.confirmed >= other.confirmed;

/** For two positions of one UUID. */
export const furthest = (one: Position, other: Position | undefined): Position =>
  other === undefined || covers(one, other)
    ? one
    : {
        uuid: one.uuid,
        reached: Math.max(one.reached, other.reached),
        confirmed: Math.max(one.confirmed, other.confirmed),
      };

/** Never lowers a value, and returns the same timeline if none rises. A full one drops the oldest UUID that is not needed. */
export function withPosition(
  timeline: Timeline,
  position: Position,
  isNeeded: (uuid: bigint) => boolean = () => false,
): Timeline {
  const present = positionIn(timeline, position.uuid);
  if (present !== undefined)
    return covers(present, position)
      ? timeline
      : timeline.with(timeline.indexOf(present), furthest(present, position));
  if (timeline.length < LONGEST_TIMELINE) return [position, ...timeline];
  const dropped = timeline.findLastIndex(({ uuid }) => !isNeeded(uuid));
  return [position, ...timeline.toSpliced(dropped, 1)];
}
