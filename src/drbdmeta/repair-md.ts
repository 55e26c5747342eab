/*
 * repair-md (metadata.md 9.10): moves meta data of a resized device, clears bits past its end, and makes the bitmap UUIDs
 * of the entries without a peer agree.
 */
import { hex64 } from '../metadata/dump-writer';
import { type MetaRecord } from '../metadata/meta-record';
import { clearSurplusBits } from './bitmap-rows';
import { bareUuid, dayZeroEntry, unusedEntries } from './day-zero';
import { timeKeeperOf } from './keep-file-time';
import { moveMetaData } from './move-meta-data';
import { closeMetaData, openMetaData, writeSuperblock, type MetaData } from './open-meta-data';
import { type Tool } from './tool';

export function repairMd(tool: Tool): number {
  let md = openMetaData(tool);
  if (md.found === 'last-known') {
    const status = moveMetaData(tool, md);
    closeMetaData(tool, md);
    if (status !== 0 || tool.options.dryRun) return status;
    md = openMetaData(tool);
  }
  if (md.found !== 'valid') {
    tool.io.stderr('No valid meta data found\n');
    closeMetaData(tool, md);
    return -1;
  }
  const putTimeBack = timeKeeperOf(tool.deviceName);
  const status = tool.format === 'v09' ? repair(tool, md) : 0;
  closeMetaData(tool, md);
  putTimeBack();
  return status;
}

function repair(tool: Tool, md: MetaData): number {
  const { io, options } = tool;
  const { record } = md;
  const surplus = clearSurplusBits(tool, md);
  if (surplus > 0)
    io.stderr(`${options.dryRun ? 'Found' : 'Cleared'} ${surplus} bitmap bits past the device end\n`);
  // Meta data have no node id before their first attach.
  const ownId = record.nodeId === -1 ? (options.nodeId ?? -1) : record.nodeId;
  const isChanged = [repairOwnEntry(tool, record, ownId), repairDayZero(tool, record, ownId)].includes(true);
  if (options.dryRun) return isChanged || surplus > 0 ? -1 : 0;
  if (!isChanged) return 0;
  io.stderr('Repairing metadata\n');
  if (writeSuperblock(tool, md)) return 0;
  io.stderr('update failed\n');
  return 1;
}

/** With a bitmap UUID for itself, the kernel module never finishes a resync as its source. */
function repairOwnEntry({ io, options }: Tool, record: MetaRecord, ownId: number): boolean {
  if ((options.nodeId ?? ownId) !== ownId) {
    io.stderr(`Node id ${ownId} of the meta data differs from --node-id=${options.nodeId}\n`);
    return false;
  }
  const own = record.peers[ownId];
  if (own === undefined || own.bitmapUuid === 0n) return false;
  io.stderr(`Own peer slot ${ownId} has bitmap UUID ${hex64(own.bitmapUuid)}, expected 0\n`);
  [own.bitmapUuid, own.bitmapDagtag] = [0n, 0n];
  return true;
}

/** An entry with 0 stays: it gets its UUID with the next new current UUID. */
function repairDayZero({ io }: Tool, record: MetaRecord, ownId: number): boolean {
  const expected = dayZeroEntry(record, ownId);
  if (expected === undefined || expected.bitmapUuid === 0n) return false;
  const wrong = unusedEntries(record, ownId).filter(
    (entry) => entry.bitmapUuid !== 0n && bareUuid(entry) !== bareUuid(expected),
  );
  for (const entry of wrong) {
    const node = record.peers.indexOf(entry);
    io.stderr(
      `Peer slot ${node} has "day0" UUID ${hex64(entry.bitmapUuid)}, expected ${hex64(expected.bitmapUuid)}\n`,
    );
    [entry.bitmapUuid, entry.bitmapDagtag] = [expected.bitmapUuid, expected.bitmapDagtag];
  }
  return wrong.length > 0;
}
