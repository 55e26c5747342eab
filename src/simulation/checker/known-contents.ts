/** What one application knows of each sector, flushed or not: what it has written or read there stays until it writes again. */
import { type Range, type Write } from './ledger';
import { describeContent } from './tagged-sectors';

interface Sector {
  /** Undefined: not read yet, or it is open which of several writes was the last. */
  content: number | undefined;
  inFlight: number;
  /** The id of the last write that began, and whether no other one was in flight then. */
  lastWrite: number;
  beganAlone: boolean;
}

export class KnownContents {
  private readonly sectors: Record<number, Sector> = {};

  private sectorsOf({ first, count }: Range): Sector[] {
    return Array.from(
      { length: count },
      (_, index) =>
        (this.sectors[first + index] ??= { content: undefined, inFlight: 0, lastWrite: 0, beganAlone: true }),
    );
  }

  isBeingWritten(range: Range): boolean {
    return this.sectorsOf(range).some(({ inFlight }) => inFlight > 0);
  }

  /** A write that fails stays in flight for good. */
  began(write: Write): void {
    for (const sector of this.sectorsOf(write)) {
      sector.beganAlone = sector.inFlight++ === 0;
      sector.lastWrite = write.id;
      sector.content = undefined;
    }
  }

  completed(write: Write): void {
    for (const sector of this.sectorsOf(write)) {
      sector.inFlight--;
      if (sector.lastWrite === write.id && sector.beganAlone) sector.content = write.content;
    }
  }

  /** Call the result with what the read has returned. It tells what has changed without a write, if anything has. */
  beginRead(range: Range): (contents: readonly number[]) => string | undefined {
    const sectors = this.sectorsOf(range);
    const before = sectors.map(({ inFlight, lastWrite }) => (inFlight > 0 ? undefined : lastWrite));
    return (contents) => {
      for (const [index, found] of contents.entries()) {
        const sector = sectors[index];
        if (sector === undefined || sector.lastWrite !== before[index]) continue;
        sector.content ??= found;
        if (sector.content !== found)
          return `${describeContent(found)} in sector ${range.first + index}, where it had ${describeContent(sector.content)}`;
      }
      return undefined;
    };
  }
}
