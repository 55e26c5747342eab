/**
 * The record of all writes and flushes, and the judgement of what a read returns or a disk holds. A sector has to hold the last flushed
 * write, or one that may replace that write.
 */
import { type Node } from '../cluster/node';
import { Violation } from '../cluster/violation';
import { KnownContents } from './known-contents';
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

/** Where a range lies. `offset`: in bytes. */
export interface Place {
  readonly volume: number;
  readonly offset: number;
}

/** One write or discard of an application. Moments are numbers of the ledger's own clock. */
export interface Write extends Range, Place {
  /** 1, 2, ... in the order in which they were issued, on whichever node. */
  readonly id: number;
  /** Counts the starts of an application. */
  readonly session: number;
  /** Undefined: zeros. */
  readonly bytes: Uint8Array | undefined;
  /** What its sectors hold afterwards. */
  readonly content: number;
  readonly issued: number;
  ended: number;
}

type Demand = (sector: number) => Write | undefined;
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
  private now = 0;
  lastCompleted: Write | undefined;

  constructor(readonly placeOf: (range: Range) => Place) {}

  // --- the record

  newSession(): number {
    return this.sessions.push(new KnownContents()) - 1;
  }
  get last(): Write | undefined {
    return this.writes.at(-1);
  }
  get completedWrites(): Write[] {
    return this.writes.filter(({ ended }) => ended !== Infinity);
  }
  issue({ first, count }: Range, isZeros = false, session = 0): Write {
    const id = this.writes.length + 1;
    const [bytes, content] = isZeros ? [undefined, ZEROS] : [taggedSectors(id, first, count), id];
    const { volume, offset } = this.placeOf({ first, count });
    const [issued, ended] = [++this.now, Infinity];
    const write = { id, session, first, count, volume, offset, bytes, content, issued, ended };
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
  flushed(writes: readonly Write[]): void {
    for (const write of writes)
      for (let sector = write.first; sector < write.first + write.count; sector++)
        if (write.id > (this.lastFlushed.get(sector)?.id ?? 0)) this.lastFlushed.set(sector, write);
  }
  forgetFlushes(): void {
    this.lastFlushed.clear();
  }

  // --- the judgement

  private readonly allFlushed: Demand = (sector) => this.lastFlushed.get(sector);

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
    return missingBy(this.lacksAmong(contentsOf(bytes, 0), 0, this.allFlushed));
  }

  /**
   * Call the result with what the read has returned. That must not be older than a write that was flushed before the read began, nor differ
   * from what the session has written or read there.
   */
  beginRead(range: Range, session = 0): (bytes: Uint8Array) => WrongRead | undefined {
    const { first, count } = range;
    const flushed = Array.from({ length: count }, (_, index) => this.allFlushed(first + index));
    const changeIn = this.sessions[session]?.beginRead(range);
    return (bytes) => {
      const contents = contentsOf(bytes, first);
      const lacks = this.lacksAmong(contents, first, (sector) => flushed[sector - first]);
      const change = changeIn?.(contents);
      if (lacks[0] !== undefined) return { text: describeLack(lacks[0]), missing: missingBy(lacks)[0] };
      return change === undefined ? undefined : { text: change };
    };
  }

  private contentsOn(node: Node, range: Range, when: When): number[] {
    const { volume, offset } = this.placeOf(range);
    const medium = node.disks[volume]?.medium;
    const bytes = range.count === sectorsPerBlock ? blockBuffer : new Uint8Array(range.count * sectorBytes);
    if (medium === undefined) throw new Error(`${node.name} has no volume ${volume}`);
    if (when === 'stored') medium.readStable(offset, bytes);
    else medium.visible.read(offset, bytes);
    return contentsOf(bytes, range.first);
  }
  /** In all that was ever written to. */
  lacksOn(node: Node, when: When = 'now'): Lack[] {
    return [...this.blocks].flatMap((block) => {
      const first = block * sectorsPerBlock;
      return this.lacksAmong(
        this.contentsOn(node, { first, count: sectorsPerBlock }, when),
        first,
        this.allFlushed,
      );
    });
  }
  /** The sectors in which the disk has neither that write nor a later one. */
  sectorsThatLack(node: Node, write: Write, when: When): number[] {
    const lacks = this.lacksAmong(this.contentsOn(node, write, when), write.first, () => write);
    return lacks.map(({ sector }) => sector);
  }
}

const blockBuffer = new Uint8Array(sectorsPerBlock * sectorBytes);
