/*
 * create-md on meta data of another format (metadata.md 12). Bitmap and activity log stay in place where they can. A bitmap
 * that cannot is created anew: empty if the old one was, otherwise with all bits set.
 */
import { initializedActivityLog } from '../metadata/activity-log';
import { invalidated, trackedSlot } from '../metadata/bookmark';
import { convertRecord } from '../metadata/format-conversion';
import { encodeRecord, type Format, type MetaRecord } from '../metadata/meta-record';
import { ownerOf } from '../metadata/slot-owners';
import { DEFAULT_BYTES_PER_BIT, DeviceFlag, hasLogToApply, PeerFlag } from '../metadata/superblock-flags';
import { dirtySlots } from './bitmap-rows';
import { initializeBitmap } from './initialize-bitmap';
import { layoutOf, type MetaData } from './open-meta-data';
import { counted, requireFixedGeometry, requireRoomForData } from './room-for-data';
import { droppedBitsText, slotForV08, slotText } from './slot-for-v08';
import { confirm, refuse, type Tool } from './tool';

export interface Found {
  readonly format: Format;
  readonly record: MetaRecord;
}

/** What a conversion is going to write. */
export interface Conversion {
  readonly from: Found;
  readonly record: MetaRecord;
  /** `skip`: the bitmap stays. */
  readonly bitmap: 'skip' | 'automatic' | 'set-all';
  readonly hasNewLog: boolean;
}

/** Asks and refuses, but writes nothing. */
export function planConversion(tool: Tool, md: MetaData, from: Found): Conversion {
  if (from.format === 'v09' && tool.format === 'v07')
    refuse(10, 'Refusing to convert v09 meta data to v07.\n');
  if (from.format === 'v09') return planForV08(tool, md, from);
  const { record, remarks } = convertRecord(from.record, from.format, tool.format);
  for (const remark of remarks) tool.io.stdout(remark);
  return { from, record, bitmap: 'skip', hasNewLog: false };
}

const oldBitmap = (tool: Tool, { device }: MetaData, { record }: Found) => ({
  device,
  record,
  layout: layoutOf(tool, record, device.size),
});

function planForV08(tool: Tool, md: MetaData, from: Found): Conversion {
  const old = from.record;
  const slot = slotForV08(tool, old, 'meta data');
  const { record } = convertRecord(
    old,
    'v09',
    'v08',
    slot === undefined ? undefined : old.peers[ownerOf(old, slot)],
  );
  const canStay = old.bmBytesPerBit === DEFAULT_BYTES_PER_BIT && old.bmMaxPeers === 1 && trackedSlot(old) < 0;
  const bitmap = canStay ? 'skip' : replaceBitmap(tool, md, from, slot);
  requireRoomForData(tool, record, md.device.size, {
    subject: `The ${DEFAULT_BYTES_PER_BIT} byte bitmap`,
    note: 'DRBD 8.4 would refuse to attach that, or truncate the device.',
    verdict:
      'Reducing the data area means resizing the DRBD device, which\n' +
      'takes DRBD 9: do it before you convert the meta data.\nConversion refused.',
  });
  return { from, record, bitmap, hasNewLog: false };
}

function replaceBitmap(
  tool: Tool,
  md: MetaData,
  from: Found,
  kept: number | undefined,
): Conversion['bitmap'] {
  const { io, options } = tool;
  const { record: old } = from;
  const { bmBytesPerBit, bmMaxPeers } = old;
  const unsupported = 'not supported by DRBD 8.4 and older,\n';
  if (bmBytesPerBit !== DEFAULT_BYTES_PER_BIT)
    io.stderr(`Bitmap block size ${bmBytesPerBit} is ${unsupported}`);
  if (bmMaxPeers > 1) io.stderr(`Bitmap slots for ${bmMaxPeers} peers are ${unsupported}`);
  io.stderr(`re-creating the bitmap with ${DEFAULT_BYTES_PER_BIT} bytes per bit.\n`);
  if (bmMaxPeers > 1 && kept !== undefined) io.stderr(`keeping ${slotText(old, kept)}\n`);
  if (options.initializeBitmap !== undefined) return 'automatic';
  const dirty = dirtySlots(oldBitmap(tool, md, from));
  // The bookmark's slot says nothing of what a peer lacks.
  const isOutOfSync =
    kept === undefined
      ? dirty.size > 0 || trackedSlot(old) >= 0
      : dirty.has(kept) || kept === trackedSlot(old);
  if (isOutOfSync)
    return askForFullSync(
      tool,
      'A few out-of-sync blocks become a resync of the whole device.\n' +
        'Bring the device in sync while still running DRBD 9 instead,\nthen convert the meta data.',
    );
  for (const slot of [...dirty].toSorted((one, two) => one - two)) io.stderr(droppedBitsText(old, slot));
  return 'automatic';
}

function askForFullSync(tool: Tool, reason: string): 'set-all' {
  if (confirm(tool, `${reason}\nMark the whole device out of sync?`)) return 'set-all';
  tool.io.stdout('Operation cancelled.\n');
  return refuse(1);
}

/** For `--al-stripes` and `--al-stripe-size-kB` that differ from what the meta data have. Another size moves the bitmap. */
export function withNewLog(
  tool: Tool,
  md: MetaData,
  plan: Conversion,
  wanted: Readonly<MetaRecord>,
): Conversion {
  const { alStripes, alStripeSize4k } = wanted;
  const record = { ...plan.record, alStripes, alStripeSize4k };
  const log = `${counted(alStripes, 'stripe')} of ${alStripeSize4k * 4} KB`;
  requireFixedGeometry(tool, record);
  requireRoomForData(tool, record, md.device.size, {
    subject: `An activity log of ${log}`,
    verdict: 'Conversion refused.',
  });
  tool.io.stderr(`re-creating the activity log with ${log}\n`);
  // The extents of a log that was not applied are out of sync too.
  const losesLog = hasLogToApply(record.flags);
  const asks = tool.options.initializeBitmap === undefined && plan.bitmap !== 'set-all';
  const isOutOfSync =
    asks && (losesLog || (plan.bitmap === 'skip' && dirtySlots(oldBitmap(tool, md, plan.from)).size > 0));
  const bitmap = isOutOfSync
    ? askForFullSync(
        tool,
        'The activity log takes its room next to the bitmap, so another\n' +
          'geometry moves the bitmap, and the out-of-sync blocks it tracks\n' +
          'become a resync of the whole device.  Without --al-stripes and\n--al-stripe-size the conversion keeps them.',
      )
    : plan.bitmap;
  return { ...plan, record, bitmap: bitmap === 'skip' ? 'automatic' : bitmap, hasNewLog: true };
}

/** `md` has the converted record and its layout already; its superblock is written afterwards. */
export function rewriteLogAndBitmap(tool: Tool, md: MetaData, { from, bitmap, hasNewLog }: Conversion): void {
  const asked = tool.options.initializeBitmap;
  if (asked === undefined && bitmap === 'skip') return;
  if (hasNewLog || asked !== 'skip') demandFullSync(md, from);
  if (hasNewLog)
    md.device.write('md_initialize_common:AL', initializedActivityLog(md.record), md.layout.alByte);
  if (asked === 'skip' && bitmap !== 'skip')
    tool.io.stderr(
      'skipping the bitmap initialization even though the bitmap\ngeometry changed: the bitmap area holds stale bits now\n',
    );
  initializeBitmap(tool, md, bitmap);
}

/** A power cut while the bitmap is rewritten leaves the old meta data, which then do not rely on it. */
function demandFullSync({ device, layout }: MetaData, { format, record }: Found): void {
  if (format === 'v07') return;
  const peers = record.peers.map((peer) => ({ ...peer, flags: peer.flags | PeerFlag.FULL_SYNC }));
  const flags = format === 'v08' ? record.flags | DeviceFlag.FULL_SYNC : record.flags;
  device.write(
    '',
    encodeRecord(format, { ...record, ...invalidated(record), peers, flags }),
    layout.superblockByte,
  );
  device.flush();
}
