/*
 * The bitmap's part of a conversion between v08 and v09. The reference leaves its bytes where they are, which loses
 * out-of-sync bits wherever the two formats read them differently.
 */
import { onlyPeerOf } from '../metadata/format-conversion';
import { bitmapBytes } from '../metadata/layout';
import { encodeRecord, type Format, type MetaRecord } from '../metadata/meta-record';
import { DEFAULT_BYTES_PER_BIT, DeviceFlag, PeerFlag } from '../metadata/superblock-flags';
import { alignedBuffer } from './aligned-buffer';
import { layoutOf, type MetaData } from './open-meta-data';
import { refuse, type Tool } from './tool';

const LABEL = 'convert_bitmap';
const PART_BYTES = 1 << 20;

/** Ends the command if v08 has no place for what these v09 meta data hold. */
export function requireRoomInV08(tool: Tool, old: Readonly<MetaRecord>): void {
  const nodeIds = old.peers.flatMap(({ bitmapIndex }, nodeId) => (bitmapIndex >= 0 ? [nodeId] : []));
  if (nodeIds.length > 1)
    refuse(
      20,
      `${tool.deviceName} has bitmaps for the node ids ${nodeIds.join(', ')}, and v08 has room for one peer.\n` +
        "Remove the other peers first: 'drbdadm forget-peer RESOURCE:PEER'. Nothing was changed.\n",
    );
  if (old.bmBytesPerBit !== DEFAULT_BYTES_PER_BIT)
    refuse(
      20,
      `${tool.deviceName} has a bitmap-block-size of ${old.bmBytesPerBit}, and v08 knows only 4096.\n` +
        'Replace the meta data in place of converting them, and resync in full. Nothing was changed.\n',
    );
}

/** `md` has the converted record and its layout already; its superblock is written afterwards. */
export function convertBitmap(tool: Tool, md: MetaData, old: Readonly<MetaRecord>, from: Format): void {
  if (from === 'v08' && tool.format === 'v09' && (old.flags & DeviceFlag.FULL_SYNC) !== 0) {
    // In v09 the flag belongs to a node id, and the peer's is not known here.
    const ones = alignedBuffer(PART_BYTES).fill(0xff);
    writeParts(
      md,
      partsOf(md).map(({ bytes }) => ones.subarray(0, bytes)),
    );
  }
  if (from === 'v09' && tool.format === 'v08' && old.bmMaxPeers > 1) {
    const parts = readOnlySlot(tool, md, old);
    demandFullSync(md, old);
    writeParts(md, parts);
  }
}

/** The new bitmap, as far as it means anything. */
function partsOf({ record, layout }: MetaData): readonly { readonly at: number; readonly bytes: number }[] {
  const total = Math.min(bitmapBytes(record.effectiveSize, record.bmBytesPerBit, 1), layout.bitmapAreaBytes);
  return Array.from({ length: Math.ceil(total / PART_BYTES) }, (_, index) => ({
    at: index * PART_BYTES,
    bytes: Math.min(PART_BYTES, total - index * PART_BYTES),
  }));
}

/** All of it before anything is written: the new bitmap lies inside the old one. */
function readOnlySlot(tool: Tool, md: MetaData, old: Readonly<MetaRecord>): readonly Uint8Array[] {
  const { bitmapByte, bitmapAreaBytes } = layoutOf(tool, old, md.device.size);
  const slots = old.bmMaxPeers;
  const slot = Math.max(onlyPeerOf(old).bitmapIndex, 0);
  const buffer = alignedBuffer(PART_BYTES * slots);
  const interleaved = new Uint32Array(buffer.buffer, buffer.byteOffset, buffer.length / 4);
  return partsOf(md).map(({ at, bytes }) => {
    const stored = Math.max(0, Math.min(bytes * slots, bitmapAreaBytes - at * slots));
    md.device.read(LABEL, buffer.fill(0).subarray(0, stored), bitmapByte + at * slots);
    const words = new Uint32Array(bytes / 4).map((_, word) => interleaved[word * slots + slot] ?? 0);
    return new Uint8Array(words.buffer);
  });
}

/** A power cut while the bitmap is rewritten leaves v09 meta data that do not rely on it. */
function demandFullSync({ device, layout }: MetaData, old: Readonly<MetaRecord>): void {
  const peers = old.peers.map((peer) => ({ ...peer, flags: peer.flags | PeerFlag.FULL_SYNC }));
  device.write(LABEL, encodeRecord('v09', { ...old, peers }), layout.superblockByte);
  device.flush();
}

function writeParts({ device, layout }: MetaData, parts: readonly Uint8Array[]): void {
  parts.forEach((part, index) => device.write(LABEL, part, layout.bitmapByte + index * PART_BYTES));
}
