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
import { DEFAULT_BYTES_PER_BIT, MAX_PEERS } from '../metadata/superblock-flags';
import { commentHeader } from './dump-md';
import { checkGeometry, openSource, parse } from './restore-md';
import { refuse, type Tool } from './tool';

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
      start: ({ bmMaxPeers }) => {
        if (bmMaxPeers < 1 || bmMaxPeers > MAX_PEERS)
          refuse(10, `max-peers ${bmMaxPeers} not in allowed range 1 .. 31.\n`);
      },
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
  if (name === 'v09' && format === 'v08') return name;
  if (name !== format || format === 'v06')
    refuse(
      10,
      `A '${name}' dump cannot be converted to '${format}'. A dump keeps its format, or goes from 'v09' to 'v08'.\n`,
    );
  if (options.peers || options.bitmapSlots)
    refuse(
      10,
      "--peers and --bitmap-slots only apply from 'v09' to 'v08': otherwise all bitmap slots are kept.\n",
    );
  return format;
}

const ownerOf = ({ peers }: MetaRecord, slot: number): number =>
  peers.findIndex(({ bitmapIndex }) => bitmapIndex === slot);
function slotText(record: MetaRecord, slot: number): string {
  const owner = ownerOf(record, slot);
  return owner < 0
    ? `bitmap slot ${slot}, which no peer owns`
    : `bitmap slot ${slot} of peer node id ${owner}`;
}

function begin(tool: Tool, from: Format, source: MetaRecord): Conversion {
  checkGeometry(source);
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
    slots = slotsForV08(tool, source);
    const [slot] = slots;
    if (slot !== undefined && source.bmMaxPeers > 1) tool.io.stderr(`keeping ${slotText(source, slot)}\n`);
    const owner = slot === undefined ? undefined : source.peers[ownerOf(source, slot)];
    record = { ...withOnlyPeer(source, owner), bmBytesPerBit: DEFAULT_BYTES_PER_BIT };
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

const bitsOf = (mask = 0): number[] => [...Array(32).keys()].filter((bit) => (mask >>> bit) & 1);

/** One slot at most: the one that is named, or else the only one that a peer owns. */
function slotsForV08({ options }: Tool, { peers, bmMaxPeers }: MetaRecord): number[] {
  const named = bitsOf(options.bitmapSlots);
  if (named.some((slot) => slot >= bmMaxPeers))
    refuse(10, `--bitmap-slots: this dump has the slots 0 to ${bmMaxPeers - 1}\n`);
  for (const node of bitsOf(options.peers)) {
    const slot = peers[node]?.bitmapIndex ?? -1;
    named.push(slot >= 0 ? slot : refuse(10, `--peers: peer node id ${node} has no bitmap slot\n`));
  }
  const slots =
    named.length > 0 ? named : peers.map(({ bitmapIndex }) => bitmapIndex).filter((slot) => slot >= 0);
  if (slots.length <= 1) return slots;
  const owners = peers.flatMap(({ bitmapIndex }, node) =>
    bitmapIndex < 0 ? [] : `  peer node id ${node} owns bitmap slot ${bitmapIndex}\n`,
  );
  return refuse(
    10,
    `v08 has one bitmap slot. Choose one with --peers or --bitmap-slots:\n${owners.join('')}`,
  );
}

function reportLostBits(tool: Tool, { source, kept, lost }: Conversion): void {
  for (const slot of lost) tool.io.stderr(`dropping the out-of-sync bits of ${slotText(source, slot)}\n`);
  if (lost.size > 0 && kept.size === 0)
    refuse(
      10,
      'No peer owns a bitmap slot, so all out-of-sync bits would be lost. Choose a slot with --bitmap-slots.\n',
    );
}

function print(tool: Tool, { record, kept }: Conversion): void {
  const { io, format } = tool;
  const { effectiveSize, bmBytesPerBit, bmMaxPeers } = record;
  const writer = new DumpWriter(
    io.stdoutBytes ?? ((bytes) => io.stdout(Buffer.from(bytes).toString('latin1'))),
  );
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
    writer.text(format === 'v09' ? `bitmap[${slot}] ` : 'bm ');
    const printer = new BitmapSlotPrinter(writer, total, bmMaxPeers, true);
    for (let at = 0; at < total; at += step)
      printer.segment({
        length: Math.min(step, total - at),
        words: slots[slot]?.words.subarray(at, at + step),
        value: 0,
      });
    printer.end();
    writer.text(`# bits-set${format === 'v09' ? `[${slot}]` : ''} ${printer.bitsSet};\n`);
  }
  writer.end();
}
