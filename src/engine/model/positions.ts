/** What a node knows of a volume's positions besides the timeline on its disk (docs/internals/positions.md). */
import { type Timeline } from '../../metadata/timeline';
import { type ConfirmedPosition, type TimerHandle } from '../ports';

export const NOTHING_CONFIRMED: ConfirmedPosition = { uuid: 0n, confirmed: 0 };

export class Positions {
  /** What Primaries have announced since the volume came up, this node included. The first is of the UUID that was announced last. */
  heard: Timeline = [];
  /** This node announces steps: it is Primary, or has yet to confirm the last writes that it made as one. */
  leads = false;
  /** A write or a flush has completed since our last step began. */
  isStepDue = false;
  /** The dagtag up to which a completed flush has asked for a step. */
  flushedUpTo = 0;
  /** Runs for a second after each step. */
  pause: TimerHandle | undefined;
  /** Runs while a step is due, and cannot be made. */
  retry: TimerHandle | undefined;

  /** `known` outlasts the disk. Under quorum it is stored beside the vote. */
  constructor(public known: ConfirmedPosition) {}
}
