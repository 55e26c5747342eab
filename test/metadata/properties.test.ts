import { crc32c } from 'node:zlib';
import { KNOWN_FEATURES } from '../../src/metadata/superblock-flags';
import * as fc from 'fast-check';
import {
  AL_BLOCK,
  AL_BLOCK_BYTES,
  AL_CONTEXT_PER_TRANSACTION,
  AL_FREE,
  AL_MAGIC,
  AL_UPDATES_PER_TRANSACTION,
  alBlockOfTransaction,
  alMaxExtents,
  classifyAlBlock,
  encodeAlTransaction,
  initializedActivityLog,
  nextContextStart,
} from '../../src/metadata/activity-log';
import { replayLegacyActivityLog, replayPmemActivityLog } from '../../src/metadata/activity-log-legacy';
import { activeSet, replayActivityLog } from '../../src/metadata/activity-log-replay';
import { bitmapBytePosition, bitmapWordIndex, bitsPerExtent } from '../../src/metadata/bitmap-geometry';
import { BitmapSlotPrinter, wordsPerBuffer } from '../../src/metadata/dump-bitmap';
import { dumpBody, dumpPreamble } from '../../src/metadata/dump-header';
import { parseDump } from '../../src/metadata/dump-parser';
import { DumpWriter } from '../../src/metadata/dump-writer';
import { decodeFields, encodeFields, viewOf } from '../../src/metadata/field-table';
import { bitmapBytes, computeLayout, INDEX_INTERNAL } from '../../src/metadata/layout';
import { markExtents } from '../../src/metadata/mark-extents';
import { decodeRecord, encodeRecord, type Format, type MetaRecord } from '../../src/metadata/meta-record';
import { findDefect } from '../../src/metadata/superblock-check';
import { decodeSuperblock09, encodeSuperblock09, SUPERBLOCK_09 } from '../../src/metadata/superblock-09';

const block = fc.uint8Array({ minLength: 4096, maxLength: 4096 });
const formats: readonly Format[] = ['v06', 'v07', 'v08', 'v09'];

test('any 4096 bytes decode, and what was decoded survives encoding', async () => {
  await fc.assert(
    fc.property(block, (bytes) => {
      const once = decodeSuperblock09(bytes);
      // Sizes beyond 2^53 are rounded, peer flag 31 lives in memory only, unknown features are dropped.
      once.features &= KNOWN_FEATURES;
      once.effectiveSize %= 2 ** 50;
      for (const peer of once.peers) peer.flags &= 0x7fffffff;
      expect(decodeSuperblock09(encodeSuperblock09(once))).toEqual(once);
    }),
    { numRuns: 200 },
  );
});

test('a superblock decoded and encoded by hand is what the table says', async () => {
  await fc.assert(
    fc.property(block, fc.array(fc.nat(1023), { maxLength: 40 }), (bytes, empty) => {
      // Most fields are zero on real disks.
      for (const word of empty) bytes.fill(0, word * 4, word * 4 + 64);
      const sb = { ...decodeSuperblock09(bytes), bookmark: undefined };
      expect(sb).toEqual(decodeFields(SUPERBLOCK_09, bytes));
      sb.features &= KNOWN_FEATURES;
      const peers = sb.peers.map((peer) => ({ ...peer, flags: (peer.flags & 0x7fffffff) >>> 0 }));
      expect(encodeSuperblock09(sb)).toEqual(encodeFields(SUPERBLOCK_09, { ...sb, peers }, 4096));
    }),
    { numRuns: 200 },
  );
});

test('any bytes decode in every format and are judged without a throw', async () => {
  await fc.assert(
    fc.property(
      block,
      fc.constantFrom(...formats),
      fc.integer({ min: -3, max: 255 }),
      (bytes, format, index) => {
        const record = decodeRecord(format, bytes);
        findDefect(format, record, index, 2 ** 30);
        const again = decodeRecord(format, encodeRecord(format, { ...record, effectiveSize: 8 }));
        expect(again.magic).toBe(record.magic);
      },
    ),
    { numRuns: 300 },
  );
});

const extent = fc.oneof(fc.integer({ min: 0, max: 5000 }), fc.constant(AL_FREE));

test('the fast encoder of a transaction agrees with the table', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 0, max: 0xffffffff }),
      fc.array(fc.record({ slot: fc.integer({ min: 0, max: 65533 }), extent }), {
        maxLength: AL_UPDATES_PER_TRANSACTION,
      }),
      fc.integer({ min: 1, max: 4000 }),
      fc.nat({ max: 4 }),
      (number, updates, contextSize, window) => {
        const contextStart = (window * AL_CONTEXT_PER_TRANSACTION) % contextSize;
        const slots = Array.from({ length: contextSize }, (_, i) => (i * 7919) % 5000);
        const fast = new Uint8Array(AL_BLOCK_BYTES).fill(0x55);
        encodeAlTransaction({ number, updates, contextSize, contextStart, slots }, fast, crc32c);
        const pad = <T>(list: readonly T[], length: number, filler: T) =>
          Array.from({ length }, (_, i) => list[i] ?? filler);
        const table = encodeFields(
          AL_BLOCK,
          {
            magic: AL_MAGIC,
            trNumber: number,
            crc: 0,
            transactionType: 0,
            nUpdates: updates.length,
            contextSize,
            contextStart,
            updateSlots: pad(
              updates.map((update) => update.slot),
              AL_UPDATES_PER_TRANSACTION,
              0xffff,
            ),
            updateExtents: pad(
              updates.map((update) => update.extent),
              AL_UPDATES_PER_TRANSACTION,
              AL_FREE,
            ),
            context: pad(slots.slice(contextStart), AL_CONTEXT_PER_TRANSACTION, AL_FREE),
          },
          AL_BLOCK_BYTES,
        );
        viewOf(table).setUint32(AL_BLOCK.crc.offset, slowCrc(table, 0));
        expect(Buffer.compare(fast, table)).toBe(0);
        expect(classifyAlBlock(fast, crc32c)).toBe('update');
      },
    ),
    { numRuns: 60 },
  );
});

test('replay gives exactly the extents that were active, from any starting number and with any striping', async () => {
  const geometry = fc.constantFrom(
    { alStripes: 1, alStripeSize4k: 8 },
    { alStripes: 3, alStripeSize4k: 4 },
    { alStripes: 5, alStripeSize4k: 2 },
  );
  const step = fc.array(fc.record({ slot: fc.nat({ max: 9999 }), extent }), { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.property(
      geometry,
      fc.integer({ min: 1, max: 3000 }),
      fc.constantFrom(0, 1, 0x7ffffff8, 0xfffffffa),
      fc.array(step, { minLength: 1, maxLength: 40 }),
      (ring, wanted, wish, steps) => {
        // Where 2^32 is no multiple of the ring, numbers that wrap land on blocks that still count: DRBD's format has
        // no answer to that, after four billion transactions.
        const blocks = ring.alStripes * ring.alStripeSize4k;
        const first = 2 ** 32 % blocks === 0 ? wish : Math.min(wish, 0x7ffffff8);
        const contextSize = Math.min(wanted, alMaxExtents(ring));
        const log = initializedActivityLog(ring);
        const slots = new Uint32Array(contextSize).fill(AL_FREE);
        let contextStart = 0;
        steps.forEach((changes, i) => {
          const updates = changes.map(({ slot, extent: to }) => ({ slot: slot % contextSize, extent: to }));
          const number = (first + i) >>> 0;
          const at = alBlockOfTransaction(number, ring) * AL_BLOCK_BYTES;
          encodeAlTransaction(
            { number, contextSize, contextStart, slots, updates },
            log.subarray(at, at + AL_BLOCK_BYTES),
            crc32c,
          );
          for (const { slot, extent: to } of updates) slots[slot] = to;
          contextStart = nextContextStart(contextStart, contextSize);
        });
        const replay = replayActivityLog(log, ring, crc32c);
        expect(replay.outcome).toBe('replay');
        expect([...replay.hotExtents]).toEqual([...activeSet(slots)]);
      },
    ),
    { numRuns: 60 },
  );
});

test('no activity log makes the replay throw', async () => {
  const ring = { alStripes: 2, alStripeSize4k: 4 };
  await fc.assert(
    fc.property(
      fc.uint8Array({ minLength: 32768, maxLength: 32768 }),
      fc.nat({ max: 70000 }),
      (bytes, extents) => {
        replayActivityLog(bytes, ring, crc32c);
        replayLegacyActivityLog(bytes, extents);
        replayPmemActivityLog(bytes, extents);
      },
    ),
    { numRuns: 60 },
  );
});

/** As the definition says, a bit at a time. */
function slowCrc(bytes: Uint8Array, seed: number): number {
  let crc = seed | 0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) !== 0 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  }
  return crc >>> 0;
}

test('byte and word positions of a bit agree, and no two bits share one', () => {
  for (const maxPeers of [1, 3, 31]) {
    const seen = new Set<number>();
    for (let slot = 0; slot < maxPeers; slot++) {
      for (let bit = 0; bit < 200; bit++) {
        const { byte, mask } = bitmapBytePosition(bit, slot, maxPeers);
        expect(Math.floor(byte / 4)).toBe(bitmapWordIndex(bit, slot, maxPeers));
        seen.add(byte * 8 + Math.log2(mask));
      }
    }
    expect(seen.size).toBe(200 * maxPeers);
  }
});

test('marking extents sets their bits in every slot, and no others', async () => {
  const sizes = [4096, 65536, 131072, 262144, 1048576];
  await fc.assert(
    fc.property(
      fc.constantFrom(...sizes),
      fc.integer({ min: 1, max: 5 }),
      fc.uniqueArray(fc.nat({ max: 40 }), { maxLength: 10 }),
      (bytesPerBit, maxPeers, list) => {
        const extents = [...list].sort((a, b) => a - b);
        const bits = bitsPerExtent(bytesPerBit);
        const chunk = new Uint8Array(Math.ceil((41 * bits) / 32) * 4 * maxPeers);
        const { newlySet } = markExtents(chunk, 0, extents, {
          bmBytesPerBit: bytesPerBit,
          bmMaxPeers: maxPeers,
        });
        expect(newlySet).toBe(extents.length * bits * maxPeers);
        for (let slot = 0; slot < maxPeers; slot++) {
          for (let bit = 0; bit < 41 * bits; bit++) {
            const { byte, mask } = bitmapBytePosition(bit, slot, maxPeers);
            const set = ((chunk[byte] ?? 0) & mask) !== 0;
            if (set !== extents.includes(Math.floor(bit / bits)))
              throw new Error(`bit ${bit} of slot ${slot}`);
          }
        }
        expect(
          markExtents(chunk, 0, extents, { bmBytesPerBit: bytesPerBit, bmMaxPeers: maxPeers }).newlySet,
        ).toBe(0);
      },
    ),
    { numRuns: 60 },
  );
});

test('areas never overlap and lie inside the device', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 2 ** 11, max: 2 ** 31 }),
      fc.integer({ min: 1, max: 31 }),
      fc.constantFrom(4096, 65536, 1048576),
      fc.integer({ min: 1, max: 8 }),
      (sectors, maxPeers, bytesPerBit, alStripes) => {
        const deviceBytes = sectors * 512;
        const layout = computeLayout({
          deviceBytes,
          index: INDEX_INTERNAL,
          maxPeers,
          bytesPerBit,
          alStripes,
          alStripeSize4k: 8,
        });
        expect(layout.bitmapByte + layout.bitmapAreaBytes).toBe(layout.alByte);
        expect(layout.alByte + layout.alBytes).toBe(layout.superblockByte);
        expect(layout.superblockByte + 4096).toBeLessThanOrEqual(deviceBytes);
        expect(layout.usableSectors * 512).toBe(layout.bitmapByte);
        expect(bitmapBytes(layout.usableSectors, bytesPerBit, maxPeers)).toBeLessThanOrEqual(
          layout.bitmapAreaBytes,
        );
      },
    ),
  );
});

function printed(record: MetaRecord, slots: readonly Uint32Array[]): string {
  let text = '';
  const writer = new DumpWriter((bytes) => (text += Buffer.from(bytes).toString('latin1')));
  writer.text(
    dumpPreamble('v09', record, { mdOffset: 0, alOffset: 0, bmOffset: 0 }, false) + dumpBody('v09', record),
  );
  const part = wordsPerBuffer(slots.length);
  slots.forEach((words, slot) => {
    const printer = new BitmapSlotPrinter(writer, words.length, slots.length, slot);
    for (let at = 0; at < words.length; at += part) {
      const piece = words.subarray(at, at + part);
      printer.segment({ length: piece.length, words: piece, value: 0 });
    }
    printer.end();
  });
  writer.end();
  return text;
}

const slotWords = fc
  .array(fc.tuple(fc.constantFrom(0, 0xffffffff, 0x12345678, 7), fc.integer({ min: 1, max: 60 })), {
    maxLength: 30,
  })
  .map((runs) => runs.flatMap(([value, length]) => new Array<number>(length).fill(value)))
  .map((words) => Uint32Array.from(words.length % 2 === 0 ? words : [...words, 1]));

test('what was printed is parsed back, whole or in small pieces', async () => {
  await fc.assert(
    fc.property(
      block,
      fc.array(slotWords, { minLength: 1, maxLength: 4 }),
      fc.integer({ min: 1, max: 2000 }),
      (bytes, slots, piece) => {
        const record = decodeRecord('v09', bytes);
        record.bmMaxPeers = slots.length;
        record.effectiveSize %= 2 ** 50;
        const text = printed(record, slots);
        const found = slots.map(() => new Array<number>());
        let parsed: MetaRecord | undefined;
        let at = 0;
        parseDump(() => (at >= text.length ? undefined : text.slice(at, (at += piece))), {
          version: () => 'v09',
          start: () => undefined,
          header: (header) => (parsed = header),
          run: (slot, count, high, low) => {
            for (let i = 0; i < count; i++) found[slot]?.push(low, high);
          },
          bitmapsRead: () => undefined,
        });
        expect(found).toEqual(slots.map((words) => [...words]));
        for (const key of [
          'nodeId',
          'currentUuid',
          'flags',
          'members',
          'peers',
          'historyUuids',
          'effectiveSize',
          'bmBytesPerBit',
          'deviceUuid',
          'alStripes',
        ] as const)
          expect(parsed?.[key]).toEqual(record[key]);
      },
    ),
    { numRuns: 60 },
  );
});
