/**
 * Opening a backing disk and its meta-data with the checks of engine.md 9.1 and metadata.md 2.5, up to and without the
 * first state change of an attach. Failures carry the code of a configuration request and its info text.
 */
import { ErrorCode } from '../../contract/codes';
import { alBlocks } from '../../metadata/activity-log';
import { bookmarkInUse } from '../../metadata/bookmark';
import {
  alSectors,
  bitmapBytes,
  FIXED_AREA_BYTES,
  INDEX_INTERNAL,
  INDEX_V07_INTERNAL,
  placeLayout,
  superblockByte,
} from '../../metadata/layout';
import { decodeSuperblock09, type Superblock09 } from '../../metadata/superblock-09';
import { isLegalBytesPerBit } from '../../metadata/superblock-check';
import {
  DeviceFlag,
  Feature,
  MAGIC_07,
  MAGIC_08,
  MAGIC_08_UNCLEAN,
  MAGIC_09,
  PeerFlag,
  SUPERBLOCK_BYTES,
} from '../../metadata/superblock-flags';
import { type DiskOpenFailure, type Disks } from '../ports';
import { BackingDevice, type BackingOwner, type OpenedDisks } from './backing-device';
import { type Done } from './disk-batch';
import { DiskWatch, type WatchedDisk } from './disk-watch';

export interface AttachRequest {
  readonly dataPath: string;
  /** Equal to `dataPath` for internal meta-data. */
  readonly metaPath: string;
  /** INDEX_INTERNAL, INDEX_FLEX_EXTERNAL or an index from 0 on (layout.ts). */
  readonly metaIndex: number;
  readonly minor: number;
  readonly nodeId: number;
  /** Sectors of the disk option `size`, 0 = all. */
  readonly diskSize: number;
  /** Sectors of the device as it is now (diskless), 0 = unknown. */
  readonly currentSize: number;
  readonly firstTransaction: number;
}
export interface AttachFailure {
  /** An `ErrorCode`. */
  readonly code: number;
  readonly info?: string | undefined;
}
export interface AttachWaiter {
  onBackingOpened(backing: BackingDevice): void;
  /** Everything that was opened is closed again. */
  onAttachFailed(failure: AttachFailure): void;
}

/** Opens and checks; the bitmap is not loaded yet. */
export function openBacking(
  disks: Disks,
  owner: BackingOwner,
  request: AttachRequest,
  waiter: AttachWaiter,
): DiskWatch {
  const { dataPath, metaPath, metaIndex, minor } = request;
  const watch = new DiskWatch(owner);
  const opened: WatchedDisk[] = [];
  const fail = (failure: AttachFailure): void => {
    const disk = opened.pop();
    if (disk === undefined) waiter.onAttachFailed(failure);
    else disk.close({ onDiskDone: () => fail(failure) });
  };
  const open = (path: string, claim: string, codes: OpenCodes, next: (disk: WatchedDisk) => void): void =>
    watch.open(disks, path, claim, {
      onDiskOpened: (disk) => {
        opened.push(disk);
        next(disk);
      },
      onDiskOpenFailed: (failure) => fail({ code: codes[failure.kind] }),
    });
  const readSuperblock = (dataDisk: WatchedDisk, metaDisk: WatchedDisk): void => {
    const at = superblockByte(metaDisk.size, metaIndex);
    if (at < 0 || at + SUPERBLOCK_BYTES > metaDisk.size) return fail({ code: ErrorCode.MetaDeviceTooSmall });
    const bytes = new Uint8Array(SUPERBLOCK_BYTES);
    const onDiskDone: Done = (error) => {
      if (error !== 0) return fail({ code: ErrorCode.MetaIo });
      const superblock = decodeSuperblock09(bytes);
      const result = check(owner, request, { dataDisk, metaDisk, superblock }, at);
      if (result instanceof BackingDevice) waiter.onBackingOpened(result);
      else if (owner.recovery === undefined || superblock.magic === MAGIC_09) fail(result);
      else lookAtPresentEnd(dataDisk, metaDisk, result);
    };
    metaDisk.read(at, bytes, { onDiskDone });
  };
  /** The disk has the size that the last daemon recorded. If it has grown, that daemon may have moved the meta-data afterwards. */
  const lookAtPresentEnd = (dataDisk: WatchedDisk, metaDisk: WatchedDisk, failure: AttachFailure): void => {
    const recorded = metaDisk.size;
    metaDisk.refreshSize({
      onDiskDone: () => (metaDisk.size > recorded ? readSuperblock(dataDisk, metaDisk) : fail(failure)),
    });
  };
  open(dataPath, `minor ${minor}`, openCodes.data, (dataDisk) => {
    const isInternal = metaIndex === INDEX_INTERNAL || metaIndex === INDEX_V07_INTERNAL;
    if (isInternal !== (metaPath === dataPath)) return fail({ code: ErrorCode.MetaIndexInvalid });
    if (isInternal) return readSuperblock(dataDisk, dataDisk);
    const claim = metaIndex >= 0 ? 'indexed meta-data' : `minor ${minor}`;
    open(metaPath, claim, openCodes.meta, (metaDisk) => readSuperblock(dataDisk, metaDisk));
  });
  return watch;
}

/** `at`: the byte of the meta-data disk from which the superblock was read. */
function check(
  owner: BackingOwner,
  request: AttachRequest,
  found: Pick<OpenedDisks, 'dataDisk' | 'metaDisk' | 'superblock'>,
  at: number,
): BackingDevice | AttachFailure {
  const { superblock, metaDisk } = found;
  const { metaIndex } = request;
  if (superblock.alStripes === 0 && superblock.alStripeSize4k === 0) {
    superblock.alStripes = 1;
    superblock.alStripeSize4k = 8;
  }
  const defect =
    contentDefect(superblock, request, owner) ?? geometryDefect(superblock, metaIndex, metaDisk.size, at);
  if (defect) return defect;
  const { alStripes, alStripeSize4k, bmMaxPeers: maxPeers, bmBytesPerBit: bytesPerBit } = superblock;
  const shape = { alStripes, alStripeSize4k, maxPeers, bytesPerBit };
  const layout = placeLayout({ ...shape, deviceBytes: metaDisk.size, index: metaIndex }, superblock, at);
  // The ring was re-initialised before the attach. A first transaction that a crash tears is recognised as such only
  // at the beginning of the ring (metadata.md 6.4 step 3): numbers go on from there.
  const ring = alBlocks(superblock);
  const firstTransaction = (Math.ceil(request.firstTransaction / ring) * ring) >>> 0;
  const backing = new BackingDevice(owner, { ...found, metaIndex, layout, firstTransaction });
  superblock.nodeId = request.nodeId;
  superblock.features = Feature.BOOKMARK;
  for (const peer of superblock.peers)
    peer.flags &= ~(PeerFlag.DIVERGENCE_BITMAP | PeerFlag.BITMAP_AUTHORITATIVE);
  // HAVE_BITMAP exists in memory only.
  for (const peer of superblock.peers)
    if (peer.bitmapIndex !== -1) peer.flags = (peer.flags | PeerFlag.HAVE_BITMAP) >>> 0;
  return sizeDefect(backing, request) ?? backing;
}

type OpenCodes = Readonly<Record<DiskOpenFailure['kind'], number>>;
const openCodes: { readonly data: OpenCodes; readonly meta: OpenCodes } = {
  data: {
    'cannot-open': ErrorCode.OpenBackingDevice,
    'not-a-disk': ErrorCode.BackingNotBlockDevice,
    claimed: ErrorCode.BackingDeviceClaimed,
  },
  meta: {
    'cannot-open': ErrorCode.OpenMetaDevice,
    'not-a-disk': ErrorCode.MetaNotBlockDevice,
    claimed: ErrorCode.MetaDeviceClaimed,
  },
};

const invalid = (info?: string): AttachFailure => ({ code: ErrorCode.MetaInvalid, info });
const unclean: AttachFailure = {
  code: ErrorCode.MetaUnclean,
  info: 'Found unclean meta data. Did you "drbdadm apply-al"?\n',
};

function contentDefect(
  sb: Superblock09,
  request: AttachRequest,
  owner: BackingOwner,
): AttachFailure | undefined {
  if (sb.magic === MAGIC_08_UNCLEAN) return unclean;
  if (sb.magic === MAGIC_07 || sb.magic === MAGIC_08)
    return invalid('Found old meta data magic. Did you "drbdadm create-md"?');
  if (sb.magic !== MAGIC_09) return invalid('Meta data magic not found. Did you "drbdadm create-md"?');
  if ((sb.flags & DeviceFlag.AL_CLEAN) === 0 && owner.recovery === undefined) return unclean;
  if (!isLegalBytesPerBit(sb.bmBytesPerBit))
    return invalid(`unsupported bitmap granularity: ${sb.bmBytesPerBit} bytes per bit`);
  if (sb.bmMaxPeers < 1 || sb.bmMaxPeers > 31) return invalid();
  if (sb.nodeId !== -1 && sb.nodeId !== request.nodeId)
    return invalid(`ambiguous node id: meta-data: ${sb.nodeId}, config: ${request.nodeId}`);
  if ((sb.peers[request.nodeId]?.bitmapIndex ?? -1) !== -1)
    return invalid(`There is a bitmap for my own node id (${request.nodeId})`);
  const slots = sb.peers.map((peer) => peer.bitmapIndex).filter((slot) => slot !== -1);
  if (slots.some((slot) => slot < 0 || slot >= sb.bmMaxPeers) || new Set(slots).size !== slots.length)
    return invalid();
  const tracked = bookmarkInUse(sb)?.bitmapIndex;
  if (tracked !== undefined && (tracked < 0 || tracked >= sb.bmMaxPeers || slots.includes(tracked)))
    return invalid(`changed block tracking: bitmap index (${tracked}) is invalid or owned by a peer`);
  return undefined;
}

/** The offsets that the superblock claims. */
function geometryDefect(
  sb: Superblock09,
  index: number,
  metaBytes: number,
  at: number,
): AttachFailure | undefined {
  const al = alSectors(sb);
  const blocks = al / 8;
  if (blocks < 8 || blocks > 4194304 || sb.bmOffset % 8 !== 0) return invalid();
  const area = bitmapBytes(sb.effectiveSize, sb.bmBytesPerBit, sb.bmMaxPeers) / 512;
  if (index === INDEX_INTERNAL) {
    const fits = sb.alOffset === -al && sb.alOffset - sb.bmOffset >= area;
    return fits && at + sb.bmOffset * 512 >= 0 ? undefined : invalid();
  }
  if (sb.alOffset !== 8 || sb.bmOffset < 8 + al || sb.mdSizeSect - sb.bmOffset < area) return invalid();
  if (index >= 0) {
    if (sb.alStripes !== 1 || sb.alStripeSize4k !== 8 || sb.bmOffset !== 72) return invalid();
    if (metaBytes < (index + 1) * FIXED_AREA_BYTES) return { code: ErrorCode.MetaDeviceTooSmall };
  }
  return at + sb.mdSizeSect * 512 <= metaBytes ? undefined : { code: ErrorCode.MetaDeviceTooSmall };
}

function sizeDefect({ maxSectors: max }: BackingDevice, request: AttachRequest): AttachFailure | undefined {
  const { diskSize, currentSize } = request;
  const code = ErrorCode.DiskTooSmall;
  if (max <= 0) return { code };
  if (max < diskSize) return { code, info: `max capacity ${max} smaller than disk size ${diskSize}` };
  if (max >= currentSize) return undefined;
  return { code, info: `Current (diskless) capacity ${currentSize}, cannot attach smaller (${max}) disk` };
}
