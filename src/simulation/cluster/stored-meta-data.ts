/** The meta-data that a power cut at this moment would leave. They are read at every completion, and decoded only when they have changed. */
import { crc32c } from 'node:zlib';
import { replayActivityLog } from '../../metadata/activity-log-replay';
import { bitmapBytePosition, EXTENT_SECTORS } from '../../metadata/bitmap-geometry';
import { INDEX_INTERNAL, SECTOR, superblockByte } from '../../metadata/layout';
import { decodeRecord } from '../../metadata/meta-record';
import { type Superblock09 } from '../../metadata/superblock-09';
import { DeviceFlag, PeerFlag, SUPERBLOCK_BYTES } from '../../metadata/superblock-flags';
import { layoutFor } from '../metadata-tool';
import { type DiskMedium } from '../world/disk-medium';
import { sameUuid } from '../../engine/model/lineage';
import { unusedBitmapIndex } from '../../engine/model/meta-data';

interface Decoded<T> {
  readonly bytes: Uint8Array;
  readonly value: T;
}

const decoded = <T>(last: Decoded<T> | undefined, bytes: Uint8Array, decode: () => T): Decoded<T> =>
  last !== undefined && Buffer.compare(last.bytes, bytes) === 0 ? last : { bytes, value: decode() };

export class StoredMetaData {
  private lastSuperblock: Decoded<Superblock09> | undefined;
  private lastLog: Decoded<readonly number[]> | undefined;

  /** `end`: the size of the disk at whose end they lie. */
  constructor(
    private readonly medium: DiskMedium,
    private readonly end: () => number,
  ) {}

  get superblock(): Superblock09 {
    const bytes = this.read(superblockByte(this.end(), INDEX_INTERNAL), SUPERBLOCK_BYTES);
    return (this.lastSuperblock = decoded(this.lastSuperblock, bytes, () => decodeRecord('v09', bytes)))
      .value;
  }

  /** For each of these blocks, after `apply-al`. */
  areOutOfSync(nodeId: number, blocks: readonly number[], dayZero?: bigint): boolean[] {
    const { superblock } = this;
    const { bitmapIndex: own = -1, flags = 0 } = superblock.peers[nodeId] ?? {};
    const bitmapIndex = dayZero === undefined ? own : indexSince(superblock, nodeId, dayZero);
    if (bitmapIndex < 0 || (flags & PeerFlag.FULL_SYNC) !== 0 || crashCostsFullSync(superblock))
      return blocks.map(() => true);
    const { bitmapByte, alByte, alBytes } = layoutFor(this.end(), INDEX_INTERNAL, superblock);
    let hot: readonly number[] | undefined;
    return blocks.map((block) => {
      const { byte, mask } = bitmapBytePosition(block, bitmapIndex, superblock.bmMaxPeers);
      if (((this.read(bitmapByte + byte, 1)[0] ?? 0) & mask) !== 0) return true;
      hot ??= this.hotExtents(superblock, alByte, alBytes);
      return hot.includes(Math.floor((block * superblock.bmBytesPerBit) / SECTOR / EXTENT_SECTORS));
    });
  }

  private hotExtents(superblock: Superblock09, offset: number, length: number): readonly number[] {
    if ((superblock.flags & DeviceFlag.PRIMARY_IND) === 0) return [];
    const bytes = this.read(offset, length);
    const replay = (): number[] => [
      ...replayActivityLog(bytes, superblock, crc32c, () => undefined).hotExtents,
    ];
    return (this.lastLog = decoded(this.lastLog, bytes, replay)).value;
  }

  private read(offset: number, length: number): Uint8Array {
    const bytes = Buffer.allocUnsafe(length);
    this.medium.readStable(offset, bytes);
    return bytes;
  }
}

/** Under `al-updates no`, the attach after a crash sets all bits of a Primary, and of a Secondary beside a third node. */
function crashCostsFullSync({ flags, peers, nodeId }: Superblock09): boolean {
  const withoutLog = DeviceFlag.PRIMARY_IND | DeviceFlag.AL_DISABLED;
  if ((flags & withoutLog) !== withoutLog) return false;
  const others = peers.filter((slot, node) => node !== nodeId && slot.flags !== 0);
  return (flags & DeviceFlag.CRASHED_PRIMARY) !== 0 || others.length > 1;
}

/** The bitmap that resyncs a node whose thin disk was replaced, and is at the UUID of day 0 again. -1: none, so it is synced as a whole. */
function indexSince(superblock: Superblock09, nodeId: number, dayZero: bigint): number {
  const { peers, currentUuid } = superblock;
  const own = peers[nodeId];
  const countsFromThere = (uuid: bigint): boolean => sameUuid(uuid, dayZero);
  if (own === undefined || countsFromThere(own.bitmapUuid || currentUuid)) return own?.bitmapIndex ?? -1;
  const other = peers.find(({ bitmapUuid }) => countsFromThere(bitmapUuid));
  if (other === undefined) return -1;
  return other.bitmapIndex < 0 ? unusedBitmapIndex(superblock) : other.bitmapIndex;
}
