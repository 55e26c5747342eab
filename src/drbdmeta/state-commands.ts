/*
 * The small commands: dstate, outdate, invalidate, device UUID, wipe-md, forget-peer (metadata.md 9.3 to 9.8).
 */
import { hasCounters, type MetaRecord } from '../metadata/meta-record';
import { DeviceFlag, PeerFlag, SUPERBLOCK_BYTES } from '../metadata/superblock-flags';
import { unusedSlots } from '../metadata/slot-owners';
import { clearSurplusBits, copySlot } from './bitmap-rows';
import { dayZeroEntry } from './day-zero';
import { forgetVoter, isVoteFor, removeVotes, type Vote } from '../host-files/votes/vote-files';
import { deleteLastKnown } from './last-known-size';
import { noMetaDataText } from './dump-superblock';
import { closeMetaData, openMetaData, uuidText, writeSuperblock, type MetaData } from './open-meta-data';
import { confirm, refuse, type Tool } from './tool';

/** Runs `use` on valid meta data and closes; -1 (no message) without valid meta data. */
function onValid(tool: Tool, use: (md: MetaData) => number): number {
  const md = openMetaData(tool);
  const status = md.found === 'valid' ? use(md) : -1;
  closeMetaData(tool, md);
  return status;
}

function update(tool: Tool, md: MetaData): number {
  if (writeSuperblock(tool, md)) return 0;
  tool.io.stderr('update failed\n');
  return 1;
}

export function dstate(tool: Tool): number {
  const md = openMetaData(tool);
  if (md.found === 'valid') tool.io.stdout(`${storedDiskState(md.record.flags)}\n`);
  else tool.io.stderr(noMetaDataText(tool, md));
  closeMetaData(tool, md);
  return md.found === 'valid' ? 0 : -1;
}

function storedDiskState(flags: number): string {
  if ((flags & DeviceFlag.CONSISTENT) === 0) return 'Inconsistent';
  if ((flags & DeviceFlag.WAS_UP_TO_DATE) === 0) return 'Outdated';
  return (flags & DeviceFlag.PEER_OUT_DATED) !== 0 ? 'UpToDate' : 'Consistent';
}

export function outdate(tool: Tool): number {
  return onValid(tool, (md) => {
    const { record } = md;
    if (hasCounters(tool.format)) {
      tool.io.stderr('Can not outdate GC based meta data!\n');
      return inconsistent(tool);
    }
    if ((record.flags & DeviceFlag.CONSISTENT) === 0) return inconsistent(tool);
    record.flags = (record.flags & ~DeviceFlag.WAS_UP_TO_DATE) >>> 0;
    return update(tool, md);
  });
}

function inconsistent(tool: Tool): number {
  tool.io.stderr('Device is inconsistent.\n');
  return 5;
}

export function invalidate(tool: Tool): number {
  return onValid(tool, (md) => {
    markInvalid(tool, md.record);
    return update(tool, md);
  });
}

function markInvalid(tool: Tool, record: MetaRecord): void {
  const { CONSISTENT, WAS_UP_TO_DATE, FULL_SYNC } = DeviceFlag;
  switch (tool.format) {
    case 'v06':
    case 'v07':
      record.counters[0] = (((record.counters[0] ?? 0) & ~CONSISTENT) | FULL_SYNC) >>> 0;
      return;
    case 'v08':
      record.flags = ((record.flags & ~(CONSISTENT | WAS_UP_TO_DATE)) | FULL_SYNC) >>> 0;
      return;
    case 'v09':
      record.flags = (record.flags & ~(CONSISTENT | WAS_UP_TO_DATE)) >>> 0;
      for (const peer of record.peers) peer.flags = (peer.flags | PeerFlag.FULL_SYNC) >>> 0;
  }
}

export function readDevUuid(tool: Tool): number {
  return onValid(tool, (md) => {
    tool.io.stdout(`${uuidText(md.record.deviceUuid)}\n`);
    return 0;
  });
}

export function writeDevUuid(tool: Tool): number {
  const [text] = tool.args;
  if (text === undefined) return refuse(10, 'Required Argument missing\n');
  return onValid(tool, (md) => {
    const digits = /^\s*(?:0[xX](?=[0-9a-fA-F]))?([0-9a-fA-F]+)/.exec(text)?.[1] ?? '0';
    const uuid = BigInt(`0x${digits}`);
    md.record.deviceUuid = uuid >= 1n << 64n ? (1n << 64n) - 1n : uuid;
    return update(tool, md);
  });
}

export function wipeMd(tool: Tool): number {
  const md = openMetaData(tool);
  const status = wipe(tool, md);
  closeMetaData(tool, md);
  return status;
}

function wipe(tool: Tool, md: MetaData): number {
  const { io } = tool;
  if (md.found === 'none') {
    io.stderr('There appears to be no drbd meta data to wipe out?\n');
    return 0;
  }
  if (!confirm(tool, 'Do you really want to wipe out the DRBD meta data?')) {
    io.stdout('Operation cancelled.\n');
    return 1;
  }
  io.stdout('Wiping meta data...\n');
  md.device.write('meta_wipe_md', new Uint8Array(SUPERBLOCK_BYTES), md.layout.superblockByte);
  md.device.flush();
  io.stdout('DRBD meta data block successfully wiped out.\n');
  // The reference deletes it even with --dry-run.
  if (tool.options.dryRun) return 0;
  deleteLastKnown(tool);
  deleteVote(tool, md);
  return 0;
}

/** The minor alone may be another resource's by now, and the UUID alone a clone's. */
const isVoteOf =
  ({ minor }: Tool, { record }: MetaData) =>
  (vote: Vote): boolean => {
    const known = [
      record.currentUuid,
      ...record.peers.map((peer) => peer.bitmapUuid),
      ...record.historyUuids,
    ];
    return vote.minor === minor && known.some((uuid) => isVoteFor(vote, uuid));
  };

function deleteVote(tool: Tool, md: MetaData): void {
  if (tool.host.votesFolder !== undefined) removeVotes(tool.host.votesFolder, isVoteOf(tool, md));
}

export function forgetPeer(tool: Tool): number {
  return onValid(tool, (md) => {
    const node = tool.options.nodeId ?? 0;
    const { record } = md;
    const peer = record.peers[node];
    if (tool.format !== 'v09' || peer === undefined) return refuse(10, `forget-peer needs v09 meta data\n`);
    if (tool.host.votesFolder !== undefined && !tool.options.dryRun)
      forgetVoter(tool.host.votesFolder, isVoteOf(tool, md), node, record.nodeId);
    const slot = peer.bitmapIndex;
    const source = slot >= 0 && slot < record.bmMaxPeers ? fillFreedSlot(tool, md, slot) : undefined;
    const { bitmapUuid = 0n, bitmapDagtag = 0n } = dayZeroEntry(record) ?? {};
    Object.assign(peer, { bitmapIndex: -1, flags: 0, bitmapUuid, bitmapDagtag });
    const status = update(tool, md);
    // Until the superblock was written, the peer's own bits were still needed.
    if (status === 0 && source !== undefined) copySlot(md, source, slot, false);
    return status;
  });
}

/** An unused slot holds all changes since day 0. Returns the slot that they were taken from. */
function fillFreedSlot(tool: Tool, md: MetaData, slot: number): number | undefined {
  const [source] = unusedSlots(md.record);
  tool.io.stderr(
    source === undefined
      ? `No day0 bitmap slot to copy: setting all bits of the freed slot ${slot}\n`
      : `Copying day0 bitmap slot ${source} to the freed slot ${slot}\n`,
  );
  copySlot(md, source, slot, true);
  if (source === undefined) clearSurplusBits(tool, md);
  return source;
}
