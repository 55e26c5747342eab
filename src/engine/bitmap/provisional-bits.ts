/**
 * Out-of-sync bits that are set only because a write left a full activity log before its peer ack. That ack takes them back, also where
 * the write covers only part of a block. Any other change of such a bit makes it an ordinary one.
 */

/** A write of a Primary, by its node id and the position in its stream. */
export interface AwaitedAck {
  readonly writer: number;
  readonly dagtag: number;
}

/** Those of one slot. */
export class ProvisionalBits {
  /** For each bit, the last write whose ack it waits for. */
  private readonly awaited = new Map<number, AwaitedAck>();

  note(bit: number, ack: AwaitedAck, wasClear: boolean): void {
    const other = wasClear ? ack : this.awaited.get(bit);
    // The acks of two Primaries come in no order.
    if (other?.writer !== ack.writer) this.awaited.delete(bit);
    else if (other.dagtag <= ack.dagtag) this.awaited.set(bit, ack);
  }
  endsWith(bit: number, ack: AwaitedAck): boolean {
    return this.awaited.get(bit) === ack;
  }
  forget(from = 0, end = Infinity): void {
    const { awaited } = this;
    if (awaited.size === 0) return;
    if (end - from < awaited.size) for (let bit = from; bit < end; bit++) awaited.delete(bit);
    else for (const bit of awaited.keys()) if (from <= bit && bit < end) awaited.delete(bit);
  }
}
