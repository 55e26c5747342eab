/**
 * Reads the qcow2 files of a chain for the next backup. QEMU takes time by the square of their number to open them, seconds
 * for some hundred. It still writes, merges, checks and restores them. Only what udrbd makes it write is understood here.
 */
import fs from 'node:fs';
import path from 'node:path';
import { SetupError } from '../../command/setup-error';
import { errorCode, errorText } from '../../program/system-error';
import { type Range } from '../nbd-pipeline';
import { NoVerdict } from '../no-verdict';
import { PIECE, piecesOf } from '../pieces';

const MAGIC = 0x514649fb;
/** Bytes: of the header with the name of the backing file; of the part of the first-level table that is read at once. */
const [HEADER, L1_PAGE] = [4096, 4096];
/** Bytes of an image whose ranges are in memory at a time. */
const LOOK = 256 * PIECE;
/** In an entry of a table. */
const [OFFSET, COMPRESSED, READS_AS_ZEROS] = [0x00ff_ffff_ffff_fe00n, 1n << 62n, 1n];

/** A range that a file has itself. `at`: where in the file, unless it is a hole of zeros. */
interface Run extends Range {
  readonly at: number;
}

export class Layer implements Disposable {
  readonly size: number;
  readonly backing: string | undefined;
  private readonly fd: number;
  private readonly cluster: number;
  private readonly l1: number;
  /** The last page of the first-level table, and the last second-level table. */
  private readonly cached = [0, 1].map(() => ({ at: -1, bytes: Buffer.alloc(0) }));

  constructor(readonly file: string) {
    try {
      this.fd = fs.openSync(file, 'r');
    } catch (error) {
      throw errorCode(error) === 'ENOENT'
        ? new SetupError(`${file} is missing`)
        : new NoVerdict(errorText(error));
    }
    const header = this.read(0, Buffer.alloc(HEADER));
    const number = (at: number): number => Number(header.readBigUInt64BE(at));
    const [bits, isEncrypted] = [header.readUInt32BE(20), header.readUInt32BE(32) !== 0];
    if (
      header.readUInt32BE(0) !== MAGIC ||
      header.readUInt32BE(4) !== 3 ||
      bits < 12 ||
      bits > 21 ||
      isEncrypted ||
      number(72) !== 0
    )
      throw this.foreign();
    [this.size, this.cluster, this.l1] = [number(24), 2 ** bits, number(40)];
    const name = header.subarray(number(8), number(8) + header.readUInt32BE(16)).toString();
    this.backing = number(8) === 0 ? undefined : path.resolve(path.dirname(file), name);
  }

  private foreign(): SetupError {
    return new SetupError(`${this.file} is damaged, or was changed after the backup`);
  }

  /** Zeros beyond the end of the file, as in QEMU. */
  read<Bytes extends Uint8Array>(at: number, into: Bytes): Bytes {
    if (!Number.isSafeInteger(at)) throw this.foreign();
    let done = 0;
    try {
      for (let count = 1; count > 0 && done < into.length; done += count)
        count = fs.readSync(this.fd, into, done, into.length - done, at + done);
    } catch (error) {
      throw new SetupError(`cannot read ${this.file}: ${errorText(error)}`);
    }
    into.fill(0, done);
    return into;
  }

  private entry(level: 0 | 1, table: number, index: number): bigint {
    const length = level === 0 ? L1_PAGE : this.cluster;
    const [within, kept] = [(8 * index) % length, this.cached[level]];
    const at = table + 8 * index - within;
    const bytes = kept?.at === at ? kept.bytes : this.read(at, Buffer.allocUnsafe(length));
    this.cached[level] = { at, bytes };
    return bytes.readBigUInt64BE(within);
  }

  /** In order. Neighbours are joined if they are so in the file, too. */
  *runs(start: number, end: number): Generator<Run> {
    const [{ cluster }, stop] = [this, Math.min(end, this.size)];
    const span = (cluster / 8) * cluster;
    let run: Run | undefined;
    for (let offset = start, next: number; offset < stop; offset = next) {
      const table = Number(this.entry(0, this.l1, Math.floor(offset / span)) & OFFSET);
      const step = table === 0 ? span : cluster;
      next = Math.min(stop, offset - (offset % step) + step);
      const entry = table === 0 ? 0n : this.entry(1, table, Math.floor((offset % span) / cluster));
      if (entry === 0n) continue;
      if ((entry & COMPRESSED) !== 0n) throw this.foreign();
      const [isHole, at] = [(entry & READS_AS_ZEROS) !== 0n, Number(entry & OFFSET) + (offset % cluster)];
      if (
        run?.isHole === isHole &&
        run.offset + run.length === offset &&
        (isHole || run.at + run.length === at)
      )
        run = { ...run, length: next - run.offset };
      else {
        if (run !== undefined) yield run;
        run = { offset, length: next - offset, isHole, at };
      }
    }
    if (run !== undefined) yield run;
  }

  [Symbol.dispose](): void {
    fs.closeSync(this.fd);
  }
}

/** An image: a file with all that it is based on. */
export class Layers implements Disposable {
  /** From the top. */
  private readonly layers: Layer[] = [];

  constructor(top: string) {
    const seen = new Set<string>();
    for (let file: string | undefined = top; file !== undefined; file = this.layers.at(-1)?.backing) {
      if (seen.has(file)) throw new SetupError(`${file} is based on itself`);
      seen.add(file);
      this.layers.push(new Layer(file));
    }
  }

  get files(): string[] {
    return this.layers.map(({ file }) => file);
  }

  read<Bytes extends Uint8Array>(start: number, into: Bytes): Bytes {
    into.fill(0);
    let open: (readonly [from: number, to: number])[] = [[start, start + into.length]];
    for (const layer of this.layers) {
      open = open.flatMap(([from, end]) => {
        const left: (readonly [number, number])[] = [];
        for (const { offset, length, isHole, at } of layer.runs(from, end)) {
          if (!isHole) layer.read(at, into.subarray(offset - start, offset - start + length));
          left.push([from, offset]);
          from = offset + length;
        }
        left.push([from, Math.min(end, layer.size)]);
        return left.filter(([first, last]) => first < last);
      });
      if (open.length === 0) break;
    }
    return into;
  }

  /** In order. All else reads as zeros. */
  private dataIn(start: number, end: number): Range[] {
    const runs = this.layers.flatMap((layer) => [...layer.runs(start, end).filter(({ isHole }) => !isHole)]);
    const joined: { offset: number; length: number; isHole: false }[] = [];
    for (const { offset, length } of runs.sort((one, other) => one.offset - other.offset)) {
      const last = joined.at(-1);
      if (last === undefined || offset > last.offset + last.length)
        joined.push({ offset, length, isHole: false });
      else last.length = Math.max(last.length, offset + length - last.offset);
    }
    return joined;
  }

  /** Those that some file has data for. */
  *pieces(start: number, end: number): Generator<Range> {
    for (const part of piecesOf({ offset: start, length: end - start, isHole: false }, LOOK))
      for (const range of this.dataIn(part.offset, part.offset + part.length)) yield* piecesOf(range);
  }

  [Symbol.dispose](): void {
    for (const layer of this.layers.splice(0)) layer[Symbol.dispose]();
  }
}
