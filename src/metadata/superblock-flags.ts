/*
 * Magic numbers, flag bits and limits of the superblock (metadata.md 2).
 */

export const SUPERBLOCK_BYTES = 4096;
/** Node-id slots of a v09 superblock. */
export const NODE_SLOTS = 32;
/** Largest number of bitmap slots (max-peers). */
export const MAX_PEERS = 31;
export const DEFAULT_AL_EXTENTS = 257;
export const DEFAULT_BYTES_PER_BIT = 4096;
export const MAX_BYTES_PER_BIT = 1 << 20;
/** current_uuid of meta data that never saw a data generation (metadata.md 3). */
export const UUID_JUST_CREATED = 4n;

export const MAGIC_06 = 0x83740269;
export const MAGIC_07 = 0x8374026a;
export const MAGIC_08 = 0x8374026b;
export const MAGIC_08_UNCLEAN = 0x8374026c;
export const MAGIC_09 = 0x8374026d;

/** Device flags (superblock offset 56). */
export const DeviceFlag = {
  CONSISTENT: 0x001,
  PRIMARY_IND: 0x002,
  /** v07 and v08 only. */
  CONNECTED_IND: 0x004,
  /** v07 and v08 only. */
  FULL_SYNC: 0x008,
  WAS_UP_TO_DATE: 0x010,
  /** v08 only: the peer is outdated or inconsistent. */
  PEER_OUT_DATED: 0x020,
  CRASHED_PRIMARY: 0x040,
  AL_CLEAN: 0x080,
  AL_DISABLED: 0x100,
  PRIMARY_LOST_QUORUM: 0x200,
  HAVE_QUORUM: 0x400,
  /** Ours alone; the kernel module and its tools leave it as it is. See `Device.mayLackWrites`. */
  MAY_LACK_WRITES: 0x10000000,
} as const;

/** Which generation MAY_LACK_WRITES belongs to (generation-mark.ts). */
export const GENERATION_TAG = 0x0ff00000;

/** Ours alone, in the device flags (sector-size.ts). */
export const SECTOR_SIZE_TAG = 0x60000000;

/** Ours alone, in the flags of a node-id slot (bitmap-basis.ts). */
export const BASIS_TAG = 0x7ffe0000;

/** Flags of a v09 node-id slot. HAVE_BITMAP exists in memory only and is never written. */
export const PeerFlag = {
  CONNECTED: 0x1,
  OUTDATED: 0x2,
  FENCING: 0x4,
  FULL_SYNC: 0x8,
  DEVICE_SEEN: 0x10,
  /** These two are the kernel module's, and count only with their `Feature`. */
  DIVERGENCE_BITMAP: 0x20,
  BITMAP_AUTHORITATIVE: 0x40,
  NODE_EXISTS: 0x10000,
  HAVE_BITMAP: 0x80000000,
} as const;

/** Each promises that whoever wrote the superblock has maintained something: two flags of the peers, and the bookmark. */
export const Feature = { DIVERGENCE_BITMAP: 1n, BITMAP_AUTHORITATIVE: 2n, BOOKMARK: 4n } as const;
/** drbdmeta keeps all three, since nothing that it does makes one untrue. The engine keeps only BOOKMARK. */
export const KNOWN_FEATURES = 7n;

/** After a Primary's crash, only the activity log knows of its last writes, until `apply-al`. */
export const hasLogToApply = (flags: number): boolean =>
  (flags & (DeviceFlag.PRIMARY_IND | DeviceFlag.AL_CLEAN)) === DeviceFlag.PRIMARY_IND;
