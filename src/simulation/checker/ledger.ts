/**
 * The record of all writes and flushes, and the judgement of what a read returns or a disk holds. A sector has to hold the write that is
 * demanded of it, or one that may replace that write. Unless a driver passes positions, the last flushed write is demanded.
 */
import { type Node } from '../cluster/node';
import { Violation } from '../cluster/violation';
import { KnownContents } from './known-contents';
import { isAncestor, type Position } from './position';
import {
  contentsOf,
  describeContent,
  sectorBytes,
  sectorsPerBlock,
  taggedSectors,
  ZEROS,
} from './tagged-sectors';

/** Sectors within one volume. */
export interface Range {
  readonly first: number;
  readonly count: number;
}

/** One write or discard of an application. Moments are numbers of the ledger's own clock. */
export interface Write extends Range {
  /** 1, 2, ... in the order in which they were issued, on whichever node. */
  readonly id: number;
  /** Counts the starts of an application, where the driver tells them apart. */
  readonly session: number;
  /** Undefined: zeros. */
  readonly bytes: Uint8Array | undefined;
  /** What its sectors hold afterwards. */
  readonly content: number;
  readonly issued: number;
  ended: number;
  /** Of the disks that acknowledged it, where the driver follows them (disk-positions.ts). */
  position?: Position;
}

export type Demand = (sector: number) => Write | undefined;
/** `stored`: also after a power cut. */
export type When = 'now' | 'stored';

/** A sector that does not hold what is demanded of it. */
interface Lack {
  readonly sector: number;
  readonly found: number;
  readonly write: Write;
}
export const describeLack = ({ sector, found, write }: Lack): string =>
  `sector ${sector} holds ${describeContent(found)} instead of write ${write.id} or a concurrent one`;
/** The oldest first. */
export const missingBy = (lacks: readonly Lack[]): Write[] =>
  [...new Set(lacks.map(({ write }) => write))].sort((one, two) => one.id - two.id);

/** Without `missing`, the data have changed although nobody wrote them. */
interface WrongRead {
  readonly text: string;
  readonly missing?: Write | undefined;
}

/** It came later, or both were in flight together. */
const mayReplace = (found: Write, demanded: Write): boolean =>
  found.session === demanded.session
    ? found.ended > demanded.issued
    : found.session > demanded.session && found.id > demanded.id;

export class Ledger {
  private readonly writes: Write[] = [];
  private readonly bySector = new Map<number, Write[]>();
  private readonly lastFlushed = new Map<number, Write>();
  private readonly sessions = [new KnownContents()];
  /** The blocks that were ever written to. */
  readonly blocks = new Set<number>();
  now = 0;
  lastCompleted: Write | undefined;

  constructor(readonly placeOf: (range: Range) => { readonly volume: number; readonly offset: number }) {}

  // --- the record

  newSession(): number {
    return this.sessions.push(new KnownContents()) - 1;
  }
  get last(): Write | undefined {
    return this.writes.at(-1);
  }
  issue({ first, count }: Range, isZeros = false, session = 0): Write {
    const id = this.writes.length + 1;
    const [bytes, content] = isZeros ? [undefined, ZEROS] : [taggedSectors(id, first, count), id];
    const write = { id, session, first, count, bytes, content, issued: ++this.now, ended: Infinity };
    this.writes.push(write);
    for (let sector = first; sector < first + count; sector++) {
      if (this.bySector.get(sector)?.push(write) === undefined) this.bySector.set(sector, [write]);
      this.blocks.add(Math.floor(sector / sectorsPerBlock));
    }
    this.sessions[session]?.began(write);
    return write;
  }
  isBeingWritten(range: Range, session: number): boolean {
    return this.sessions[session]?.isBeingWritten(range) === true;
  }
  completed(write: Write): void {
    write.ended = ++this.now;
    this.lastCompleted = write;
    this.sessions[write.session]?.completed(write);
  }
  /** It failed or its host stopped: it may have happened anywhere or nowhere, but replaces no later write. */
  abandoned(write: Write): void {
    write.ended = ++this.now;
  }
  flushed(writes: readonly Write[]): void {
    for (const write of writes)
      for (let sector = write.first; sector < write.first + write.count; sector++)
        if (write.id > (this.lastFlushed.get(sector)?.id ?? 0)) this.lastFlushed.set(sector, write);
  }
  flushedUpTo(end: Position): void {
    this.flushed(this.writes.filter(({ position }) => position !== undefined && isAncestor(position, end)));
  }
  /** The operator has given up the data. */
  forgetFlushes(): void {
    this.lastFlushed.clear();
  }

  // --- the judgement

  private readonly allFlushed: Demand = (sector) => this.lastFlushed.get(sector);

  /** What a disk at any of these positions is bound to. Writes that completed after the moment `asOf` may be there or not. */
  upTo(positions: readonly Position[], asOf = this.now): Demand {
    const lastAt = (end: Position, sector: number): Write | undefined =>
      this.bySector
        .get(sector)
        ?.findLast(
          ({ position, ended }) => position !== undefined && ended <= asOf && isAncestor(position, end),
        );
    return (sector) =>
      positions
        .map((end) => lastAt(end, sector))
        .reduce((one, two) => one && two && (one.id < two.id ? one : two));
  }

  /** `bytes` are from sector `first` on. */
  lacksIn(bytes: Uint8Array, first: number, demand = this.allFlushed): Lack[] {
    return this.lacksAmong(contentsOf(bytes, first), first, demand);
  }
  private lacksAmong(contents: readonly number[], first: number, demand: Demand): Lack[] {
    const lacks: Lack[] = [];
    contents.forEach((found, index) => {
      const sector = first + index;
      const write = demand(sector);
      if (found === write?.content || (write === undefined && found <= ZEROS)) return;
      const explains = (one: Write): boolean => one.content === found && (!write || mayReplace(one, write));
      if (this.bySector.get(sector)?.findLast(explains) !== undefined) return;
      if (write === undefined)
        throw new Violation(`sector ${sector} holds write ${found} instead of what it held first`);
      lacks.push({ sector, found, write });
    });
    return lacks;
  }
  /** The flushed writes that `bytes`, from the first sector on, lack. */
  missingIn(bytes: Uint8Array): Write[] {
    return missingBy(this.lacksIn(bytes, 0));
  }

  /**
   * Call the result with what the read has returned. That must not be older than a write that was flushed before the read began, nor differ
   * from what the session has written or read there. A driver that tolerates rollbacks passes the positions that may have served it instead.
   */
  beginRead(
    range: Range,
    session = 0,
  ): (bytes: Uint8Array, servedAt?: readonly Position[]) => WrongRead | undefined {
    const { first, count } = range;
    const flushed = Array.from({ length: count }, (_, index) => this.allFlushed(first + index));
    const [asOf, changeIn] = [this.now, this.sessions[session]?.beginRead(range)];
    return (bytes, servedAt) => {
      const contents = contentsOf(bytes, first);
      const demand: Demand = servedAt ? this.upTo(servedAt, asOf) : (sector) => flushed[sector - first];
      const lacks = this.lacksAmong(contents, first, demand);
      const change = servedAt ? undefined : changeIn?.(contents);
      if (lacks[0] !== undefined) return { text: describeLack(lacks[0]), missing: missingBy(lacks)[0] };
      return change === undefined ? undefined : { text: change };
    };
  }

  contentsOn(node: Node, range: Range, when: When = 'now'): number[] {
    const { volume, offset } = this.placeOf(range);
    const medium = node.disks[volume]?.medium;
    const bytes = range.count === sectorsPerBlock ? blockBuffer : new Uint8Array(range.count * sectorBytes);
    if (medium === undefined) throw new Error(`${node.name} has no volume ${volume}`);
    if (when === 'stored') medium.readStable(offset, bytes);
    else medium.visible.read(offset, bytes);
    return contentsOf(bytes, range.first);
  }
  /** In all that was ever written to. */
  lacksOn(node: Node, demand = this.allFlushed, when: When = 'now'): Lack[] {
    return [...this.blocks].flatMap((block) => {
      const first = block * sectorsPerBlock;
      return this.lacksAmong(this.contentsOn(node, { first, count: sectorsPerBlock }, when), first, demand);
    });
  }
  /** The sectors in which the disk has neither that write nor a later one. */
  sectorsThatLack(node: Node, write: Write, when: When): number[] {
    const lacks = this.lacksAmong(this.contentsOn(node, write, when), write.first, () => write);
    return lacks.map(({ sector }) => sector);
  }
}

const blockBuffer = new Uint8Array(sectorsPerBlock * sectorBytes);
