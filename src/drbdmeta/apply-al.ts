/*
 * apply-al (metadata.md 6.4): what the activity log had active when the node went down is out of sync.
 * Order on disk: bitmap, activity log, superblock, each on stable storage before the next. Repeating it is harmless.
 */
import { AL_BLOCK_BYTES, alBlocks, writesThatEmpty } from '../metadata/activity-log';
import { bitmapBytes, roundUp } from '../metadata/layout';
import { hasCounters } from '../metadata/meta-record';
import { DeviceFlag, MAGIC_08 } from '../metadata/superblock-flags';
import { clearSurplusBits, usedBytes } from './bitmap-rows';
import { fillBitmap } from './initialize-bitmap';
import { timeKeeperOf } from './keep-file-time';
import { markHotExtents } from './mark-hot-extents';
import { sizeText } from './number-text';
import { closeMetaData, openMetaData, writeSuperblock, type MetaData } from './open-meta-data';
import { readLog } from './read-activity-log';
import { type Tool } from './tool';

const CRASHED_WITHOUT_LOG = DeviceFlag.PRIMARY_IND | DeviceFlag.CRASHED_PRIMARY | DeviceFlag.AL_DISABLED;

export function applyAl(tool: Tool): number {
  const putTimeBack = timeKeeperOf(tool.deviceName);
  const md = openMetaData(tool);
  const status = md.found === 'valid' ? apply(tool, md) : noMetaData(tool);
  closeMetaData(tool, md);
  putTimeBack();
  return status;
}

function noMetaData(tool: Tool): number {
  tool.io.stderr('No valid meta data found\n');
  return -1;
}

function apply(tool: Tool, md: MetaData): number {
  if (tool.format === 'v06') {
    tool.io.stderr('apply-al only implemented for DRBD >= 0.7\n');
    return -1;
  }
  const { record } = md;
  if ((record.flags & CRASHED_WITHOUT_LOG) === CRASHED_WITHOUT_LOG) return markEverything(tool, md);
  const log = readLog(tool, md);
  const flags = hasCounters(tool.format) ? (record.counters[0] ?? 0) : record.flags;
  const wasPrimary = (flags & DeviceFlag.PRIMARY_IND) !== 0;
  let { reinitialize } = log;
  if (log.error !== 0) {
    if (wasPrimary) return log.error;
    if (!hasCounters(tool.format)) {
      tool.io.stderr('Error ignored, no need to apply the AL\n');
      reinitialize = true;
    }
  }
  if (log.extents !== undefined && wasPrimary) mark(tool, md, log.extents);
  if (reinitialize && !hasCounters(tool.format)) emptyLog(md, wasPrimary);
  return hasCounters(tool.format) ? 0 : setClean(tool, md);
}

function markEverything(tool: Tool, md: MetaData): number {
  tool.io.stderr(
    'Activity log was disabled, and this node did not stop cleanly as primary.\n' +
      'Marking the whole device out-of-sync in all bitmap slots.\n',
  );
  // Whole blocks, so that a bitmap whose last block the device cuts short is refused before anything is written.
  fillBitmap(tool, md.device, md.layout.bitmapByte, roundUp(usedBytes(md), 4096), 'set-all');
  if (tool.format === 'v09') clearSurplusBits(tool, md);
  emptyLog(md, true);
  return setClean(tool, md);
}

/** `-vv` and `--dry-run` show one write, as DRBD's drbdmeta does. */
function emptyLog({ record, device, layout }: MetaData, wasPrimary: boolean): void {
  const [label, length] = ['md_initialize_common:AL', alBlocks(record) * AL_BLOCK_BYTES];
  device.checkArea(label, length, layout.alByte);
  if (!device.announce(label, length, layout.alByte)) return;
  for (const { at, bytes } of writesThatEmpty(record, wasPrimary)) {
    device.flush();
    device.write('', bytes, layout.alByte + at);
  }
}

function mark(tool: Tool, md: MetaData, extents: Uint32Array): void {
  if (extents.length === 0) {
    tool.io.stderr('Nothing to do.\n');
    return;
  }
  const { record } = md;
  const bytes = bitmapBytes(record.effectiveSize, record.bmBytesPerBit, record.bmMaxPeers);
  const newlySet = markHotExtents(tool, md, extents, bytes);
  const kib = newlySet * (record.bmBytesPerBit / 1024);
  tool.io.stderr(`Marked additional ${sizeText(kib)} as out-of-sync based on AL.\n`);
}

function setClean(tool: Tool, md: MetaData): number {
  const { record } = md;
  if ((record.flags & DeviceFlag.AL_CLEAN) !== 0 && record.magic === MAGIC_08) return 0;
  record.flags = (record.flags | DeviceFlag.AL_CLEAN) >>> 0;
  if (tool.format === 'v08') record.magic = MAGIC_08;
  if (writeSuperblock(tool, md, true)) return 0;
  tool.io.stderr('update of super block flags failed\n');
  return 1;
}
