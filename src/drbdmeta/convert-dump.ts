/*
 * convert-dump: prints a dump with another size of the bitmap's blocks, or a v09 dump as one of v08. No device is opened.
 */
import { bitmapBits } from '../metadata/bitmap-geometry';
import { BitmapSlotPrinter, wordsOfSlot, wordsPerBuffer } from '../metadata/dump-bitmap';
import { dumpBody } from '../metadata/dump-header';
import { DumpWriter } from '../metadata/dump-writer';
import { withOnlyPeer } from '../metadata/format-conversion';
import { bitmapBytes } from '../metadata/layout';
import { type Format, type MetaRecord } from '../metadata/meta-record';
import { ScaledSlot } from '../metadata/scaled-slot';
import { ownerOf } from '../metadata/slot-owners';
import { commentHeader } from './dump-md';
import { checkGeometry, openSource, parse } from './restore-md';
import { droppedBitsText, slotForV08, slotText } from './slot-for-v08';
import { bytesOut, refuse, type Tool } from './tool';

/** The converted bitmaps are held in memory: this is enough for 128 TiB with one peer. */
const MOST_BYTES = 2 ** 32;

interface Conversion {
  readonly source: MetaRecord;
  readonly record: MetaRecord;
  /** By the slot of the source; those that are dropped are missing. */
  readonly kept: ReadonlyMap<number, ScaledSlot>;
  /** The dropped slots that have out-of-sync bits. */
  readonly lost: Set<number>;
}

export function convertDump(tool: Tool): number {
  if (tool.args.length === 0) refuse(20, 'convert-dump needs the dump to convert as an argument\n');
  const source = openSource(tool);
  let from = tool.format;
  let conversion: Conversion | undefined;
  try {
    parse(source.pull, {
      version: (name) => (from = sourceFormat(tool, name)),
      start: () => undefined,
      header: (record) => void (conversion = begin(tool, from, record)),
      run: (slot, count, high, low) => {
        const kept = conversion?.kept.get(slot);
        if (kept !== undefined) kept.run(count, high, low);
        else if (count > 0 && (high | low) !== 0) conversion?.lost.add(slot);
      },
      bitmapsRead: () => undefined,
    });
  } finally {
    source.close();
  }
  if (conversion === undefined) throw new Error('a dump without a header was accepted');
  reportLostBits(tool, conversion);
  print(tool, conversion);
  return 0;
}

function sourceFormat({ format, options }: Tool, name: string): Format {
  if (!/^v0[6-9]$/.test(name)) refuse(10, `dump is '${name}', which is no meta data format I know.\n`);
  if (name === 'v09' && format === 'v08') return name;
  if (name !== format || format === 'v06')
    refuse(
      10,
      `Refusing to convert a '${name}' dump to '${format}'.\n` +
        "convert-dump writes the format of the dump it reads, or converts 'v09' to 'v08'.\n",
    );
  if (options.peers || options.bitmapSlots)
    refuse(
      10,
      'convert-dump: --peers and --bitmap-slots say which bitmap slots\n' +
        `to keep where the conversion drops some.  A '${name}' dump written as\n` +
        `'${name}' keeps them all, so there is nothing to choose\n`,
    );
  return format;
}

function begin(tool: Tool, from: Format, source: MetaRecord): Conversion {
  checkGeometry(from, source);
  for (const [node, { bitmapIndex }] of source.peers.entries())
    if (bitmapIndex >= source.bmMaxPeers)
      refuse(
        10,
        `peer node id ${node} owns bitmap slot ${bitmapIndex}, but this dump has ${source.bmMaxPeers}\n`,
      );
  let slots = [...Array(source.bmMaxPeers).keys()];
  let record = {
    ...source,
    bmBytesPerBit: Number(tool.options.bitmapBlockSize?.value ?? 0) || source.bmBytesPerBit,
  };
  if (from !== tool.format) {
    const slot = slotForV08(tool, source, 'dump');
    slots = slot === undefined ? [] : [slot];
    if (slot !== undefined && source.bmMaxPeers > 1) tool.io.stderr(`keeping ${slotText(source, slot)}\n`);
    const owner = slot === undefined ? undefined : source.peers[ownerOf(source, slot)];
    record = withOnlyPeer(source, owner);
  }
  const { effectiveSize, bmBytesPerBit, bmMaxPeers } = record;
  const bytes = bitmapBytes(effectiveSize, bmBytesPerBit, bmMaxPeers);
  if (bytes > MOST_BYTES)
    refuse(
      20,
      `The converted bitmaps would take ${bytes} bytes of memory, and at most 4 GiB are possible.\n`,
    );
  const scaled = (target: number): ScaledSlot =>
    new ScaledSlot(
      new Uint32Array(wordsOfSlot(bytes, target, bmMaxPeers)),
      bitmapBits(effectiveSize, source.bmBytesPerBit),
      bitmapBits(effectiveSize, bmBytesPerBit),
      source.bmBytesPerBit / bmBytesPerBit,
    );
  return {
    source,
    record,
    kept: new Map(slots.map((slot, target) => [slot, scaled(target)])),
    lost: new Set(),
  };
}

function reportLostBits(tool: Tool, { source, kept, lost }: Conversion): void {
  for (const slot of lost) tool.io.stderr(droppedBitsText(source, slot));
  if (lost.size > 0 && kept.size === 0)
    refuse(
      10,
      'No peer of this dump owns a bitmap slot, so there is nobody to\n' +
        'attribute the out-of-sync bits to.  Name the slot to keep with\n' +
        '--bitmap-slots.  "drbdmeta dump-md" shows what each slot tracks.\nConversion refused.\n',
    );
}

function print(tool: Tool, { record, kept }: Conversion): void {
  const { io, format } = tool;
  const { effectiveSize, bmBytesPerBit, bmMaxPeers } = record;
  const writer = new DumpWriter(bytesOut(io));
  const bytes = bitmapBytes(effectiveSize, bmBytesPerBit, bmMaxPeers);
  writer.text(
    `${commentHeader(tool)}version "${format}";\n\n${format === 'v09' ? `max-peers ${bmMaxPeers};\n\n` : ''}`,
  );
  // A dump does not tell the number of extents.
  writer.text(`${dumpBody(format, record).replace(/^# al-extents .*\n/m, '')}# bm-bytes ${bytes};\n`);
  const slots = [...kept.values()];
  const step = wordsPerBuffer(bmMaxPeers);
  for (let slot = 0; slot < bmMaxPeers; slot++) {
    const total = wordsOfSlot(bytes, slot, bmMaxPeers);
    const printer = new BitmapSlotPrinter(writer, total, bmMaxPeers, format === 'v09' ? slot : undefined);
    for (let at = 0; at < total; at += step)
      printer.segment({
        length: Math.min(step, total - at),
        words: slots[slot]?.words.subarray(at, at + step),
        value: 0,
      });
    printer.end();
  }
  writer.end();
}
