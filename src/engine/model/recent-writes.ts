/**
 * Writes that some node did not get, each set out of sync for it. Another node may have said just before, over a slow link, that this node is
 * in sync there (P_PEERS_IN_SYNC): such news must not clear what was out of sync for a later write (wire-protocol.md 10.6).
 */
import { bitOf } from '../node-mask';
import { type SectorRange, without } from './sector-range';

/** Writes remembered: more than a Primary gets done while a packet is on its way. */
const WRITES = 4096;

export interface PartialWrite extends SectorRange {
  /** Position in the writer's stream, in sectors. */
  readonly dagtag: number;
  /** Nodes that have it. */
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

  /** Of a write that we do not get: only its writer is known to have it. A udrbd peer sends the position next. */
  announce(writer: number, range: SectorRange): void {
    this.announced = { writer, ...range };
  }
  notePosition(writer: number, dagtag: number): void {
    const { announced } = this;
    if (announced?.writer !== writer) return;
    this.announced = undefined;
    this.note(writer, { ...announced, dagtag, mask: ~bitOf(writer) });
  }

  /** The connection with the writer is lost: it may come back as another one, that counts anew. */
  forget(writer: number): void {
    if (writer !== this.writer) return;
    this.writes = [];
    this.next = 0;
  }

  /**
   * What may be cleared for `node` on the report of a node that had the writes of `writer` up to `asOf`. Undefined: of
   * the last writer.
   */
  unwrittenSince(
    asOf: number,
    writer: number | undefined,
    node: number,
    range: SectorRange,
  ): readonly SectorRange[] {
    if (asOf === 0 || (writer ?? this.writer) !== this.writer) return [range];
    const isLater = ({ dagtag }: PartialWrite): boolean => ((shortPosition(dagtag) - asOf) | 0) > 0;
    return without(
      range,
      this.writes.filter((write) => (write.mask & bitOf(node)) === 0 && isLater(write)),
    );
  }
}
