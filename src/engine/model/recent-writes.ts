/**
 * Recent writes that some node did not get, and that were set out of sync for it. A P_PEERS_IN_SYNC that was sent before such a write may
 * arrive after it over a slow link, and must not clear the write's bits (wire-protocol.md 10.6).
 */
import { bitOf } from '../node-mask';
import { type SectorRange, without } from '../sector-range';

/** The number of writes remembered: more than a Primary completes while a packet is in transit. */
const WRITES = 4096;

export interface PartialWrite extends SectorRange {
  /** Position in the writer's stream, in sectors. */
  readonly dagtag: number;
  /** Nodes (bits) that have the write. */
  readonly mask: number;
}

/** A position as it fits into a packet; 0 stands for none. */
export const shortPosition = (dagtag: number): number => dagtag % 2 ** 32;

export class RecentWrites {
  private writer = -1;
  private writes: PartialWrite[] = [];
  private next = 0;
  private announced: (SectorRange & { readonly writer: number }) | undefined;

  /** Positions of two writers cannot be compared. */
  note(writer: number, write: PartialWrite): void {
    if (writer !== this.writer) this.forget(this.writer);
    this.writer = writer;
    this.writes[this.next] = write;
    this.next = (this.next + 1) % WRITES;
  }

  /** A write that we are not sent, so only its writer is known to have it. A udrbd peer sends its position next. */
  announce(writer: number, range: SectorRange): void {
    this.announced = { writer, ...range };
  }
  notePosition(writer: number, dagtag: number): void {
    const { announced } = this;
    if (announced?.writer !== writer) return;
    this.announced = undefined;
    this.note(writer, { ...announced, dagtag, mask: ~bitOf(writer) });
  }

  /** The connection to the writer is lost: it may return after a restart, with positions that start over. */
  forget(writer: number): void {
    if (writer !== this.writer) return;
    this.writes = [];
    this.next = 0;
  }

  /**
   * The parts of `range` that may be cleared for `node`, on the report of a node that had the writes of `writer` up to `asOf`. An undefined
   * `writer` stands for the last one.
   */
  unwrittenSince(
    asOf: number,
    writer: number | undefined,
    node: number,
    range: SectorRange,
  ): readonly SectorRange[] {
    if (asOf === 0 || (writer ?? this.writer) !== this.writer) return [range];
    const isLater = ({ dagtag }: PartialWrite): boolean => ((shortPosition(dagtag) - asOf) | 0) > 0;
    const missed = this.writes.filter((write) => (write.mask & bitOf(node)) === 0 && isLater(write));
    return without(range, missed);
  }
}
