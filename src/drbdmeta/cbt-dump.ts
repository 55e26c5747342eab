/*
 * cbt-dump (metadata.md 9.11): the volume as extents in JSON. An extent is dirty if the bookmark's slot has its bits, and zero
 * if it was never written.
 */
import { bitmapBits, EXTENT_BYTES } from '../metadata/bitmap-geometry';
import { type Bookmark, BookmarkFlag, bookmarkInUse, hasBookmarkFlag, sinceText } from '../metadata/bookmark';
import { DumpWriter } from '../metadata/dump-writer';
import { type MetaRecord } from '../metadata/meta-record';
import { unusedSlots } from '../metadata/slot-owners';
import { DeviceFlag } from '../metadata/superblock-flags';
import { readRows } from './bitmap-rows';
import { closeMetaData, openMetaData, uuidText, type MetaData } from './open-meta-data';
import { readLog } from './read-activity-log';
import { StrayData } from './stray-data';
import { type ByteRange, dataDeviceOf, thinMappings } from './thin-mappings';
import { bytesOut, refuse, type Tool } from './tool';

/** The exit status that tells the caller to back up everything. */
const NO_TRACKING = 50;
const [DIRTY, ZERO] = [1, 2];

/** A block was written if all of `slots` have its bit, if it is in one of `ranges`, or if `stray` finds data in it. */
interface Written {
  readonly slots: readonly number[] | 'none';
  readonly ranges: readonly ByteRange[];
  readonly stray?: StrayData | undefined;
}

export function cbtDump(tool: Tool): number {
  const md = openMetaData(tool);
  if (md.found === 'none') refuse(255, 'No valid meta data found\n');
  const wantsChanges = tool.options.mode !== 'zero';
  if (tool.format !== 'v09')
    refuse(
      NO_TRACKING,
      `${wantsChanges ? 'Changed block tracking' : 'The day0 bitmap'} needs v09 meta data\n`,
    );
  const bookmark = wantsChanges ? trustedBookmark(md.record) : undefined;
  const written = findWritten(tool, md);
  const printer = new ExtentPrinter(tool, md.record, bookmark);
  const { bmBytesPerBit, effectiveSize } = md.record;
  using stray =
    written.slots === 'none'
      ? undefined
      : StrayData.of(dataDeviceOf(tool), bmBytesPerBit, effectiveSize * 512);
  scan(md, bookmark?.bitmapIndex, { ...written, stray }, printer);
  closeMetaData(tool, md);
  return 0;
}

const isComplete = (record: Readonly<MetaRecord>): boolean =>
  (record.flags & DeviceFlag.AL_CLEAN) !== 0 ||
  (bookmarkInUse(record) !== undefined && hasBookmarkFlag(record, BookmarkFlag.FLUSHED));

function trustedBookmark(record: Readonly<MetaRecord>): Bookmark {
  const bookmark =
    bookmarkInUse(record) ?? refuse(NO_TRACKING, 'No changed block tracking in this meta data\n');
  if (hasBookmarkFlag(record, BookmarkFlag.INVALID))
    refuse(NO_TRACKING, 'The changed block tracking is invalid\n');
  if (!isComplete(record))
    refuse(
      NO_TRACKING,
      'The bitmap was not flushed: take the snapshot while I/O is\nsuspended, after "drbdsetup cbt-flush"\n',
    );
  const { bitmapIndex } = bookmark;
  if (bitmapIndex < 0 || bitmapIndex >= record.bmMaxPeers)
    refuse(
      NO_TRACKING,
      `Bitmap index ${bitmapIndex} of the changed block tracking exceeds ${record.bmMaxPeers} bitmap slots\n`,
    );
  return bookmark;
}

/** A thin pool knows best, since it forgets discarded blocks. */
function findWritten(tool: Tool, md: MetaData): Written {
  const mapped = thinMappings(tool);
  if (mapped !== undefined) return { slots: 'none', ranges: mapped };
  const ranges = isComplete(md.record) ? [] : loggedRanges(tool, md);
  const slots = unusedSlots(md.record);
  if (slots.length === 0)
    tool.io.stderr('No bitmap slot holds the day0 bitmap: no extent is known to be zero\n');
  return { slots, ranges };
}

function loggedRanges(tool: Tool, md: MetaData): ByteRange[] {
  const log = (md.record.flags & DeviceFlag.AL_DISABLED) === 0 ? readLog(tool, md) : undefined;
  if (log?.error !== 0)
    return refuse(
      NO_TRACKING,
      'The bitmap was not flushed, and the activity log cannot\ntell what is missing from it\n',
    );
  return Array.from(log.extents ?? [], (extent) => ({
    start: extent * EXTENT_BYTES,
    end: (extent + 1) * EXTENT_BYTES,
  }));
}

/** For rows in ascending order: the bits that `ranges` touch. */
function rangesAsWords(ranges: readonly ByteRange[], bytesPerBit: number): (row: number) => number {
  let next = 0;
  return (row) => {
    const from = row * 32 * bytesPerBit;
    while (next < ranges.length && (ranges[next]?.end ?? 0) <= from) next++;
    let word = 0;
    for (
      let at = next, range = ranges[at];
      range && range.start < from + 32 * bytesPerBit;
      range = ranges[++at]
    ) {
      const first = Math.max(Math.floor((range.start - from) / bytesPerBit), 0);
      word |= 2 ** Math.min(Math.ceil((range.end - from) / bytesPerBit), 32) - 2 ** first;
    }
    return word;
  };
}

function scan(
  md: MetaData,
  tracked: number | undefined,
  { slots, ranges, stray }: Written,
  printer: ExtentPrinter,
): void {
  const { effectiveSize, bmBytesPerBit, bmMaxPeers } = md.record;
  const rows = Math.ceil(bitmapBits(effectiveSize, bmBytesPerBit) / 32);
  const inRanges = rangesAsWords(ranges, bmBytesPerBit);
  for (const { first, words } of readRows(md, 'cbt_dump', Math.floor(printer.from / bmBytesPerBit / 32))) {
    for (
      let row = first, at = 0;
      row < rows && at < words.length && !printer.isFull;
      row++, at += bmMaxPeers
    ) {
      let written = slots === 'none' ? 0 : ~0;
      if (slots !== 'none') for (const slot of slots) written &= words[at + slot] ?? 0;
      written |= inRanges(row);
      if (stray !== undefined && written !== ~0) written |= stray.wordOf(row);
      printer.word(row, tracked === undefined ? 0 : (words[at + tracked] ?? 0), ~written);
    }
    if (printer.isFull) break;
  }
  printer.end();
}

/** Joins blocks of the same state. The extents cover the volume from `--start-offset` on, without gaps. */
class ExtentPrinter {
  readonly from = this.tool.options.startOffset ?? 0;
  /** `--max-extents` were printed, and another one follows. */
  isFull = false;
  private readonly writer = new DumpWriter(bytesOut(this.tool.io));
  private readonly size = this.record.effectiveSize * 512;
  private start = this.from;
  private state = 0;
  private printed = 0;

  constructor(
    private readonly tool: Tool,
    private readonly record: Readonly<MetaRecord>,
    private readonly bookmark: Bookmark | undefined,
  ) {
    const named =
      bookmark && `  "id": "${uuidText(bookmark.id)}",\n  "since": "${sinceText(bookmark.since)}",\n`;
    this.writer.text(`{\n  "format": 1,\n${named ?? ''}  "volume-size": ${this.size},\n  "extents": [`);
  }

  word(row: number, dirty: number, zero: number): void {
    if ((dirty | 0) === (this.state & DIRTY ? ~0 : 0) && zero === (this.state & ZERO ? ~0 : 0)) return;
    for (let bit = 0; bit < 32; bit++) {
      const state = ((dirty >>> bit) & 1) * DIRTY + ((zero >>> bit) & 1) * ZERO;
      if (state === this.state) continue;
      this.endExtent((row * 32 + bit) * this.record.bmBytesPerBit);
      this.state = state;
    }
  }
  end(): void {
    this.endExtent(this.size);
    this.writer.text(this.isFull ? '}\n' : `${this.printed > 0 ? '\n  ' : ' '}]\n}\n`);
    this.writer.end();
  }

  private endExtent(offset: number): void {
    const { start, state, writer } = this;
    const end = Math.min(offset, this.size);
    if (this.isFull || end <= start) return;
    this.isFull = this.printed > 0 && this.printed === this.tool.options.maxExtents;
    if (this.isFull) return writer.text(`\n  ],\n  "next-offset": ${start}\n`);
    const dirty = this.bookmark === undefined ? '' : `"dirty": ${(state & DIRTY) !== 0}, `;
    writer.text(
      `${this.printed++ > 0 ? ',' : ''}\n    { "start": ${start}, "length": ${end - start}, ${dirty}"zero": ${(state & ZERO) !== 0} }`,
    );
    this.start = end;
  }
}
